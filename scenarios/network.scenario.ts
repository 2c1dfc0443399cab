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
  seconds,
} from 'vault-drill'

const lasting = (title: string, fault: Fault, ...objectives: readonly ScenarioObjective[]) =>
  scenario(title, {
    suites: ['nightly'],
    fault,
    lastsMs: seconds(15),
    holdMs: seconds(5), // connections that a cut has spoiled can break later
    objectives: [...objectives, noLostWrites()],
  })

export default {
  'leader-isolated': lasting(
    'The leader is cut off from everybody, and comes back when another one leads',
    isolated('leader'),
    failover(),
  ),
  'standby-isolated': lasting(
    'A standby is cut off from everybody',
    isolated('standby'),
    noOutage(),
  ),
  'leader-without-peers': lasting(
    'Clients reach the leader, the other nodes do not',
    partition('leader'),
    failover(),
  ),
  'leader-without-clients': lasting(
    'The other nodes reach the leader, clients do not',
    clientsCut('leader'),
    rto(),
  ),
  bridge: lasting(
    'Leader and a standby do not see each other; the third node sees both',
    linkCut('leader,standby'),
    failover(),
  ),
  'one-way': lasting(
    'The leader cannot connect to the others, but they can connect to it',
    oneWay('leader'),
    rto(),
  ),
  'latency-100ms': lasting(
    'Answers between the nodes come 100 ms later',
    latencyAdded('all', { ms: 100 }),
    noOutage(),
  ),
  'packet-loss': lasting('The leader loses 30 % of its packets', packetLoss('leader', 30)),
  'bandwidth-limit': lasting(
    'The links between the nodes carry 32 KB a second',
    bandwidthLimited('all', { kbPerSecond: 32 }),
  ),
}
