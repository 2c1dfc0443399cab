import {
  bandwidthLimited,
  clientsCut,
  type Fault,
  failover,
  isolated,
  latencyAdded,
  linkCut,
  noLostWrites,
  noOutage,
  oneWay,
  packetLoss,
  partition,
  rto,
  type ScenarioObjective,
  scenario,
} from 'vault-drill'

const lasting = (title: string, fault: Fault, ...objectives: readonly ScenarioObjective[]) =>
  scenario(title, {
    suites: ['weekly'],
    fault,
    lasts: '15s',
    hold: '5s', // connections that a partition has damaged can break later
    objectives: [...objectives, noLostWrites()],
  })

/** A night has one partition. The other scenarios mostly test Raft itself. */
const nightly = (each: ReturnType<typeof lasting>) => ({ ...each, suites: ['nightly'] as const })

export default {
  'leader-isolated': lasting(
    'Network partition: the leader is isolated, and rejoins after the failover',
    isolated('leader'),
    failover(),
  ),
  'standby-isolated': lasting(
    'Network partition: a standby is isolated',
    isolated('standby'),
    noOutage(),
  ),
  'leader-without-peers': nightly(
    lasting(
      'Partition that risks a split brain: clients reach the leader, but the standbys do not',
      partition('leader'),
      failover(),
    ),
  ),
  'leader-without-clients': lasting(
    'Network partition: the standbys reach the leader, but clients do not',
    clientsCut('leader'),
    rto(),
  ),
  bridge: lasting(
    'Partial partition: only the link between the leader and one standby fails',
    linkCut('leader,standby'),
    failover(),
  ),
  'one-way': lasting(
    'One-way partition: the leader cannot connect to its peers, but they can connect to it',
    oneWay('leader'),
    rto(),
  ),
  'latency-100ms': lasting(
    'The latency between the nodes rises by 100 ms',
    latencyAdded('all', '100ms'),
    noOutage(),
  ),
  'packet-loss': lasting('The leader loses 30 % of its packets', packetLoss('leader', 30), rto()),
  'bandwidth-limit': lasting(
    'The bandwidth between the nodes is limited to 32 KB/s',
    bandwidthLimited('all', { kbPerSecond: 32 }),
    rto(),
  ),
}
