import { hash } from 'node:crypto'
import { type Cluster, RESERVED } from '../../cluster/cluster.ts'
import { encodePath, type VaultApi } from '../../cluster/vault/api.ts'
import { listMounts, type Mount, walkSecrets } from '../../cluster/vault/mounts.ts'
import { SYNTHETIC } from '../../spec/amounts.ts'

/** The folder below `CLIENT_PATH` to which checks write. No client uses it. */
export const PROBES = 'postconditions'

/** The folders that only the drill writes. They change constantly, or are too large to read. */
export const DRILL_FOLDERS = new RegExp(
  `^secret/(${RESERVED}(/.+)?|tenants/load-\\d+|${SYNTHETIC})/$`,
)

/** Yields the full path and the data of the KV secrets of all mounts, without the drill's own. */
export async function* walkUserSecrets(api: VaultApi) {
  for (const mount of (await listMounts(api)).filter(({ isKv }) => isKv)) {
    for await (const [path, data] of walkSecrets(api, mount, '', DRILL_FOLDERS)) {
      yield [`${mount.name}${path}`, data] as const
    }
  }
}

type KvMount = Pick<Mount, 'name' | 'url' | 'hasVersions'>

/** The mount that every sandbox has. */
export const SECRET_MOUNT: KvMount = { name: 'secret/', url: 'secret/', hasVersions: true }

/**
 * Finds the KV mount of version 2 that contains a path such as `team/kv/shop/`.
 * @returns the mount and the rest of the path, or `undefined` if there is no such mount
 */
export async function locateSecret(cluster: Cluster, path: string) {
  const mounts = path.startsWith(SECRET_MOUNT.name)
    ? [SECRET_MOUNT]
    : await listMounts(cluster.vault('balancer'))
  const mount = mounts.find(({ name, hasVersions }) => hasVersions && path.startsWith(name))
  if (mount === undefined) return undefined
  const rest = path.slice(mount.name.length)
  const toUrl = (endpoint: string) => `${mount.url}${endpoint}/${encodePath(rest)}`
  return { mount, rest, dataUrl: toUrl('data'), metadataUrl: toUrl('metadata') }
}

/** Maps each secret in a folder of a mount to a hash of its data. Omits deleted secrets. */
export async function fingerprintSecrets(
  cluster: Cluster,
  folder: string,
  skipped?: RegExp,
  mount = SECRET_MOUNT,
) {
  const below = folder.replace(/(?<=[^/])$/, '/')
  const all = await Array.fromAsync(walkSecrets(cluster.vault('balancer'), mount, below, skipped))
  // The server sorts the keys, so equal data has equal JSON.
  return new Map(all.map(([path, data]) => [path, hash('sha256', JSON.stringify(data))]))
}
