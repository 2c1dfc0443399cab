import type { Capabilities } from '../../../cluster/cluster.ts'
import { partitionsBy } from '../../../cluster/iptables.ts'
import { applicationsOf } from '../../docker/pod.ts'
import { transitOf } from '../../docker/transit.ts'
import { createContainer } from '../../engine/containers.ts'
import { labelsOf } from '../../engine/sweep.ts'
import { namespaceOf, workloadsOf } from '../workloads.ts'
import { awsLinkOf } from './aws-link.ts'
import { firewallOf } from './firewall.ts'
import type { Installation } from './installation.ts'
import { machineOf, processOf } from './processes.ts'
import { rebuildOf } from './rebuild.ts'
import { releaseOf } from './release.ts'

type Offered = Pick<
  Capabilities,
  | 'process'
  | 'machine'
  | 'firewall'
  | 'partitions'
  | 'awsLink'
  | 'load'
  | 'applications'
  | 'power'
  | 'pods'
  | 'drain'
  | 'namespace'
  | 'rebuild'
  | 'workloads'
  | 'release'
> &
  Partial<Pick<Capabilities, 'transit'>>

export const capabilitiesOf = (cluster: Installation): Offered => ({
  process: processOf(cluster),
  machine: machineOf(cluster),
  firewall: firewallOf(cluster),
  partitions: partitionsBy(firewallOf(cluster), cluster.names),
  awsLink: awsLinkOf(cluster),
  load: loadOf(cluster),
  // Applications run outside of Kubernetes, so they survive its loss.
  applications: applicationsOf(cluster, {
    url: cluster.data.address,
    balancerIps: [cluster.data.addresses.control],
  }),
  power: powerOf(cluster),
  pods: podsOf(cluster),
  drain: drainOf(cluster),
  namespace: namespaceOf(cluster),
  rebuild: rebuildOf(cluster),
  workloads: workloadsOf(cluster),
  ...unsealingServerOf(cluster),
  release: releaseOf(cluster),
})

/** Builds the `transit` capability. Pods always have the initial seal token: see `installVault`. */
function unsealingServerOf(cluster: Installation): Pick<Offered, 'transit'> {
  const { transit } = cluster.data
  return transit ? { transit: transitOf(cluster, transit, async () => transit.token) } : {}
}

/** Builds the `load` capability. Like the other clients, k6 runs outside of Kubernetes. */
function loadOf(cluster: Installation): Offered['load'] {
  const { run, network, addresses, address, endpoints } = cluster.data
  const { name } = cluster.kubernetes.host('k6')
  const { protocol, port } = new URL(address)
  const url = `${protocol}//balancer:${port}`
  return {
    balancer: { url, ip: addresses.control, ca: endpoints.balancer?.ca ?? '' },
    create: (spec) =>
      createContainer(cluster.docker, {
        ...spec,
        name,
        labels: labelsOf(run),
        network: { name: network },
      }),
  }
}

const powerOf = (cluster: Installation): Offered['power'] => ({
  machineOf: (node) => cluster.workerOf(node),
  isOn: async (machine) => (await cluster.kubernetes.host(machine).state())?.running === true,
  turnOff: (machine) => cluster.kubernetes.host(machine).kill('SIGKILL'),
  turnOn: (machine) => cluster.kubernetes.host(machine).start(),
})

const podsOf = (cluster: Installation): Offered['pods'] => ({
  idOf: async (node) => (await cluster.pod(node))?.metadata.uid,
  delete: (node) => cluster.forceDelete(`pods/${node}`),
})

const drainOf = (cluster: Installation): Offered['drain'] => ({
  async placementOf(node) {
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
    await cluster.kubernetes.kubectl(['uncordon', ...machines])
  },
})
