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
import { type Session, withSession } from '../../harness/drill/session.ts'
import { stops } from '../../scenarios/support/failed-step.ts'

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

async function recover(drill: Session): Promise<void> {
  const host = await drill.cluster.operator()
  const checkUser = () =>
    drill.check({ id: 'user-kept', title: 'the database users of the lease' }, '1\n', () =>
      host.script(`psql "$db" -AXqt -c "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'v-%'"`),
    )
  const hasStopped = await stops(drill.runProcedure('recover-secrets'))
  await checkUser()
  if (!hasStopped) return

  drill.cluster.isReusable = false
  const firewall = await drill.cluster.firewall.shell('operator')
  const rule = 'OUTPUT -p tcp --dport 5432 -j REJECT'
  await firewall.script(`iptables -I ${rule}`)
  await drill.runProcedure('recover-secrets')
  await firewall.script(`iptables -D ${rule}`)
  await drill.check('the temporary server has tried to revoke the lease', true, async () =>
    (await host.script('cat ~/runbook/work/recover-secrets/server.log')).includes(
      'failed to revoke',
    ),
  )
  await checkUser()
}

export default scenario('The temporary server of recover-secrets has an expired lease', {
  cluster: { database: true },
  objectives: [rto(), rpo({ informational: true })],
  steps: [
    step('a lease is renewed after the backup', renewAfterBackup, { uses: [runbook('backup')] }),
    incident(secretsDeleted('secret/tenants/drill'), {
      repair: step(
        'the operator blocks the database when the procedure stops',
        withSession(recover),
        {
          uses: [runbook('recover-secrets')],
        },
      ),
    }),
  ],
})
