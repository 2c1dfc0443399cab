/** Gives a new sandbox something to lose: one item of each common kind, below `vault-drill/`. */

import { seconds } from '../lib/time.ts'
import { until } from '../lib/until.ts'
import { type ClusterData, RESERVED } from './cluster.ts'
import { bindPost, type Post, ROUTINES, type Routine } from './routines.ts'
import type { VaultApi } from './vault/api.ts'

const NAME = 'example'
const TEN_YEARS = '87600h'

/** Whether {@link seedMounts} has created the mount with this path. */
export const isSeeded = (path: string): boolean =>
  path.replace(/^auth\//, '').startsWith(`${RESERVED}/`)

/** Mounts the engines and auth methods, and fills them. None of them needs another system. */
export async function seedMounts(
  root: VaultApi,
  { synthetic }: ClusterData['options'],
  signal: AbortSignal | undefined,
): Promise<void> {
  const options = { withinMs: seconds(10), signal }
  const post = bindPost(root, '', options)
  async function mount(table: 'mounts' | 'auth', type: string, settings = {}): Promise<Post> {
    // The suffix keeps a team's `vault auth list | grep approle/` from matching.
    const path = `${RESERVED}/${type}-${NAME}`
    await post(`sys/${table}/${path}`, { type, ...settings })
    return bindPost(root, `${table === 'auth' ? 'auth/' : ''}${path}/`, options)
  }
  // Synthetic entities replace all others, and a login creates an entity too.
  const hasIdentities = !synthetic?.entities
  await Promise.all([
    mount('mounts', 'kv', { options: { version: '2' } }).then(async (kv) => {
      // Just after the mount, writes fail with "Upgrading from non-versioned to versioned data".
      const wait = { ...options, everyMs: 25 }
      await until(
        'the seeded KV mount accepts writes',
        () => kv('config', { max_versions: 10 }),
        wait,
      )
      await createAndChange(ROUTINES['kv-v2'], kv)
    }),
    mount('mounts', 'pki', { config: { max_lease_ttl: TEN_YEARS } }).then(seedPki),
    mount('mounts', 'transit').then((transit) => createAndChange(ROUTINES.transit, transit)),
    mount('mounts', 'ssh').then(seedLease),
    mount('auth', 'userpass').then((userpass) => ROUTINES.userpass(userpass, NAME)),
    mount('auth', 'approle').then((approle) => seedAppRole(approle, hasIdentities)),
    hasIdentities && seedGroup(post),
  ])
}

async function createAndChange(routine: Routine, post: Post): Promise<void> {
  await (await routine(post, NAME)).change(post)
}

async function seedPki(post: Post): Promise<void> {
  await post('root/generate/internal', { common_name: RESERVED, key_type: 'ec', ttl: TEN_YEARS })
  await createAndChange(ROUTINES.pki, post)
}

/** A one-time password has a lease, whose revocation reaches no host. The address is not routed. */
async function seedLease(post: Post): Promise<void> {
  await post(`roles/${NAME}`, { key_type: 'otp', default_user: NAME, cidr_list: '192.0.2.0/24' })
  await post(`creds/${NAME}`, { ip: '192.0.2.1' })
}

async function seedAppRole(post: Post, logsIn: boolean): Promise<void> {
  const role_id = `${RESERVED}-${NAME}`
  await post(`role/${NAME}`, { role_id })
  const { secret_id } = await post<{ secret_id: string }>(`role/${NAME}/secret-id`)
  if (logsIn) await post('login', { role_id, secret_id })
}

async function seedGroup(post: Post): Promise<void> {
  const { id } = await post<{ id: string }>('identity/entity', { name: RESERVED })
  await post('identity/group', { name: RESERVED, member_entity_ids: [id] })
}
