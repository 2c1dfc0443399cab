import {
  errors,
  hostDestroyed,
  kill,
  latency,
  minutes,
  noOutage,
  recovery,
  runbook,
  type Scenario,
  scenario,
  seconds,
} from 'vault-drill'

const source = 'HLD, load testing'
const objectives = [latency(99, 50, { source }), errors(0.001, { source })]

/** The SLO is enforced before and after a change. During an outage it is informational. */
const during = (title: string, parts: Pick<Scenario, 'objectives'> & Partial<Scenario>) =>
  scenario(title, {
    source,
    suites: ['weekly'],
    load: { perSecond: 90, lengthMs: minutes(1), writes: 0.1 },
    ...parts,
    objectives: [...objectives, ...parts.objectives],
  })

/** Half, 99 % and 99.9 % of the answers come within so many milliseconds. */
const TARGETS = { read: [10, 20, 50], write: [20, 50, 100], list: [50, 100, 200] } as const
const targets = (['read', 'write', 'list'] as const).flatMap((operation) =>
  [50, 99, 99.9].map((percentile, i) => {
    const about = { operation, source: 'HLD, latency targets', isInformational: true }
    return latency(percentile, TARGETS[operation][i] ?? 0, about)
  }),
)
const accepted = { source: 'HLD, acceptance criteria', isInformational: true }

export default {
  // Little enough for two cores, so that the answer is the same every time.
  small: scenario('90 requests a second for 15 s are answered within 50 ms', {
    source,
    suites: ['smoke', 'weekly'],
    load: { perSecond: 90, lengthMs: seconds(15), writes: 0.1 },
    objectives,
  }),
  sustained: scenario('The 100 users of the design are served for 5 min', {
    source,
    suites: ['nightly'],
    load: { perSecond: 180, lengthMs: minutes(5), writes: 0.1 },
    objectives,
    deadlineMs: minutes(7),
  }),
  'leader-killed': during('The leader is killed under load', {
    fault: kill('leader'),
    repair: runbook('start-nodes'),
    objectives: [recovery(seconds(5), { source: 'HLD, leader failure' })],
  }),
  'node-replaced': during('A standby is lost with its disk, and replaced under load', {
    fault: hostDestroyed('standby'),
    repair: runbook('replace-node'),
    objectives: [noOutage({ source: 'RB 4.2' })],
  }),
  backup: during('A backup is taken under load', {
    repair: runbook('backup'),
    objectives: [noOutage({ source: 'RB 3.1' })],
  }),
  limits: scenario('The load doubles until the latency limits break', {
    source: 'HLD, latency targets',
    suites: ['weekly'],
    load: {
      perSecond: 90,
      lengthMs: seconds(40), // 1,000 requests of each kind
      writes: 0.33,
      lists: 0.33,
      doublings: 4,
    },
    objectives: [
      ...targets,
      latency(99, 5, { ...accepted, operation: 'read', id: 'accepted-read' }),
      latency(99, 50, { ...accepted, operation: 'write', id: 'accepted-write' }),
    ],
  }),
}
