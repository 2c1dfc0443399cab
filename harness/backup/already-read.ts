/** Finds the storage entries that the KV engines have just decrypted, so that none is read twice. */

import { hash } from 'node:crypto'
import { encodePath, type VaultApi } from '../cluster/vault/api.ts'
import type { VaultMount } from './record/contents.ts'
import { ask, ignoreRefusal } from './requests.ts'

/** A KV mount after its secrets were read. */
export type ReadStore = Pick<VaultMount, 'secrets' | 'probe'> & {
  readonly hasVersions: boolean
  /** `PATH|VERSION` of each value that KV version 2 has returned. */
  readonly versions: readonly string[]
}

/** @param key the rest of a storage key, after the `folder` of its mount */
export type WasRead = (folder: string, key: string) => Promise<boolean>

const OF_VERSION_2 = /^([0-9a-f-]{36}\/)(metadata|versions)\/(.*)/s

/** @param stores by their storage folder */
export function findAlreadyRead(api: VaultApi, stores: ReadonlyMap<string, ReadStore>): WasRead {
  const hashes = new Map<string, Promise<ReadonlySet<string>>>()
  return async (folder, key) => {
    const store = stores.get(folder)
    if (store === undefined) return false
    if (!store.hasVersions) return isFullyRead(store)
    const [, prefix, kind, name = ''] = OF_VERSION_2.exec(key) ?? []
    if (kind !== 'versions') return kind === 'metadata' && isFullyRead(store)
    const base = `${folder}${prefix}`
    const known = hashes.get(base) ?? hashVersions(api, base, store)
    hashes.set(base, known)
    return (await known).has(name.replace('/', ''))
  }
}

/** Whether the API has found each secret of a mount. */
const isFullyRead = ({ secrets, probe }: ReadStore): boolean =>
  probe === undefined &&
  secrets !== undefined &&
  secrets.returned + secrets.deleted + secrets.destroyed === secrets.stored

/** A version is stored under a salted hash. If a release changes that, no entry matches. */
async function hashVersions(api: VaultApi, base: string, { versions }: ReadStore) {
  const path = `sys/raw/${encodePath(base)}salt`
  const salt = await ask<{ value: string }>(api, path).catch(ignoreRefusal)
  return new Set(salt ? versions.map((each) => hash('sha256', `${salt.value}${each}`)) : [])
}
