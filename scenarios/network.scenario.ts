import {
  bandwidthLimited,
  clientsCut,
  type Fault,
  isolated,
  latencyAdded,
  linkCut,
  noLostWrites,
  noOutage,
  type Objective,
  oneWay,
  packetLoss,
  partition,
  recovery,
  scenario,
  seconds,
} from 'vault-drill'

const source = 'HLD, leader failure'
const failover = recovery(seconds(5), { source })

const lasting = (title: string, fault: Fault, ...objectives: readonly Objective[]) =>
  scenario(title, {
    source,
    suites: ['nightly'],
    fault,
    lastsMs: seconds(15),
    holdMs: seconds(5), // connections that a cut has spoiled can break later
    objectives: [...objectives, noLostWrites({ source })],
  })

export default {
  'leader-isolated': lasting(
    'The leader is cut off from everybody, and comes back when another one leads',
    isolated('leader'),
    failover,
  ),
  'standby-isolated': lasting(
    'A standby is cut off from everybody',
    isolated('standby'),
    noOutage({ source }),
  ),
  'leader-without-peers': lasting(
    'Clients reach the leader, the other nodes do not',
    partition('leader'),
    failover,
  ),
  'leader-without-clients': lasting(
    'The other nodes reach the leader, clients do not',
    clientsCut('leader'),
    recovery(seconds(20), { source: 'ours: as long as the cut lasts, and 5 s' }),
  ),
  bridge: lasting(
    'Leader and a standby do not see each other; the third node sees both',
    linkCut('leader,standby'),
    failover,
  ),
  'one-way': lasting(
    'The leader cannot connect to the others, but they can connect to it',
    oneWay('leader'),
    recovery(seconds(20), { source: 'ours' }),
  ),
  'latency-100ms': lasting(
    'Answers between the nodes come 100 ms later',
    latencyAdded('all', { ms: 100 }),
    noOutage({ source }),
  ),
  'packet-loss': lasting('The leader loses 30 % of its packets', packetLoss('leader', 30)),
  'bandwidth-limit': lasting(
    'The links between the nodes carry 32 KB a second',
    bandwidthLimited('all', { kbPerSecond: 32 }),
  ),
}
