import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { listKeys, type VaultApi, type VaultError } from '../cluster/vault/api.ts'
import { type Sandbox, startCluster } from '../index.ts'
import { Secret } from '../lib/secret.ts'

/** With these defaults, both products accept key shares only together with a token. */
const CONFIG = `
api_addr     = "http://vault-1:8200"
cluster_addr = "https://vault-1:8201"
storage "raft" {
  path                   = "/opt/vault/data"
  performance_multiplier = 1
}
listener "tcp" {
  address     = "0.0.0.0:8200"
  tls_disable = true
}`

const ESCALATIONS = [
  'auth/kubernetes/config',
  'auth/kubernetes/role/backup',
  'auth/token/create',
  'auth/token/create-orphan',
  'identity/entity-alias/id/any',
  'identity/group',
  'secret/config',
  'sys/audit-hash/file',
  'sys/audit/file',
  'sys/policies/acl/oncall',
  'sys/rekey-recovery-key/init',
  'sys/rotate/recovery/init',
  'sys/storage/raft/join',
  'sys/storage/raft/snapshot-auto/config/any',
  'sys/storage/raft/snapshot-force',
]

describe.each(['vault', 'openbao'] as const)('the on-call token of %s', (product) => {
  let vault: Sandbox
  let root: VaultApi
  let onCall: VaultApi
  const send = (method: string, path: string, body: object = {}) =>
    onCall.call(method, path, { body }).then(
      () => 200,
      ({ status }: VaultError) => status,
    )

  beforeAll(async () => {
    const project = mkdtempSync(join(tmpdir(), 'oncall-'))
    const server = { nodes: 1, config: 'vault.hcl' }
    writeFileSync(
      join(project, 'vault.hcl'),
      product === 'vault' ? `disable_mlock = true${CONFIG}` : CONFIG,
    )
    writeFileSync(
      join(project, 'vault-drill.yaml'),
      stringify({ server, objectives: { rto: '1h', rpo: '1h' } }),
    )
    vault = await startCluster({ product, project })
    root = vault.cluster.vault('vault-1')
    const { output } = await vault.exec('sh', '-c', 'cat ~/.vault-token')
    onCall = root.withToken(new Secret(output.trim()))
    return () => vault.stop().finally(() => rmSync(project, { recursive: true }))
  })

  test('cannot raise its rights', async () => {
    const body = { paths: ESCALATIONS }
    const { data } = await onCall.call<{ data: object }>('POST', 'sys/capabilities-self', { body })
    expect(data).toEqual(Object.fromEntries(ESCALATIONS.map((path) => [path, ['deny']])))
    expect(await send('POST', 'sys/storage/raft/snapshot')).toBe(403)
    expect(await send('POST', 'database/config/app', { connection_url: 'other' })).toBe(403)
  })

  test('a procedure with emergency access leaves no token or policy', async () => {
    const list = () =>
      Promise.all(['auth/token/accessors', 'sys/policies/acl'].map((path) => listKeys(root, path)))
    const before = await list()
    await vault.runProcedure('rotate-recovery-keys')
    expect(await list()).toEqual(before)
  })
})
