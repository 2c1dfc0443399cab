import type { Capabilities } from '../../../cluster/cluster.ts'
import type { Installation } from './installation.ts'
import { waitForKubernetes } from './kubernetes.ts'
import { readKubeconfig } from './operator-host.ts'

/** The state that control.sh creates: keys, certificates, etcd data, volumes and readiness markers. */
const STATE = '/etc/kubernetes /var/lib/etcd /run/ready /shared/{api-ready,worker-*,disks/*}'

/** Builds the `rebuild` capability. The new cluster keeps the addresses, as after a DNS switch. */
export const buildRebuildCapability = (cluster: Installation): Capabilities['rebuild'] => ({
  async id() {
    type Namespace = { readonly metadata: { readonly uid: string } }
    const system = await cluster.kubernetes.get<Namespace>('/api/v1/namespaces/kube-system')
    return system?.metadata.uid ?? ''
  },
  async replace() {
    const { kubernetes } = cluster
    const { control } = kubernetes
    const workers = kubernetes.workers.map(kubernetes.host)
    await Promise.all(workers.map((worker) => worker.kill('SIGKILL')))
    await control.script(`bash -c 'rm -rf ${STATE}'`)
    await control.kill('SIGKILL')
    kubernetes.disconnect()
    await Promise.all([control, ...workers].map((host) => host.start()))
    await waitForKubernetes(kubernetes, undefined)
    const { balancer } = await kubernetes.endpoints(cluster.product)
    if (balancer?.port !== cluster.endpoint('balancer').port) {
      throw new Error('Docker has published the new Kubernetes on other ports; use Docker on Linux')
    }
    await (await cluster.operator()).put([await readKubeconfig(cluster)])
  },
})
