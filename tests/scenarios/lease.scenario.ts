import {
  type Drill,
  incident,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
  step,
} from 'vault-drill'

/** Takes a backup in which a lease expires, and renews that lease in the cluster. */
async function renewAfterBackup(drill: Drill): Promise<void> {
  const api = drill.cluster.vault('balancer')
  const role = { db_name: 'app', creation_statements: 'CREATE ROLE "{{name}}"', default_ttl: '30s' }
  await api.call('POST', 'database/roles/short', { body: role })
  await api.call('POST', 'secret/data/tenants/drill/key', { body: { data: { a: 'b' } } })
  const { lease_id } = await api.call<{ lease_id: string }>('GET', 'database/creds/short')
  const expiresMs = Date.now() + 31_000
  await drill.runProcedure('backup')
  await api.call('PUT', 'sys/leases/renew', { body: { lease_id, increment: '1h' } })
  await drill.wait(`${Math.max(1, expiresMs - Date.now())}ms`, 'the lease of the backup expires')
}

async function checkUser(drill: Drill): Promise<void> {
  const host = await drill.cluster.operator()
  await drill.check({ id: 'user-kept', title: 'the database users of the lease' }, '1\n', () =>
    host.script(`psql "$db" -AXqt -c "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'v-%'"`),
  )
  await drill.check('the temporary server has tried to revoke the lease', true, async () =>
    (await host.script('cat ~/runbook/work/recover-secrets/server.log')).includes(
      'failed to revoke',
    ),
  )
}

export default scenario('The temporary server of recover-secrets has an expired lease', {
  cluster: { database: true },
  objectives: [rto(), rpo({ informational: true })],
  steps: [
    step('a lease is renewed after the backup', renewAfterBackup, { uses: [runbook('backup')] }),
    incident(secretsDeleted('secret/tenants/drill'), { repair: runbook('recover-secrets') }),
    step('the database is examined', checkUser),
  ],
})
