import {
  failover,
  incident,
  k6,
  kill,
  latencyAdded,
  noOutage,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
  slo,
  step,
} from 'vault-drill'

export default scenario('A bad day: leader loss, node kill, latency and data deletion under load', {
  suites: ['nightly'],
  keywords: ['k6', 'failover', 'rto', 'rpo', 'slo'],
  load: k6({ rate: 90 }),
  objectives: [slo()],
  steps: [
    step('a tenant has a secret', ({ vault }) =>
      vault.write('secret/data/tenants/acme/api', { data: { key: 'example' } }),
    ),
    runbook('backup'),
    incident(kill('leader'), { repair: runbook('start-nodes'), objectives: [failover()] }),
    incident(kill('standby'), { repair: runbook('start-nodes'), objectives: [noOutage()] }),
    incident(latencyAdded('all', '20ms'), { lasts: '20s', objectives: [slo({ p99: '200ms' })] }),
    incident(secretsDeleted('secret/tenants/acme'), {
      repair: runbook('recover-secrets'),
      objectives: [rto(), rpo()],
    }),
  ],
})
