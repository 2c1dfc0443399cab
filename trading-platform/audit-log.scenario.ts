import { failover, incident, kill, noLostWrites, runbook, scenario, step } from 'vault-drill'
import { listNodeDisks } from '../harness/cluster/disks.ts'
import { fingerprintSecrets } from '../harness/drill/secrets/stored-secrets.ts'
import { type InternalDrill, withInternals } from '../harness/drill/session/drill-api.ts'
import { minutes } from '../harness/lib/time.ts'
import { AUDIT_TOOLS, COLLECT_LOGS, shipAuditLogs } from '../scenarios/support/audit-logs.ts'
import { find, run } from '../scenarios/support/changes-after-backup.ts'
import { tenantAccess } from './tenants.ts'

export default scenario(
  'The leader crashes while the log host is down, and no audit entry is lost',
  {
    suites: ['weekly'],
    requires: ['logins'],
    cluster: { tools: AUDIT_TOOLS },
    objectives: [failover(), noLostWrites()],
    steps: [
      step('the nodes forward their audit logs', shipAuditLogs),
      step('tenants get access', (drill) => run(drill, tenantAccess.setUp)),
      runbook('backup'),
      step('the log host fails', async (drill) => {
        await run(drill, 'kill -9 $(cat /run/rsyslogd.pid) && rm /run/rsyslogd.pid')
        await drill.served()
      }),
      incident(kill('leader'), { repair: runbook('start-nodes') }),
      step('the log host gets every entry', withInternals(checkLogs)),
    ],
  },
)

/** Searches for tokens, keys and secret values. Storage keys are plaintext, so it must find one. */
async function findReadable({ cluster }: InternalDrill): Promise<readonly string[]> {
  const secrets = cluster.secrets.map((secret) => secret.reveal())
  const words = ['core/mounts', ', sha256 ', ...secrets.filter((text) => !text.includes('\n'))]
  const search = async (host: ReturnType<typeof cluster.operator>, print: string) => {
    await (await host).put([{ path: '/tmp/words', content: words.join('\n') }])
    const found = await (await host).script(
      `${print} | grep -aoF -f /tmp/words | sed 's/^core.mounts$/names/; t; s/.*/a secret/' | sort -u`,
      minutes(1),
    )
    return found.trim()
  }
  const disk = `find ${[...listNodeDisks(cluster.paths).keys()].join(' ')} -type f | xargs cat`
  return Promise.all([
    ...cluster.nodes.map((node) => search(cluster.rootShell(node), disk)),
    search(cluster.operator(), 'tar -xzOf /var/vault/backups/*.snap'),
  ])
}

async function checkLogs(drill: InternalDrill): Promise<void> {
  const { cluster } = drill
  const written = [...(await fingerprintSecrets(cluster, 'vault-drill/journal')).keys()]
  await run(drill, COLLECT_LOGS)
  await drill.wait('15s', 'the nodes send what the log host has missed')
  // Clients also read these secrets. The entry of a read must not count.
  const logs = await run(
    drill,
    `cat $audit/* | sed -n '/"operation":"create"/ s/.*\\("secret.data.vault-drill.journal[^"]*"\\).*/\\1/p' | sort -u`,
  )
  const logged = new Set(logs.split('\n'))
  await drill.check(
    { id: 'writes-logged', title: 'secrets whose write is in no audit log' },
    [],
    async () => written.filter((path) => !logged.has(`"secret/data/${path}"`)),
  )
  await drill.check(
    { id: 'tenant-access', title: 'what is wrong with the access of tenants' },
    'nothing',
    async () => (await find(drill, tenantAccess)) ?? 'nothing',
  )
  await drill.check(
    { id: 'nothing-readable', title: 'what is readable on each disk and in the backup' },
    Array(cluster.nodes.length + 1).fill('names'),
    () => findReadable(drill),
  )
}
