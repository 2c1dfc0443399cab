/** Reads the secrets of KV mounts. The formats are those of `types.proto` in the KV engine. */

import { hash } from 'node:crypto'
import { decodeFields, decodeInteger } from '../../../lib/protobuf.ts'
import { parseJson } from '../../../verdict/record/files.ts'
import { isMarker } from '../../record/marker.ts'
import { DRILL_FOLDERS } from '../../secrets/stored-secrets.ts'
import { conceal, concealFields, createItem, type Items } from './item.ts'
import { type Entry, locateMount, type Store } from './store.ts'

const METADATA = {
  path: 1,
  versions: 2,
  current: 3,
  oldest: 4,
  most: 7,
  cas: 8,
  lifetime: 9,
  custom: 10,
}
const VERSION = { deletedAt: 2, isDestroyed: 3 }

/** The secrets to which the built-in runbook, its canary job and some witnesses write. */
const CANARIES = /^secret\/(runbook-canary$|drill\/)/

/** Returns the folder of the drill that has this secret, such as `secret/journal/`. */
export function findDrillFolder(name: string): string | undefined {
  const folders = [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1))
  return folders.find((folder) => DRILL_FOLDERS.test(folder))
}

const isOfDrill = (name: string): boolean =>
  CANARIES.test(name) || isMarker(name) || findDrillFolder(name) !== undefined

/** Returns the full path of the secret that an entry with metadata describes. */
export const nameSecret = (store: Store, entry: Entry): string =>
  `${locateMount(entry)}${decodeFields(store.read(entry.storageKey), METADATA.path)[0]}`

/** Lists the versions that can be read, with their storage keys. Omits the drill's own secrets. */
export function listVersions(store: Store, entry: Entry) {
  const metadata = store.read(entry.storageKey)
  if (isOfDrill(nameSecret(store, entry))) return []
  const base = entry.storageKey.slice(0, entry.storageKey.indexOf('/metadata/'))
  const salted = `${store.read(`${base}/salt`)}${decodeFields(metadata, METADATA.path)[0]}`
  return decodeFields(metadata, METADATA.versions).flatMap((pair) => {
    const [number, [state]] = [decodeInteger(pair, 1), decodeFields(pair, 2)]
    const [deleted] = decodeFields(state, VERSION.deletedAt)
    // With `delete_version_after`, the time of the deletion is in the future.
    const expiresAt = deleted && 1000 * decodeInteger(deleted, 1)
    if (decodeInteger(state, VERSION.isDestroyed) || (expiresAt ?? Infinity) <= Date.now())
      return []
    const id = hash('sha256', `${salted}|${number}`)
    return { number, expiresAt, storageKey: `${base}/versions/${id.slice(0, 3)}/${id.slice(3)}` }
  })
}

/** Returns a secret with its current value, unless that is deleted, and an item for each version. */
export function readVersionedSecret(store: Store, entry: Entry): Items {
  const [name, metadata] = [nameSecret(store, entry), store.read(entry.storageKey)]
  const items: Items = {}
  for (const { number, expiresAt, storageKey } of listVersions(store, entry)) {
    const value = conceal(parseJson(String(decodeFields(store.read(storageKey), 1)[0])) ?? null)
    const about = {
      noun: 'version',
      label: `version ${number}`,
      version: number,
      isFree: true,
      expiresAt,
    }
    items[`${name}?version=${number}`] = createItem({ ...about, owner: name }, { value })
    if (number !== decodeInteger(metadata, METADATA.current)) continue
    const settings = concealFields({
      max_versions: decodeInteger(metadata, METADATA.most),
      cas_required: decodeInteger(metadata, METADATA.cas),
      delete_version_after: decodeInteger(decodeFields(metadata, METADATA.lifetime)[0], 1),
      custom_metadata: decodeFields(metadata, METADATA.custom).map(String).sort(),
    })
    const oldestVersion = decodeInteger(metadata, METADATA.oldest)
    items[name] = createItem({ isFree: true, expiresAt, oldestVersion }, { value, ...settings })
  }
  return items
}

export const readPlainSecret = (store: Store, { path, storageKey }: Entry): Items => ({
  [path]: createItem({ isFree: true }, { value: conceal(store.readJson(storageKey) ?? null) }),
})
