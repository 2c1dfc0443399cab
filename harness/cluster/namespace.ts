import { Secret } from '../lib/secret.ts'
import { seconds } from '../lib/time.ts'
import { findLastingProblem, NotYet, until } from '../lib/until.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { type Cluster, NAMESPACE } from './cluster.ts'
import type { VaultApi } from './vault/api.ts'
import { hasFeature } from './vault/products.ts'

const SECRETS = { 'app/database': 'first value', 'app/api-key': 'second value' }
const POLICY = 'path "secret/data/app/*" { capabilities = ["read"] }'
/** The secret that stores the namespace's read token, for later runs on the same cluster. */
const TOKEN = `${NAMESPACE}/secret/data/reader-token`

/** Creates a namespace with a KV mount, secrets, a policy, and a token that may read them. */
export async function seedNamespace(root: VaultApi, signal?: AbortSignal): Promise<void> {
  const post = <T>(path: string, body: object) =>
    root.call<T>('POST', path, { body, withinMs: seconds(10), signal })
  await post(`sys/namespaces/${NAMESPACE}`, {})
  await post(`${NAMESPACE}/sys/mounts/secret`, { type: 'kv', options: { version: '2' } })
  await post(`${NAMESPACE}/sys/policies/acl/reader`, { policy: POLICY })
  const { auth } = await post<{ auth: { client_token: string } }>(
    `${NAMESPACE}/auth/token/create-orphan`,
    { policies: ['reader'], ttl: '768h', no_default_policy: true },
  )
  // Just after the mount, writes fail with "Upgrading from non-versioned to versioned data".
  const write = () => post(TOKEN, { data: { value: auth.client_token } })
  await until(`${NAMESPACE}/secret/ accepts writes`, write, { withinMs: seconds(10), signal })
  for (const [path, value] of Object.entries(SECRETS)) {
    await post(`${NAMESPACE}/secret/data/${path}`, { data: { value } })
  }
}

/** Checks that the seeded namespace is still readable. Skipped on releases without namespaces. */
export async function checkNamespace(
  cluster: Cluster,
  events: EventLog,
  signal: AbortSignal,
): Promise<void> {
  if (!hasFeature(cluster.data, 'namespaces')) return
  const root = cluster.vault(await cluster.waitForLeader(signal))
  const wait = { withinMs: seconds(10), everyMs: 500, signal }
  const found = (await findLastingProblem(() => readNamespace(root), wait)) ?? 'yes'
  const title = `A token of the namespace ${NAMESPACE}/ reads its secrets`
  events.check({ id: 'namespace', title }, 'yes', found)
}

async function readNamespace(root: VaultApi): Promise<void> {
  const read = async (api: VaultApi, path: string) =>
    (await api.call<{ data: { data: { value: string } } }>('GET', path)).data.data.value
  const reader = root.withToken(new Secret(await read(root, TOKEN)))
  for (const [path, value] of Object.entries(SECRETS)) {
    const found = await read(reader, `${NAMESPACE}/secret/data/${path}`)
    if (found !== value) throw new NotYet(`${path} has another value`)
  }
}
