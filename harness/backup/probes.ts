import { createHmac, randomBytes } from 'node:crypto'
import { identifyKey } from '../cluster/snapshot/inventory.ts'
import { VaultError } from '../cluster/vault/api.ts'
import type { Collection, Mount } from '../cluster/vault/mounts.ts'
import { count } from '../lib/count.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { type Item, type MountProbe, ONLY_READ } from './record/contents.ts'
import { ask, classifyError, inParallel, list } from './requests.ts'
import { usePkiIssuer, usePkiRole } from './uses/pki.ts'
import { useTransitKey } from './uses/transit.ts'
import { type Place, type Use, unchecked, used } from './uses/use.ts'

/** Without `use`, the items are only read. */
type Kind = Collection & { readonly use?: Use }

const generateCode: Use = async ({ api, url }, name) => {
  await ask(api, `${url}code/${name}`)
  return used('generated a code')
}

/** Keyed by mount type. */
const KINDS: Readonly<Record<string, readonly Kind[]>> = {
  transit: [{ folder: 'keys', noun: 'key', use: useTransitKey }],
  totp: [{ folder: 'keys', noun: 'key', use: generateCode }],
  pki: [
    { folder: 'roles', noun: 'role', use: usePkiRole },
    { folder: 'issuers', noun: 'issuer', use: usePkiIssuer },
  ],
}

type Options = Omit<Place, 'url'> & {
  /** Keeps the outcome of each item that was only read, for an upgrade test. */
  readonly isCompared?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * Uses or reads each key, role, issuer and user of a secrets engine or an auth method. Only an error
 * of the server (5xx) or a wrong result is a failure.
 * @returns `missing` when the server has no plugin for it
 * @throws {RequestFailed} when the server does not respond
 */
export async function probe(mount: Mount, options: Options): Promise<MountProbe | 'missing'> {
  const kinds = KINDS[mount.type] ?? (mount.collection && [mount.collection])
  try {
    if (kinds) return await tryItems(mount, kinds, options)
    await ask(options.api, `${mount.url}?help=1`)
    return options.storage ? used('loaded') : unchecked('there is no check for this type')
  } catch (error) {
    const isMissing = error instanceof VaultError && error.errors.join().includes('backend is nil')
    return isMissing ? 'missing' : classifyError(error)
  }
}

async function tryItems(mount: Mount, kinds: readonly Kind[], options: Options) {
  const place = { ...options, url: mount.url }
  const items: Item[] = []
  const done: string[] = []
  let listed = 0
  for (const kind of kinds) {
    const { folder, noun, use } = kind
    const names = await listNames(place, kind)
    const tried = await inParallel(names, options.signal, async (name): Promise<Item> => {
      const attempt = use
        ? use(place, name)
        : ask(place.api, `${place.url}${folder}/${name}`).then(() => used(ONLY_READ))
      const label = `${noun} ${markForeign(decodeURIComponent(name))}`
      const id = identifyItem(mount, kind, name)
      return { ...(await attempt.catch(classifyError)), id, name: label, noun }
    })
    const working = tried.filter(({ outcome }) => outcome === 'used').length
    done.push(`${use ? 'used' : 'read'} ${working} of ${count(names.length, noun)}`)
    listed += names.length
    for (const item of tried) {
      if (use || options.isCompared || item.outcome !== 'used') items.push(item)
    }
  }
  const failure = items.find(({ outcome }) => outcome === 'failed')
  const isUntried = listed > 0 && items.filter(isUnchecked).length === listed
  const outcome = failure ? 'failed' : isUntried ? 'unchecked' : 'used'
  return { outcome, text: done.join(', '), items, listed } as const
}

const isUnchecked = ({ outcome }: Item): boolean => outcome === 'unchecked'

/** Lists the URL-encoded names of a kind, also in subfolders. */
async function listNames({ api, url }: Place, { folder: root, use }: Kind) {
  const names: string[] = []
  const folders = ['']
  for (const folder of folders) {
    for (const name of await list(api, `${url}${root}/${folder}`.slice(0, -1))) {
      if (!name.endsWith('/')) names.push(`${folder}${name}`)
      // The only folder of a transit engine is `import/`, with the key that wraps imported keys.
      else if (use === undefined) folders.push(`${folder}${name}`)
    }
  }
  return names.sort()
}

const NAME_KEY = randomBytes(32)

/**
 * Returns an ID that does not show the name. An item that is used has the same ID in each test. The
 * others, such as users, are compared only within this process.
 */
function identifyItem({ id, settings }: Mount, { noun, use }: Kind, name: string): string {
  const ofIssuer = noun === 'issuer' && identifyKey(id, `config/issuer/${name}`)
  // The accessor is in no record.
  const key = use ? `${settings.accessor}${id}` : NAME_KEY
  return ofIssuer || createHmac('sha256', key).update(name).digest('hex').slice(0, 12)
}
