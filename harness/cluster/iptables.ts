import type { NetworkNames } from '../verdict/record/plan.ts'
import type { Partition } from './capabilities.ts'
import type { Capabilities } from './cluster.ts'

type Firewall = Capabilities['firewall']

/** Inbound or outbound packets that a host drops. */
export type Rule = {
  readonly chain: 'INPUT' | 'OUTPUT'
  /** An iptables match. */
  readonly condition: string
  /** Only those from or to this other host. */
  readonly peer?: string
}

/** Nothing listens on it. So a host refuses a connection at once, whether its server runs or not. */
const PROBE_PORT = 9

/** The chain of a fault. */
export const chainOf = (id: number): string => `DRILL-${id}`

/** Adds the rules of a fault to a host. */
export async function addRules(
  firewall: Firewall,
  host: string,
  id: number,
  rules: readonly Rule[],
): Promise<void> {
  const target = chainOf(id)
  const commands = rules.map(async ({ chain, condition, peer }) => {
    const address = peer ? `${chain === 'INPUT' ? '-s' : '-d'} ${await firewall.ip(peer)}` : ''
    return `iptables -w -I ${chain} ${condition} ${address} -j ${target}`
  })
  const create = [`iptables -w -N ${target}`, `iptables -w -A ${target} -j DROP`]
  const script = [...create, ...(await Promise.all(commands))].join(' && ')
  await (await firewall.shell(host)).script(script)
}

/** Deletes the rules and chains that contain `words`. All others stay. */
export async function deleteRules(firewall: Firewall, host: string, words: string): Promise<void> {
  const script = `iptables-save -c -t filter | grep -vwe '${words}' | iptables-restore -w -c`
  await (await firewall.shell(host)).script(script, 60_000)
}

/** All connections with a peer. DNS still works. */
export const bothWays = (peer: string): readonly Rule[] => [
  { chain: 'INPUT', condition: '-p tcp', peer },
  { chain: 'OUTPUT', condition: '-p tcp', peer },
]

/** Whether packets pass both ways between two hosts. It does not call the server, which may be down. */
export async function connects(firewall: Firewall, from: string, to: string): Promise<boolean> {
  const code = `import socket
try:
    socket.create_connection(("${await firewall.ip(to)}", ${PROBE_PORT}), 1)
except OSError as error:
    print(type(error).__name__)`
  const result = await (await firewall.shell(from)).script(`python3 -c '${code}'`)
  return ['', 'ConnectionRefusedError'].includes(result.trim())
}

/** The capability `partitions` of a cluster whose hosts have iptables. */
export function partitionsBy(
  firewall: Firewall,
  { port, clusterPort }: NetworkNames,
): Capabilities['partitions'] {
  function rulesOf({ scope, peers }: Partition): readonly Rule[] {
    if (scope === 'peers') return peers.flatMap(bothWays)
    if (scope === 'outbound') {
      const condition = `-p tcp -m multiport --dports ${port},${clusterPort},${PROBE_PORT}`
      return peers.map((peer) => ({ chain: 'OUTPUT', condition, peer }))
    }
    const { observerIp } = firewall // the harness still polls the node's health
    return [
      { chain: 'INPUT', condition: `! -i lo ! -s ${observerIp}` },
      { chain: 'OUTPUT', condition: `! -o lo ! -d ${observerIp}` },
    ]
  }
  return {
    prepare: async (node) => void (await firewall.shell(node)),
    add: (node, id, partition) => addRules(firewall, node, id, rulesOf(partition)),
    remove: (node, id) => deleteRules(firewall, node, chainOf(id)),
    connects: (from, to) => connects(firewall, from, to),
  }
}
