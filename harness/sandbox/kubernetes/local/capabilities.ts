import type { Capabilities } from '../../../cluster/cluster.ts'
import type { Controls } from '../../../cluster/controls.ts'
import { readYamlValues } from '../../../lib/yaml.ts'
import { buildTransitCapability } from '../../docker/transit.ts'
import { CHART } from './install-vault.ts'
import { waitForKubernetes } from './kubernetes.ts'
import { readKubeconfig } from './operator-host.ts'
import { requireServerImage } from './pod-images.ts'
import type { KubernetesStack } from './stack.ts'
import { buildNamespaceCapability, buildWorkloadsCapability } from './workloads.ts'

export function buildKubernetesCapabilities(cluster: KubernetesStack): Partial<Capabilities> {
  const { transit } = cluster.data
  return {
    power: {
      findMachine: (node) => cluster.findWorker(node),
      isOn: async (machine) => (await cluster.container(machine).state())?.running === true,
      turnOff: (machine) => cluster.container(machine).kill('SIGKILL'),
      turnOn: (machine) => cluster.container(machine).start(),
    },
    pods: {
      findPodUid: async (node) => (await cluster.pod(node))?.metadata.uid,
      delete: (node) => cluster.forceDelete(`pods/${node}`),
    },
    drain: buildDrainCapability(cluster),
    namespace: buildNamespaceCapability(cluster),
    rebuild: buildRebuildCapability(cluster),
    workloads: buildWorkloadsCapability(cluster),
    // The pods' seal token never changes, because `installVault` puts it in their environment.
    ...(transit && {
      transit: buildTransitCapability(cluster, transit, async () => transit.token),
    }),
  }
}

/** Builds `cluster.load`. Like the other clients, k6 runs outside of Kubernetes. */
export function buildLoad(cluster: KubernetesStack): Controls['load'] {
  const { addresses, address, endpoints } = cluster.data
  const { protocol, port } = new URL(address)
  const url = `${protocol}//balancer:${port}`
  return {
    balancer: { url, ip: addresses.control, ca: endpoints.balancer?.ca ?? '' },
    create: (spec) => cluster.create('k6', spec),
  }
}

const buildDrainCapability = (cluster: KubernetesStack): Capabilities['drain'] => ({
  async getPlacement(node) {
    const pod = await cluster.pod(node)
    const graceSeconds = pod?.spec.terminationGracePeriodSeconds ?? 30
    return { machine: pod?.spec.nodeName, pod: pod?.metadata.uid, graceSeconds }
  },
  async start(machines) {
    const drain = `kubectl drain ${machines.join(' ')} --ignore-daemonsets --delete-emptydir-data`
    const script = `${drain} > /run/log/drain.log 2>&1 & echo $! > /run/drain.pid`
    await cluster.kubernetes.control.script(script)
  },
  lastMessage: async () =>
    (await cluster.kubernetes.control.script('tail -n 1 /run/log/drain.log || true')).trim(),
  async isCordoned(machine) {
    type Worker = { readonly spec: { readonly unschedulable?: boolean } }
    const seen = await cluster.kubernetes.get<Worker>(`/api/v1/nodes/${machine}`)
    return seen?.spec.unschedulable === true
  },
  async end(machines) {
    // Stop the drain first, or it would move on to the next worker once the evicted pod is back.
    await cluster.kubernetes.control.script('kill "$(cat /run/drain.pid)" || true')
    await cluster.kubernetes.control.script(`kubectl uncordon ${machines.join(' ')}`)
  },
})

/** The state that control.sh creates: keys, certificates, etcd data, volumes and readiness markers. */
const STATE = '/etc/kubernetes /var/lib/etcd /run/ready /shared/{api-ready,worker-*,disks/*}'

/** Builds the `rebuild` capability. The new cluster keeps the addresses, as after a DNS switch. */
const buildRebuildCapability = (cluster: KubernetesStack): Capabilities['rebuild'] => ({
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
    const { balancer } = await kubernetes.endpoints(cluster.nodes)
    if (balancer?.port !== cluster.endpoint('balancer').port) {
      throw new Error('Docker has published the new Kubernetes on other ports; use Docker on Linux')
    }
    await (await cluster.operator()).put([await readKubeconfig(cluster)])
  },
})

/** Builds `cluster.release`. It sets the StatefulSet's tag, which each new pod then uses. */
export const buildRelease = (cluster: KubernetesStack): Controls['release'] => ({
  // The switch to OnDelete is not undone, because RollingUpdate would restart the pods.
  get sideEffect() {
    const values = readYamlValues(cluster.data.options.kubernetes?.values ?? '')[0]
    const strategy = values?.server?.updateStrategyType ?? 'OnDelete'
    if (strategy === 'OnDelete') return undefined
    return `vault-drill changed server.updateStrategyType from ${strategy} to OnDelete, until a procedure applies your values again`
  },
  async install(_, version) {
    const { version: tag } = requireServerImage(cluster, version)
    // Under RollingUpdate, Kubernetes would restart all pods now.
    await cluster.kubernetes.control.script(
      `helm upgrade ${cluster.helm.release} ${CHART} --namespace=${cluster.namespace} --reuse-values \\
         --set server.image.tag=${tag},server.updateStrategyType=OnDelete`,
      60_000,
    )
  },
})
