import {
  failover,
  hostDestroyed,
  kill,
  minutes,
  noOutage,
  runbook,
  type Scenario,
  scenario,
  seconds,
  slo,
} from 'vault-drill'

const objectives = [slo()]

/** Defines a scenario under load. The SLO is enforced before and after an outage, not during it. */
const during = (title: string, parts: Pick<Scenario, 'objectives'> & Partial<Scenario>) =>
  scenario(title, {
    suites: ['weekly'],
    load: { perSecond: 90, lengthMs: minutes(1), writes: 0.1 },
    ...parts,
    objectives: [...objectives, ...parts.objectives],
  })

export default {
  // This load is light enough for two cores, so that the result is reproducible.
  small: scenario('Latency SLO under a short, light load', {
    suites: ['smoke', 'weekly'],
    load: { perSecond: 90, lengthMs: seconds(15), writes: 0.1 },
    objectives,
  }),
  sustained: scenario('Latency SLO under a sustained load', {
    suites: ['nightly'],
    load: { perSecond: 180, lengthMs: minutes(5), writes: 0.1 },
    objectives,
  }),
  // No repair runs here, as it would take CPU from the new leader. `node-replaced` measures one.
  'leader-killed': during('The leader is killed under load', {
    suites: ['nightly'],
    fault: kill('leader'),
    objectives: [failover()],
  }),
  'node-replaced': during('A standby is lost with its disk, and replaced under load', {
    fault: hostDestroyed('standby'),
    repair: runbook('replace-node'),
    objectives: [noOutage()],
  }),
  backup: during('A snapshot is saved under load', {
    repair: runbook('backup'),
    objectives: [noOutage()],
  }),
  limits: scenario('The load doubles until the SLO is missed', {
    suites: ['weekly'],
    load: {
      perSecond: 90,
      lengthMs: seconds(40), // 1,000 requests of each kind
      writes: 0.33,
      lists: 0.33,
      doublings: 4,
    },
    objectives: [slo({ informational: true })],
  }),
}
