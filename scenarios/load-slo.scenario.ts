import {
  failover,
  hostDestroyed,
  incident,
  k6,
  kill,
  noOutage,
  runbook,
  scenario,
  slo,
} from 'vault-drill'

const objectives = [slo()]

/** Defines a scenario under load. The SLO is enforced before and after an outage, not during it. */
const during = (title: string, parts: Parameters<typeof scenario>[1]) =>
  scenario(title, {
    suites: ['weekly'],
    load: k6({ rate: 90, duration: '30s' }),
    ...parts,
    objectives: [...objectives, ...(parts.objectives ?? [])],
  })

/** Defines a scenario whose objectives are the thresholds of a k6 script. */
const scripted = (title: string, script: string) =>
  scenario(title, { suites: ['weekly'], load: k6(script) })

export default {
  // This load is light enough for two cores, so that the result is reproducible.
  small: scenario('Latency SLO under a short, light load', {
    suites: ['smoke', 'weekly'],
    load: k6({ rate: 90, duration: '15s' }),
    objectives,
  }),
  sustained: scenario('Latency SLO under a sustained load', {
    suites: ['weekly'],
    load: k6({ rate: 180, duration: '5min' }),
    objectives,
  }),
  // No repair runs here, as it would take CPU from the new leader. `node-replaced` measures one.
  'leader-killed': during('The leader is killed under load', {
    steps: [incident(kill('leader'))],
    objectives: [failover()],
  }),
  'node-replaced': during('A standby is lost with its disk, and replaced under load', {
    steps: [
      incident(hostDestroyed('standby'), { repair: runbook('replace-node', { objectives }) }),
    ],
    objectives: [noOutage()],
  }),
  backup: during('A snapshot is saved under load', {
    steps: [runbook('backup', { objectives })],
    objectives: [noOutage()],
  }),
  limits: scenario('The load doubles until the SLO is missed', {
    suites: ['weekly'],
    load: k6({
      rate: 90,
      duration: '40s', // 1,000 requests of each kind
      writes: 0.33,
      lists: 0.33,
      doublings: 4,
    }),
    objectives: [slo({ informational: true }), noOutage({ informational: true })],
  }),
  kv: scripted('A k6 script reads and writes secrets', 'kv'),
  approle: scripted('A k6 script logs in with AppRole', 'approle'),
  transit: scripted('A k6 script encrypts and decrypts with transit', 'transit'),
  pki: scripted('A k6 script issues certificates', 'pki'),
}
