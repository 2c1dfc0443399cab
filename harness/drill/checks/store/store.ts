/** The decrypted storage of a server, with its mounts. */

import { gunzipSync } from 'node:zlib'
import { createEntryNamer, type NamedEntry } from '../../../cluster/vault/storage-keys.ts'
import { parseJson } from '../../../verdict/record/files.ts'
import { isRecord } from './item.ts'

/** An entry of the table of secrets engines, auth methods or audit devices. */
export type TableEntry = {
  readonly table: 'mounts' | 'auth' | 'audit'
  readonly namespace: string
  readonly path: string
  readonly type: string
  readonly uuid: string
  readonly accessor: string
  readonly description?: string
  readonly local?: boolean
  readonly seal_wrap?: boolean
  readonly options?: Readonly<Record<string, string>> | null
  readonly config?: object
}

/** A storage entry with the words of an operator. */
export type Entry = NamedEntry & { readonly storageKey: string }

type Fields = Record<string, unknown>

const TABLES = /^(?:namespaces\/([^/]+)\/)?core\/(?:local-)?(mounts|auth|audit)(?:\/|$)/
const NAMESPACES = /(?:^|\/)core\/namespaces\/([^/]+)$/

export class Store {
  /** Returns the plain text of an entry. It is the stored value if the keyring did not encrypt it. */
  readonly read: (storageKey: string) => Buffer | undefined
  readonly tables: readonly TableEntry[]
  readonly entries: readonly Entry[]

  constructor(keys: readonly string[], read: Store['read']) {
    this.read = read
    const namespaces = new Map(
      keys.flatMap((key) => {
        const [, id] = NAMESPACES.exec(key) ?? []
        return id ? [[id, this.readJson<{ path: string }>(key)?.path ?? ''] as const] : []
      }),
    )
    this.tables = keys.flatMap((key) => {
      const [, id = '', table] = TABLES.exec(key) ?? []
      // OpenBao stores each mount by itself, and Vault one list.
      const stored = table && this.readJson<{ entries?: TableEntry[] | null }>(key)
      if (!stored) return []
      const all = 'entries' in stored ? (stored.entries ?? []) : [stored as TableEntry]
      const namespace = namespaces.get(id) ?? ''
      return all.map((each) => ({ ...each, table: table as TableEntry['table'], namespace }))
    })
    const mounts = this.tables
      .filter(({ table }) => table !== 'audit')
      .map(({ table, uuid, namespace, path, type }) => {
        return { id: uuid, namespace, type, path: table === 'auth' ? `auth/${path}` : path }
      })
    const name = createEntryNamer(mounts, namespaces)
    this.entries = keys.map((storageKey) => ({ ...name(storageKey), storageKey }))
  }

  /** Returns `undefined` unless the entry is a JSON object. */
  readJson<Shape = Fields>(storageKey: string): Shape | undefined {
    const text = this.read(storageKey)
    // A compressed value begins with a letter for its algorithm.
    const isCompressed = text?.subarray(0, 3).equals(GZIP)
    const value = parseJson(String(isCompressed ? gunzipSync(text?.subarray(1) ?? '') : text))
    return isRecord(value) ? (value as Shape) : undefined
  }
}

const GZIP = Buffer.from([0x47, 0x1f, 0x8b])

/** Returns the path of an entry's mount, with its namespace. */
export const locateMount = ({ namespace, mount }: NamedEntry): string =>
  `${namespace}${mount?.path ?? ''}`

/** Returns the prefix that the storage keys of an entry's mount share. */
export const getPrefix = ({ storageKey, key }: Entry): string =>
  storageKey.slice(0, storageKey.length - key.length)
