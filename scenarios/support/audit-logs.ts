import type { Drill } from 'vault-drill'

/** The Debian packages that {@link shipAuditLogs} needs in `cluster.tools`. */
export const AUDIT_TOOLS = ['rsyslog-relp']

/** The command that starts the audit log collector. */
export const COLLECT_LOGS = 'rsyslogd -f ~/runbook/audit-collector.conf'

/** The files of `create-audit-keys` that a node needs. */
const NODE_KEYS = ['node.key', 'node.pem', 'collector.pem'].map(
  (name) => `/etc/rsyslog.d/vault-audit/${name}`,
)

/** Makes the nodes forward their audit logs to the operator's host, which must have the runbook. */
export async function shipAuditLogs({ cluster }: Pick<Drill, 'cluster'>): Promise<void> {
  const operator = await cluster.operator()
  await operator.script(`~/runbook/bin/create-audit-keys && ${COLLECT_LOGS}`)
  const keys = await Promise.all(
    NODE_KEYS.map(async (path) => ({ path, content: await operator.read(path), mode: 0o600 })),
  )
  const content = await operator.script(
    `sed "s/OPERATOR/$(hostname -I | cut -d" " -f1)/; s,/var/log/vault/audit.log,${cluster.paths.audit}," ~/runbook/audit-sender.conf`,
  )
  for (const node of cluster.nodes) {
    const host = await cluster.rootShell(node)
    await host.put([{ path: '/etc/rsyslog.conf', content }, ...keys])
    await host.script('rsyslogd')
  }
}
