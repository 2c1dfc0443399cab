import {
  type Drill,
  minutes,
  noLostWrites,
  noOutage,
  rpo,
  rto,
  scenario,
  secretsDeleted,
} from 'vault-drill'

const SECRET = 'tenants/drill/services/payments/api-key'
const data = { api_key: 'drill-key', secret: 'drill-secret' }

export default {
  'soft-delete': scenario('A secret is soft-deleted, and undeleted', {
    suites: ['weekly'],
    objectives: [noOutage(), noLostWrites()],
    procedures: { 'undelete-secret': { path: SECRET } },
    requires: ['oneNodeOrMore'],
    async body(drill) {
      const vault = drill.cluster.vault('balancer')
      await vault.call('POST', `secret/data/${SECRET}`, { body: { data } })
      await vault.call('DELETE', `secret/data/${SECRET}`)
      await drill.runProcedure('undelete-secret')
    },
  }),
  tenant: scenario('All secrets of a tenant are destroyed, and recovered from a snapshot', {
    suites: ['nightly'],
    objectives: [rto(), rpo(), noOutage(), noLostWrites()],
    deadlineMs: minutes(8),
    procedures: { backup: {}, 'recover-secrets': {} },
    async before(drill) {
      const vault = drill.cluster.vault('balancer')
      await vault.call('POST', 'secret/data/tenants/other/key', { body: { data: { a: 'before' } } })
      await drill.runProcedure('backup')
      await vault.call('POST', 'secret/data/tenants/other/key', { body: { data: { a: 'after' } } })
    },
    // The drill writes the tenant's only secret, so a procedure for one secret can pass too.
    fault: secretsDeleted('secret/tenants/drill'),
    async repair(drill) {
      await drill.runProcedure('recover-secrets')
      await drill.check('another tenant keeps what came after the backup', { a: 'after' }, () =>
        readSecret(drill.cluster, 'tenants/other/key'),
      )
    },
  }),
}

async function readSecret(cluster: Drill['cluster'], path: string): Promise<unknown> {
  type Response = { data: { data: unknown } }
  return (await cluster.vault('balancer').call<Response>('GET', `secret/data/${path}`)).data.data
}
