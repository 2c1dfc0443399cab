import { type Drill, minutes, noLostWrites, noOutage, scenario, secretsDeleted } from 'vault-drill'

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
    objectives: [noOutage(), noLostWrites()],
    deadlineMs: minutes(8),
    procedures: { backup: {}, 'recover-secrets': { under: 'tenants/drill/' } },
    requires: ['oneNodeOrMore'],
    async body(drill) {
      const vault = drill.cluster.vault('balancer')
      await vault.call('POST', `secret/data/${SECRET}`, { body: { data } })
      await vault.call('POST', 'secret/data/tenants/other/key', { body: { data: { a: 'before' } } })
      // Only the newest backup has the secret's current value.
      const body = { data: { ...data, secret: 'rotated' } }
      let rotated: Promise<void> | undefined
      const onStep = () => (rotated ??= vault.call('POST', `secret/data/${SECRET}`, { body }))
      await drill.runProcedure('backup', { onStep })
      await vault.call('POST', 'secret/data/tenants/other/key', { body: { data: { a: 'after' } } })
      await drill.inject(secretsDeleted('tenants/drill'))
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
