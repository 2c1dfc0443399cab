import type { Destination, Shape } from '../cluster/capabilities.ts'
import type { ClusterWith } from '../cluster/cluster.ts'
import { NotYet } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import {
  aim,
  type Fault,
  type FaultKind,
  type PlannedFault,
  type Selector,
  type Settings,
} from './fault.ts'
import { each } from './processes.ts'

/**
 * Network faults. Firewall rules drop packets. Toxiproxy slows links down, because not every kernel
 * has netem. The harness still reaches each node, so it keeps polling its health.
 */

// --- dropped packets ---------------------------------------------------------------------------

type Firewalled = ClusterWith<'firewall'>

/** Inbound or outbound packets that a host drops. */
type Cut = {
  readonly host: string
  readonly chain: 'INPUT' | 'OUTPUT'
  /** An iptables match. */
  readonly condition: string
  /** Only those from or to this other host. */
  readonly peer?: string
}

/** Nothing listens on it. So a host refuses a connection at once, whether its server runs or not. */
const PROBE_PORT = 9

type Pair = readonly [from: string, to: string]

type Cutting = Pick<
  FaultKind,
  'name' | 'description' | 'selectors' | 'settings' | 'keepsWrites' | 'isBetweenNodes'
> & {
  readonly cuts: (cluster: Firewalled, fault: PlannedFault) => readonly Cut[]
  /** Connections that the witness tries. All must fail. */
  readonly proof: (cluster: Firewalled, fault: PlannedFault) => readonly Pair[]
}

/** A fault that drops packets. */
export function cutting({ cuts, proof, ...facts }: Cutting): FaultKind<'firewall'> {
  const hostsOf = (cluster: Firewalled, fault: PlannedFault) => [
    ...new Set(cuts(cluster, fault).map(({ host }) => host)),
  ]
  const chainOf = ({ id }: PlannedFault) => `DRILL-${id}`
  return {
    needs: ['firewall'],
    ...facts,
    // Starting a container takes CPU time from the servers, so it is done before the fault.
    async prepare(cluster, fault) {
      const sources = proof(cluster, fault).map(([from]) => from)
      await each([...new Set([...hostsOf(cluster, fault), ...sources])], cluster.can.firewall.shell)
      return {}
    },
    async inject(cluster, fault) {
      const chain = chainOf(fault)
      const byHost = Map.groupBy(cuts(cluster, fault), ({ host }) => host)
      await Promise.all(
        [...byHost].map(async ([host, ofHost]) => {
          const rules = await Promise.all(ofHost.map((cut) => ruleOf(cluster, cut, chain)))
          const script = [`iptables -w -N ${chain}`, `iptables -w -A ${chain} -j DROP`, ...rules]
          await (await cluster.can.firewall.shell(host)).script(script.join(' && '))
        }),
      )
    },
    witness: (cluster, fault) =>
      proof(cluster, fault).map(([from, to]) => async () => {
        if (await connects(cluster, from, to)) throw new NotYet(`${from} reaches ${to}`)
        return `${from} cannot connect to ${to}`
      }),
    heal: (cluster, fault) => deleteRules(cluster, hostsOf(cluster, fault), chainOf(fault)),
  }
}

/** The command that sends the packets of a cut to the chain `target`. */
async function ruleOf({ can }: Firewalled, cut: Cut, target: string): Promise<string> {
  const { chain, condition, peer } = cut
  const address = peer ? `${chain === 'INPUT' ? '-s' : '-d'} ${await can.firewall.ip(peer)}` : ''
  return `iptables -w -I ${chain} ${condition} ${address} -j ${target}`
}

/** Deletes the firewall rules and chains that contain `words`. All others stay. */
export const deleteRules = (
  cluster: Firewalled,
  hosts: readonly string[],
  words: string,
): Promise<void> =>
  each(hosts, async (host) => {
    const script = `iptables-save -c -t filter | grep -vwe '${words}' | iptables-restore -w -c`
    await (await cluster.can.firewall.shell(host)).script(script, 60_000)
  })

const othersOf = (cluster: Firewalled, on: readonly string[]): readonly string[] =>
  cluster.nodes.filter((node) => !on.includes(node))

/** All connections between two groups, dropped by the hosts of the first. DNS still works. */
const between = (group: readonly string[], others: readonly string[]): readonly Cut[] =>
  group.flatMap((host) =>
    others.flatMap((peer): readonly Cut[] => [
      { host, chain: 'INPUT', condition: '-p tcp', peer },
      { host, chain: 'OUTPUT', condition: '-p tcp', peer },
    ]),
  )

/** One pair for each selected node and each other node. */
const toOthers = (cluster: Firewalled, { on }: PlannedFault): readonly Pair[] => {
  const others = othersOf(cluster, on)
  if (others.length === 0) throw new WrongInput('no other node is left; select fewer nodes')
  return on.flatMap((node) => others.map((other) => [node, other] as const))
}

const ISOLATED = cutting({
  name: 'isolated',
  isBetweenNodes: () => true,
  description: 'partitions a node from everything: other nodes, load balancer, operator and AWS',
  selectors: ['leader', 'standby', '<node>'],
  cuts: (cluster, { on }) => {
    const { observerIp } = cluster.can.firewall // the harness still polls the node's health
    return on.flatMap((host): readonly Cut[] => [
      { host, chain: 'INPUT', condition: `! -i lo ! -s ${observerIp}` },
      { host, chain: 'OUTPUT', condition: `! -o lo ! -d ${observerIp}` },
    ])
  },
  proof: (cluster, fault) =>
    toOthers(cluster, fault).flatMap(([node, other]) => [
      [node, other],
      [other, node],
    ]),
})

const PARTITION = cutting({
  name: 'partition',
  isBetweenNodes: () => true,
  description: 'partitions nodes from the other nodes; clients and AWS still reach them',
  selectors: ['leader', 'standby', '<nodes>'],
  cuts: (cluster, { on }) => between(on, othersOf(cluster, on)),
  proof: toOthers,
})

const LINK_CUT = cutting({
  name: 'link-cut',
  isBetweenNodes: () => true,
  description: 'partial partition: two nodes cannot reach each other, and the third reaches both',
  selectors: ['leader,standby', '<node>,<node>'],
  cuts: (_, { on: [one = '', other = ''] }) => between([one], [other]),
  proof: (_, { on: [one = '', other = ''] }) => [[one, other]],
})

const ONE_WAY = cutting({
  name: 'one-way',
  isBetweenNodes: () => true,
  description:
    'asymmetric partition: a node cannot connect to the other nodes, but they can connect to it',
  selectors: ['leader', 'standby', '<node>'],
  cuts: (cluster, { on }) =>
    on.flatMap((host) =>
      othersOf(cluster, on).map((peer) => ({
        host,
        peer,
        chain: 'OUTPUT' as const,
        condition: `-p tcp -m multiport --dports ${cluster.names.port},${cluster.names.clusterPort},${PROBE_PORT}`,
      })),
    ),
  proof: toOthers,
})

const CLIENTS_CUT = cutting({
  name: 'clients-cut',
  description: 'partitions a node from the load balancer; the other nodes still reach it',
  keepsWrites: true,
  selectors: ['leader', '<node>'],
  cuts: (_, { on }) => between(on, ['balancer']),
  proof: (_, { on }) => on.map((node) => ['balancer', node]),
})

const PACKET_LOSS: FaultKind<'firewall'> = {
  needs: ['firewall'],
  name: 'packet-loss',
  description: 'drops a percentage of the inbound packets of a node',
  keepsWrites: true,
  selectors: ['leader', 'standby', 'all', '<node>'],
  settings: {
    percent: { default: 30, description: 'percentage of dropped packets', min: 1, max: 99 },
  },
  async prepare({ can }, { on }) {
    await each(on, can.firewall.shell)
    return {}
  },
  async inject(cluster, { on, settings }) {
    const share = Number(settings.percent) / 100
    const rule = `INPUT ! -i lo -p tcp -m statistic --mode random --probability ${share} -j DROP`
    await each(on, async (host) =>
      (await cluster.can.firewall.shell(host)).script(`iptables -w -A ${rule}`),
    )
  },
  witness: (cluster, { on }) =>
    on.map((host) => async () => {
      const script = `iptables -w -nvxL INPUT | awk '/statistic/ { print $1 }'`
      const dropped = Number((await (await cluster.can.firewall.shell(host)).script(script)).trim())
      if (!(dropped > 0)) throw new NotYet(`${host} has dropped no packet`)
      return `the kernel of ${host} has dropped ${dropped} packets`
    }),
  heal: (cluster, { on }) => deleteRules(cluster, on, 'statistic'),
}

// --- slow links --------------------------------------------------------------------------------

type Slowing = Pick<FaultKind, 'name' | 'description' | 'settings'> & {
  readonly shape: (settings: Settings) => Shape
  /** The minimum response time with this shape. */
  readonly leastMs: (settings: Settings) => number
}

/** A fault that makes links slow. */
function slow({ shape, leastMs, ...facts }: Slowing): FaultKind<'shaping'> {
  const toOf = ({ settings }: PlannedFault) => settings.to as Destination
  return {
    needs: ['shaping'],
    ...facts,
    keepsWrites: true,
    isBetweenNodes: ({ selector, settings }) =>
      settings.to !== 'aws' && !['balancer', 'operator'].includes(selector),
    selectors: ['all', 'leader', 'balancer', 'operator', '<node>'],
    settings: {
      ...facts.settings,
      to: {
        default: 'nodes',
        description: 'the destination of the links',
        choices: ['nodes', 'aws'],
      },
    },
    async prepare({ can }, fault) {
      await each(fault.on, (host) => can.shaping.prepare(host, toOf(fault)))
      return {}
    },
    // One after the other, so that none is still being changed when an error ends the injection.
    async inject({ can }, fault) {
      for (const host of fault.on)
        await can.shaping.add(host, toOf(fault), fault.id, shape(fault.settings))
    },
    witness: ({ can }, fault) =>
      fault.on.map((host) => async () => {
        const tookMs = await can.shaping.responseMs(host, toOf(fault))
        const least = leastMs(fault.settings)
        if (tookMs < least) throw new NotYet(`a response took ${tookMs} ms at ${host}`)
        return `a response through the links of ${host} took ${tookMs} ms, at least ${least} ms`
      }),
    heal: ({ can }, fault) =>
      each(fault.on, (host) => can.shaping.remove(host, toOf(fault), fault.id)),
  }
}

const LATENCY = slow({
  name: 'latency',
  description: 'adds latency to the network links of a host',
  settings: {
    ms: { default: 100, description: 'added latency in milliseconds', min: 1, max: 5000 },
    jitterMs: {
      default: 0,
      description: 'jitter in milliseconds, in both directions',
      max: 5000,
    },
  },
  shape: ({ ms, jitterMs }) => ({ latencyMs: Number(ms), jitterMs: Number(jitterMs) }),
  leastMs: ({ ms, jitterMs }) => Math.max(1, Number(ms) - Number(jitterMs)),
})

const BANDWIDTH = slow({
  name: 'bandwidth',
  description: 'limits the bandwidth of the network links of a host',
  settings: {
    kbPerSecond: {
      default: 32,
      description: 'the limit in kilobytes per second',
      min: 1,
      max: 1_000_000,
    },
  },
  shape: ({ kbPerSecond }) => ({ kbPerSecond: Number(kbPerSecond) }),
  // The witness measures a TLS handshake, or HTTP responses, of about 1 KB.
  leastMs: ({ kbPerSecond }) => Math.floor(800 / Number(kbPerSecond)),
})

export const NETWORK_FAULTS = [
  ISOLATED,
  PARTITION,
  LINK_CUT,
  ONE_WAY,
  CLIENTS_CUT,
  PACKET_LOSS,
  LATENCY,
  BANDWIDTH,
]

/**
 * Partitions a node from all other hosts and from AWS; by default the leader. Needs `firewall`.
 * @example fault: isolated('leader')
 */
export const isolated = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(ISOLATED, selector)

/**
 * Partitions nodes from the other nodes; by default the leader. Clients still reach them.
 * Needs `firewall`.
 * @example fault: partition('leader')
 */
export const partition = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(PARTITION, selector)

/**
 * A partial partition between two nodes; by default the leader and one standby. Needs `firewall`.
 * @example fault: linkCut('leader,standby')
 */
export const linkCut = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(LINK_CUT, selector)

/**
 * An asymmetric partition: a node accepts connections from the other nodes, but cannot connect to
 * them; by default the leader. Needs `firewall`.
 * @example fault: oneWay('leader')
 */
export const oneWay = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(ONE_WAY, selector)

/**
 * Partitions a node from the load balancer; by default the leader. Needs `firewall`.
 * @example fault: clientsCut('leader')
 */
export const clientsCut = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(CLIENTS_CUT, selector)

/**
 * Drops inbound TCP packets of a node at random. Needs `firewall`.
 * @param percent from 1 to 99
 * @throws {WrongInput} for a percentage out of bounds
 * @example fault: packetLoss('leader', 30)
 */
export const packetLoss = <const S extends string>(selector: Selector<S>, percent: number): Fault =>
  aim(PACKET_LOSS, selector, { percent })

/** Which links of a host are affected; `nodes` by default. */
type Direction = { readonly to?: Destination }

/**
 * Adds latency to the links of a host. Needs `shaping`.
 * @param settings `ms`: 1 to 5000 milliseconds, 100 by default; `jitterMs`: 0 to 5000, 0 by default
 * @throws {WrongInput} for an unknown setting, or a value out of bounds
 * @example fault: latencyAdded('operator', { to: 'aws', ms: 500 })
 */
export const latencyAdded = <const S extends string>(
  selector: Selector<S>,
  settings: Direction & { readonly ms?: number; readonly jitterMs?: number },
): Fault => aim(LATENCY, selector, settings)

/**
 * Limits the bandwidth of the links of a host. Needs `shaping`.
 * @param settings `kbPerSecond`: kilobytes per second, 32 by default
 * @throws {WrongInput} for an unknown setting, or a value out of bounds
 * @example fault: bandwidthLimited('all', { kbPerSecond: 32 })
 */
export const bandwidthLimited = <const S extends string>(
  selector: Selector<S>,
  settings: Direction & { readonly kbPerSecond?: number },
): Fault => aim(BANDWIDTH, selector, settings)

// --- connections from inside a host -------------------------------------------------------------

/** Whether packets pass both ways between two hosts. It does not call the server, which may be down. */
async function connects({ can }: Firewalled, from: string, to: string): Promise<boolean> {
  const code = `import socket
try:
    socket.create_connection(("${await can.firewall.ip(to)}", ${PROBE_PORT}), 1)
except OSError as error:
    print(type(error).__name__)`
  const result = await (await can.firewall.shell(from)).script(`python3 -c '${code}'`)
  return ['', 'ConnectionRefusedError'].includes(result.trim())
}
