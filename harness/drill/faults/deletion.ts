import type { Cluster } from '../../cluster/cluster.ts'
import { encodePath, ignoreStatus } from '../../cluster/vault/api.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { hasNeed } from '../../runbook/procedure-table.ts'
import type { Values } from '../../runbook/substitutions.ts'
import { isMarker } from '../record/marker.ts'
import { DRILL_FOLDERS, fingerprintSecrets, locateSecret } from '../secrets/stored-secrets.ts'
import { aim, type Fault, type FaultKind } from './fault.ts'

/**
 * Deletes all secrets in a folder, with all versions. The drill writes one secret there before the
 * fault. `rto()` measures until the secrets of the restored backup can be read again, and `rpo()`
 * measures from the newest write that came back. `vault kv undelete` cannot repair the fault, because
 * the metadata is deleted too.
 * @param path a folder with its mount, which is a KV mount of version 2
 * @throws {WrongInput} if the path has no folder
 * @example fault: secretsDeleted('secret/tenants')
 */
export function secretsDeleted(path: string): Fault {
  parseFolder(path)
  return aim(SECRETS_DELETED, undefined, { path })
}

export const SECRETS_DELETED: FaultKind = {
  name: 'secrets-deleted',
  incident: 'secrets deleted',
  affects: ['secrets'],
  description: 'deletes all secrets under a path, with their metadata and all versions',
  selectors: ['leader'],
  settings: {
    path: { default: 'secret/tenants', description: 'a folder, with its KV mount' },
  },
  isRepairable: true,
  keepsWrites: true,
  changes: (_, { found, settings }) => [
    `removes secrets ${parseFolder(settings.path)}*`,
    ...Object.keys(found).map((path) => `changes secrets ${path}` as const),
  ],
  async prepare(cluster, { settings: { path } }) {
    const folder = parseFolder(path)
    const { metadataUrl } = await requireMount(cluster, folder.slice(0, -1))
    const secrets = await readFolder(cluster, folder)
    if (secrets.keys().every(isMarker)) {
      const secret = await cluster
        .vault('balancer')
        .call('GET', metadataUrl)
        .catch(ignoreStatus(404))
      if (secret)
        throw new WrongInput(
          `${path} is a secret; name the folder that contains it, because this fault deletes a whole folder`,
        )
    }
    if (secrets.size === 0)
      throw new WrongInput(`there is no secret below ${path} to delete; write one there first`)
    return Object.fromEntries(secrets)
  },
  async inject(cluster, { found, settings: { path } }) {
    const { mount } = await requireMount(cluster, parseFolder(path))
    for (const secret of Object.keys(found)) {
      // Vault removes each version with a write of its own, and a secret may have 500.
      const url = `${mount.url}metadata/${encodePath(secret.slice(mount.name.length))}`
      await cluster.vault('balancer').call('DELETE', url, { withinMs: minutes(1) })
    }
  },
  witness: (cluster, { found, settings: { path } }) => [
    async () => {
      const now = await readFolder(cluster, parseFolder(path))
      const all = Object.keys(found)
      const [first, ...more] = all.filter((secret) => now.get(secret) !== found[secret])
      if (first === undefined) throw new NotYet(`all secrets below ${path} have their values`)
      const example = now.has(first) ? `${first}, which has another value` : first
      return `${more.length + 1} of ${all.length} secrets below ${path} are gone, such as ${example}`
    },
  ],
}

async function requireMount(cluster: Cluster, path: string) {
  const located = await locateSecret(cluster, path)
  if (located !== undefined) return located
  throw new WrongInput(
    `${path} is not in a KV version 2 mount; correct the path, or create the mount in an earlier step`,
  )
}

/** Maps the full path of each secret in a folder to a hash of its data. */
async function readFolder(cluster: Cluster, folder: string): Promise<ReadonlyMap<string, string>> {
  const { mount, rest } = await requireMount(cluster, folder)
  const secrets = await fingerprintSecrets(cluster, rest, undefined, mount)
  return new Map(secrets.entries().map(([key, value]) => [mount.name + key, value]))
}

type Faults = readonly Pick<Fault, 'kind' | 'settings'>[]

/** Lists the folders that these faults delete, such as `secret/tenants/acme/`. */
export const listDeletedFolders = (faults: Faults): readonly string[] =>
  faults
    .filter(({ kind }) => kind.affects.includes('secrets'))
    .map(({ settings }) => parseFolder(settings.path))

/** Returns the variables that a procedure gets from the last deletion among these faults. */
export function deriveValues(procedure: string, faults: Faults): Values {
  const [mount, ...names] = listDeletedFolders(faults).at(-1)?.split('/') ?? []
  if (mount === undefined || !hasNeed(procedure, 'deleted-folder')) return {}
  return { under: names.join('/'), ...(mount !== 'secret' && { mount }) }
}

function parseFolder(path: unknown): string {
  const [mount = '', ...names] = String(path).replace(/\/$/, '').split('/')
  const refuse = (why: string): never => {
    throw new WrongInput(`secrets-deleted cannot delete "${path}": ${why}`)
  }
  if (names.length === 0 || [mount, ...names].some((name) => /^\.*$|\*/.test(name))) {
    refuse('name a folder with its mount, such as secret/tenants/acme')
  }
  if (names[0] === 'data' || names[0] === 'metadata') {
    refuse(`leave out ${names[0]}/, and write the path as you would for "vault kv list"`)
  }
  const folder = `${mount}/${names.join('/')}/`
  if (DRILL_FOLDERS.test(folder))
    refuse('the drill keeps its own test data there; name another folder')
  return folder
}
