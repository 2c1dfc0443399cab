import { Secret } from '../lib/secret.ts'
import { until } from '../lib/until.ts'
import type { ClusterData } from './cluster.ts'
import { seedNamespace } from './namespace.ts'
import { seedMounts } from './seed-mounts.ts'
import type { VaultApi } from './vault/api.ts'
import { hasFeature, products } from './vault/products.ts'

/**
 * Enables audit devices, mounts `secret/`, writes policies, and seeds the drill's own mounts, and a
 * namespace if the release supports namespaces. Returns the drill's own tokens.
 * @param audit the audit devices: name → file on each node
 */
export async function prepareVault(
  initial: VaultApi,
  { product, version, options }: ClusterData,
  audit: Readonly<Record<string, string>>,
  signal: AbortSignal | undefined,
): Promise<Pick<ClusterData, 'harnessToken' | 'clientsToken'>> {
  const harnessToken = await createOrphan(initial, { display_name: 'vault-drill' }, signal)
  const root = initial.withToken(harnessToken)
  const verbs = root.verbs({ withinMs: 10_000, signal })
  if (products[product].auditBy === 'api') {
    for (const [name, file] of Object.entries(audit)) {
      await verbs.enableAudit({ name, type: 'file', options: { file_path: file, mode: '0600' } })
    }
  }
  await verbs.mount({ mount_point: 'secret', type: 'kv', options: { version: '2' } })
  if (hasFeature({ product, version }, 'namespaces')) await seedNamespace(root, signal)
  await seedMounts(root, options, signal)
  // Just after the mount, writes fail with "Upgrading from non-versioned to versioned data".
  await until('secret/ accepts writes', () => verbs.write('secret/config', { max_versions: 500 }), {
    withinMs: 10_000,
    signal,
  })
  await verbs.addPolicy({ name: 'tenant-access', policy: TENANT_POLICY })
  await verbs.addPolicy({ name: 'drill-clients', policy: CLIENTS_POLICY })
  for (const [name, policy] of Object.entries(options.policies ?? {})) {
    await verbs.addPolicy({ name, policy })
  }
  const ofClients = { policies: ['drill-clients'], ttl: '72h', no_default_policy: true }
  return { harnessToken, clientsToken: await createOrphan(root, ofClients, signal) }
}

/** Creates a token that outlives its creator. Without `policies`, it has those of its creator. */
async function createOrphan(
  api: VaultApi,
  settings: object,
  signal: AbortSignal | undefined,
): Promise<Secret> {
  const verbs = api.verbs({ withinMs: 10_000, signal })
  const { auth } = await verbs.tokenCreate({ ...settings, no_parent: true } as never)
  return new Secret(auth.client_token)
}

const CLIENTS_POLICY = `
path "secret/data/*" { capabilities = ["create", "read", "update", "delete"] }
path "secret/metadata/*" { capabilities = ["read", "list"] }
path "sys/metrics" { capabilities = ["read"] }
`

/** A templated policy of the sample application: each tenant reaches only its own secrets. */
const TENANT_POLICY = `
path "secret/data/tenants/{{identity.entity.metadata.tenant_id}}/*" {
  capabilities = ["create", "read", "update", "delete", "list"]
}
path "secret/metadata/tenants/{{identity.entity.metadata.tenant_id}}/*" {
  capabilities = ["list", "read"]
}
`
