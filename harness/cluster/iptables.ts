import type { NetworkNames } from '../spec/site-names.ts'
import type { Controls, Partition } from './controls.ts'

type Firewall = Controls['firewall']

/** Inbound or outbound packets that a host drops. */
export type Rule = {
  readonly chain: 'INPUT' | 'OUTPUT'
  /** An iptables match. */
  readonly condition: string
  /** If set, the rule matches only packets from or to this host. */
  readonly peer?: string
}

/** A closed port: a reachable host refuses the connection at once, even if its server is down. */
const PROBE_PORT = 9

/** Returns the name of the iptables chain of a fault. */
export const nameChain = (id: number): string => `DRILL-${id}`

/** Adds the rules of a fault to a host. */
export async function addRules(
  firewall: Firewall,
  host: string,
  id: number,
  rules: readonly Rule[],
): Promise<void> {
  const target = nameChain(id)
  const commands = rules.map(async ({ chain, condition, peer }) => {
    const address = peer ? `${chain === 'INPUT' ? '-s' : '-d'} ${await firewall.ip(peer)}` : ''
    return `iptables -w -I ${chain} ${condition} ${address} -j ${target}`
  })
  const create = [`iptables -w -N ${target}`, `iptables -w -A ${target} -j DROP`]
  const script = [...create, ...(await Promise.all(commands))].join(' && ')
  await (await firewall.shell(host)).script(script)
}

/** Deletes the rules and chains whose line in `iptables-save` contains `words`. */
export async function deleteRules(firewall: Firewall, host: string, words: string): Promise<void> {
  const script = `iptables-save -c -t filter | grep -vwe '${words}' | iptables-restore -w -c`
  await (await firewall.shell(host)).script(script, 60_000)
}

/** Returns rules that drop all TCP traffic from and to a peer. DNS still works. */
export const dropBothWays = (peer: string): readonly Rule[] => [
  { chain: 'INPUT', condition: '-p tcp', peer },
  { chain: 'OUTPUT', condition: '-p tcp', peer },
]

/** Checks whether packets pass both ways between two hosts. Their servers may be down. */
export async function connects(firewall: Firewall, from: string, to: string): Promise<boolean> {
  const code = `import socket
try:
    socket.create_connection(("${await firewall.ip(to)}", ${PROBE_PORT}), 1)
except OSError as error:
    print(type(error).__name__)`
  const result = await (await firewall.shell(from)).script(`python3 -c '${code}'`)
  return ['', 'ConnectionRefusedError'].includes(result.trim())
}

/** Implements `cluster.partitions` with iptables. */
export function createIptablesPartitions(
  firewall: Firewall,
  { port, clusterPort }: NetworkNames,
): Controls['partitions'] {
  function buildPartitionRules({ scope, peers }: Partition): readonly Rule[] {
    if (scope === 'peers') return peers.flatMap(dropBothWays)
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
    add: (node, id, partition) => addRules(firewall, node, id, buildPartitionRules(partition)),
    remove: (node, id) => deleteRules(firewall, node, nameChain(id)),
    connects: (from, to) => connects(firewall, from, to),
  }
}
