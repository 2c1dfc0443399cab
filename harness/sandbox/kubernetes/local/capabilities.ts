import type { Capabilities } from '../../../cluster/cluster.ts'
import { createIptablesPartitions } from '../../../cluster/iptables.ts'
import { buildApplicationsCapability } from '../../docker/pod.ts'
import { buildTransitCapability } from '../../docker/transit.ts'
import { createContainer } from '../../engine/containers.ts'
import { buildRunLabels } from '../../engine/sweep.ts'
import { buildNamespaceCapability, buildWorkloadsCapability } from '../workloads.ts'
import { buildKubernetesAwsLink } from './aws-link.ts'
import { buildFirewallCapability } from './firewall.ts'
import type { Installation } from './installation.ts'
import { buildMachineCapability, buildProcessCapability } from './processes.ts'
import { buildRebuildCapability } from './rebuild.ts'
import { buildReleaseCapability } from './release.ts'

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

export const buildKubernetesCapabilities = (cluster: Installation): Offered => ({
  process: buildProcessCapability(cluster),
  machine: buildMachineCapability(cluster),
  firewall: buildFirewallCapability(cluster),
  partitions: createIptablesPartitions(buildFirewallCapability(cluster), cluster.names),
  awsLink: buildKubernetesAwsLink(cluster),
  load: buildLoadCapability(cluster),
  // Applications run outside of Kubernetes, so they survive its loss.
  applications: buildApplicationsCapability(cluster, {
    url: cluster.data.address,
    balancerIps: [cluster.data.addresses.control],
  }),
  power: buildPowerCapability(cluster),
  pods: buildPodsCapability(cluster),
  drain: buildDrainCapability(cluster),
  namespace: buildNamespaceCapability(cluster),
  rebuild: buildRebuildCapability(cluster),
  workloads: buildWorkloadsCapability(cluster),
  ...buildOptionalTransit(cluster),
  release: buildReleaseCapability(cluster),
})

/** Builds the `transit` capability. Pods always have the initial seal token: see `installVault`. */
function buildOptionalTransit(cluster: Installation): Pick<Offered, 'transit'> {
  const { transit } = cluster.data
  return transit
    ? { transit: buildTransitCapability(cluster, transit, async () => transit.token) }
    : {}
}

/** Builds the `load` capability. Like the other clients, k6 runs outside of Kubernetes. */
function buildLoadCapability(cluster: Installation): Offered['load'] {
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
        labels: buildRunLabels(run),
        network: { name: network },
      }),
  }
}

const buildPowerCapability = (cluster: Installation): Offered['power'] => ({
  findMachine: (node) => cluster.findWorker(node),
  isOn: async (machine) => (await cluster.kubernetes.host(machine).state())?.running === true,
  turnOff: (machine) => cluster.kubernetes.host(machine).kill('SIGKILL'),
  turnOn: (machine) => cluster.kubernetes.host(machine).start(),
})

const buildPodsCapability = (cluster: Installation): Offered['pods'] => ({
  findPodUid: async (node) => (await cluster.pod(node))?.metadata.uid,
  delete: (node) => cluster.forceDelete(`pods/${node}`),
})

const buildDrainCapability = (cluster: Installation): Offered['drain'] => ({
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
    await cluster.kubernetes.kubectl(['uncordon', ...machines])
  },
})
