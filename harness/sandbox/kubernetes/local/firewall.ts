import type { Capabilities } from '../../../cluster/cluster.ts'
import type { Shell } from '../../../cluster/shell.ts'
import type { Installation } from './installation.ts'
import { buildPidExpression } from './processes.ts'

/**
 * Builds the `firewall` capability. `balancer` is the control host, whose kube-proxy serves
 * clients.
 */
export function buildFirewallCapability(cluster: Installation): Capabilities['firewall'] {
  const { control, operator, observer } = cluster.data.addresses
  const addresses: Readonly<Record<string, string>> = { balancer: control, operator }
  return {
    shell: (host) => openNetworkShell(cluster, host),
    ip: async (host) => addresses[host] ?? findPodIp(cluster, host),
    observerIp: observer,
  }
}

/** Returns a root shell in a host's network namespace. For a pod, it uses the worker's programs. */
export async function openNetworkShell(
  cluster: Installation,
  host: string,
): Promise<Pick<Shell, 'script'>> {
  if (host === 'balancer') return cluster.kubernetes.control
  if (host === 'operator') return cluster.operator()
  const worker = cluster.kubernetes.host(await cluster.findWorker(host))
  // The pause container holds the namespace even while the server is down. CNI stores its ID.
  const sandbox = `$(head -c 64 /var/lib/cni/networks/pods/${await findPodIp(cluster, host)})`
  const enter = `nsenter --net=/proc/${buildPidExpression(sandbox)}/ns/net sh`
  return {
    script: (script, withinMs) =>
      worker.script(`${enter} << 'END_OF_SCRIPT'\n${script}\nEND_OF_SCRIPT`, withinMs),
  }
}

async function findPodIp(cluster: Installation, node: string): Promise<string> {
  const ip = (await cluster.pod(node))?.status.podIP
  if (ip === undefined) throw new Error(`the pod ${node} has no address`)
  return ip
}
