import { encodePath, ignoreStatus } from '../../cluster/vault/api.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { hasNeed } from '../../runbook/procedure-table.ts'
import type { Values } from '../../runbook/substitutions.ts'
import { DRILL_FOLDERS, fingerprintSecrets, isMarker } from '../stored-secrets.ts'
import { aim, type Fault, type FaultKind } from './fault.ts'

/**
 * Deletes all secrets in a folder, with all versions. The drill writes one secret there before the
 * fault. `rto()` measures until the secrets of the restored backup can be read again, and `rpo()`
 * measures from the newest write that came back.
 * @param path a folder with its mount, which must be `secret/`
 * @throws {WrongInput} for any other path
 * @example fault: secretsDeleted('secret/tenants')
 */
export function secretsDeleted(path: string): Fault {
  parseFolder(path)
  return aim(SECRETS_DELETED, undefined, { path })
}

export const SECRETS_DELETED: FaultKind = {
  name: 'secrets-deleted',
  affects: ['secrets'],
  description: 'deletes all secrets under a path, with their metadata and all versions',
  selectors: ['leader'],
  settings: {
    path: { default: 'secret/tenants', description: 'a folder, with the mount secret/' },
  },
  isRepairable: true,
  keepsWrites: true,
  changes: (_, { found }) =>
    Object.keys(found).map((path) => `removes secrets secret/${path}` as const),
  async prepare(cluster, { settings: { path } }) {
    const folder = parseFolder(path)
    const secrets = await fingerprintSecrets(cluster, folder)
    if (secrets.keys().every(isMarker)) {
      const url = `secret/metadata/${encodePath(folder.slice(0, -1))}`
      const secret = await cluster.vault('balancer').call('GET', url).catch(ignoreStatus(404))
      if (secret) throw new WrongInput(`${path} is a secret; name the folder that contains it`)
    }
    if (secrets.size === 0) throw new WrongInput(`there is no secret below ${path}`)
    return Object.fromEntries(secrets)
  },
  async inject(cluster, { found }) {
    for (const secret of Object.keys(found)) {
      // Vault removes each version with a write of its own, and a secret may have 500.
      const url = `secret/metadata/${encodePath(secret)}`
      await cluster.vault('balancer').call('DELETE', url, { withinMs: minutes(1) })
    }
  },
  witness: (cluster, { found, settings: { path } }) => [
    async () => {
      const now = await fingerprintSecrets(cluster, parseFolder(path))
      const all = Object.keys(found)
      const [first, ...more] = all.filter((secret) => now.get(secret) !== found[secret])
      if (first === undefined) throw new NotYet(`all secrets below ${path} have their values`)
      const example = now.has(first) ? `${first}, which has another value` : first
      return `${more.length + 1} of ${all.length} secrets below ${path} are gone, such as ${example}`
    },
  ],
}

type Faults = readonly Pick<Fault, 'kind' | 'settings'>[]

/** Lists the folders that these faults delete, without the mount: `tenants/acme/`. */
export const listDeletedFolders = (faults: Faults): readonly string[] =>
  faults
    .filter(({ kind }) => kind.name === SECRETS_DELETED.name)
    .map(({ settings }) => parseFolder(settings.path))

/** Returns the variables that a procedure gets from the last deletion among these faults. */
export function deriveValues(procedure: string, faults: Faults): Values {
  const under = listDeletedFolders(faults).at(-1)
  return under !== undefined && hasNeed(procedure, 'deleted-folder') ? { under } : {}
}

function parseFolder(path: unknown): string {
  const [mount, ...names] = String(path).replace(/\/$/, '').split('/')
  const refuse = (why: string): never => {
    throw new WrongInput(`secrets-deleted cannot delete "${path}": ${why}`)
  }
  if (mount !== 'secret' || names.length === 0 || names.some((name) => /^\.*$|\*/.test(name))) {
    refuse('name a folder with the mount secret/, such as secret/tenants/acme')
  }
  if (names[0] === 'data' || names[0] === 'metadata') {
    refuse(`leave out ${names[0]}/, as in "vault kv list"`)
  }
  const folder = `${names.join('/')}/`
  if (DRILL_FOLDERS.test(`secret/${folder}`))
    refuse('the drill itself uses it; name another folder')
  return folder
}
