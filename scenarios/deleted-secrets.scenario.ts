import {
  incident,
  noLostWrites,
  noOutage,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
  step,
} from 'vault-drill'

const SECRET = 'tenants/drill/services/payments/api-key'
const OTHER = 'secret/data/tenants/other/key'

const otherWrites = (a: string) =>
  step(`another tenant writes ${a} the backup`, ({ vault }) => vault.write(OTHER, { data: { a } }))

export default {
  'soft-delete': scenario('A secret is soft-deleted, and undeleted', {
    suites: ['weekly'],
    objectives: [noOutage(), noLostWrites()],
    steps: [
      step('a secret is written and deleted', async ({ vault }) => {
        const data = { api_key: 'drill-key', secret: 'drill-secret' }
        await vault.write(`secret/data/${SECRET}`, { data })
        await vault.delete(`secret/data/${SECRET}`)
      }),
      runbook('undelete-secret', { values: { path: SECRET } }),
    ],
  }),

  tenant: scenario('All secrets of a tenant are destroyed, and recovered from a snapshot', {
    suites: ['nightly'], // unlike bad-day, it also runs on a single node
    objectives: [rto(), rpo(), noOutage(), noLostWrites()],
    steps: [
      otherWrites('before'),
      runbook('backup'),
      otherWrites('after'),
      // The drill writes the tenant's only secret, so a procedure for one secret can pass too.
      incident(secretsDeleted('secret/tenants/drill'), { repair: runbook('recover-secrets') }),
      step('the other tenant reads', ({ vault, check }) =>
        check('another tenant keeps what came after the backup', { a: 'after' }, async () => {
          return (await vault.read(OTHER)).data.data
        }),
      ),
    ],
  }),
}
