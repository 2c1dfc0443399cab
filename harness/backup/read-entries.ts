import { X509Certificate } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readSnapshot } from '../cluster/snapshot/snapshot.ts'
import { encodePath, ignoreStatus, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { toDay } from '../lib/time.ts'
import type { WasRead } from './already-read.ts'
import type { Entries, VaultMount } from './record/contents.ts'
import { ask, formatVaultErrors, inParallel, UNDECRYPTABLE } from './requests.ts'

/** The entries that `sys/raw` cannot or need not return. */
const LEFT_OUT = new RegExp(
  `^(namespaces/[^/]+/)?core/(${[
    // The server needs these to become the leader. Reading them would take its root key out of it.
    'keyring|master|root-key|shamir-kek|cluster/local/info',
    // The barrier does not encrypt these.
    'seal-config|seal-gen-info|seal-initialization-flag|recovery-config|recovery-key|hsm/.*',
    'unseal-keys-backup|recovery-keys-backup|lock|initialize-lock|migration|cluster/local/name',
  ].join('|')})$`,
)

/** Raft keeps the parts of a large write here until the last one arrives, and does not encrypt them. */
const UNFINISHED_WRITE = /^raftchunking\//

/** A damaged disk can break any number of entries, and a record must stay small. */
const MAX_NAMED = 100

type Options = {
  /** The snapshot file, which has the keys of all entries in plain text. */
  readonly path: string
  /** When the snapshot was saved, in milliseconds since 1970. */
  readonly savedAt: number
  readonly wasRead: WasRead
  /** The storage folders of the PKI mounts. */
  readonly authorities: ReadonlySet<string>
  readonly isSealed: (key: string) => boolean
  /** Returns an operator's words for an entry, with its name marked as foreign text. */
  readonly describe: (key: string) => string
  readonly signal?: AbortSignal | undefined
  readonly progress?: ((entries: number) => void) | undefined
}

/** Whether a token may use `sys/raw`, as a root token may. */
export const mayReadStorage = (api: VaultApi): Promise<boolean> =>
  ask(api, 'sys/raw/core/versions?list=true').then(
    () => true,
    (error) => {
      if (!(error instanceof VaultError)) throw error
      return false
    },
  )

/**
 * Lets the server decrypt each entry of the snapshot. Only the expiry dates of certificates are kept.
 * @returns the counts, and the expiry dates by the storage folder of their PKI
 * @throws {RequestFailed} when the server does not respond
 */
export async function readEntries(api: VaultApi, options: Options) {
  const { path, savedAt, wasRead, authorities, isSealed, describe, signal, progress } = options
  const entries = { stored: 0, read: 0, leftOut: 0, removed: 0, sealed: 0, refused: 0, damaged: 0 }
  const named: Entries['named'][number][] = []
  const expiries = new Map([...authorities].map((folder) => [folder, new Expiries(savedAt)]))

  async function readEntry(key: string): Promise<keyof typeof entries> {
    if (isSealed(key)) return 'sealed'
    if (LEFT_OUT.test(key) || UNFINISHED_WRITE.test(key)) return 'leftOut'
    const [, folder = '', rest = ''] = IN_MOUNT.exec(key) ?? []
    if (await wasRead(folder, rest)) return 'read'
    // The server would redirect or refuse such a path.
    if (/\/\/|\/\.\.?(\/|$)/.test(key)) return 'refused'
    try {
      const url = `sys/raw/${encodePath(key)}?compressed=false&encoding=base64`
      const found = await ask<{ value: string | null }>(api, url).catch(ignoreStatus(404))
      // The restored server deletes what has expired, such as tokens and leases.
      if (found === undefined) return 'removed'
      expiries.get(folder)?.add(rest, found.value ?? '')
      return 'read'
    } catch (error) {
      if (!(error instanceof VaultError)) throw error
      if (error.status === 403 || error.status < 400) return 'refused'
      if (named.length < MAX_NAMED) named.push({ name: describe(key), why: explain(error) })
      return 'damaged'
    }
  }

  await readSnapshot(createReadStream(path), async (keys) => {
    for (const outcome of await inParallel(keys, signal, readEntry)) entries[outcome]++
    entries.stored += keys.length
    progress?.(entries.stored)
  })
  return {
    entries: { ...entries, named: named.sort((a, b) => a.name.localeCompare(b.name)) },
    expiries: new Map([...expiries].map(([folder, each]) => [folder, each.list()])),
  }
}

const IN_MOUNT = /^((?:namespaces\/[^/]+\/)?logical\/[^/]+\/)(.*)/s

const explain = (error: VaultError): string =>
  UNDECRYPTABLE.test(error.errors.join())
    ? 'cannot be decrypted'
    : `cannot be read (${formatVaultErrors(error)})`

/** Counts the unexpired certificates and revocations of one PKI by the day on which they expire. */
class Expiries {
  readonly #counts = new Map<string, NonNullable<VaultMount['expiries']>[number]>()
  readonly #today: number

  constructor(savedAt: number) {
    this.#today = toDay(savedAt)
  }

  /** @param value in Base64 */
  add(key: string, value: string): void {
    const isRevoked = key.startsWith('revoked/')
    if (!isRevoked && !key.startsWith('certs/')) return
    const day = findExpiryDay(Buffer.from(value, 'base64'), isRevoked)
    if (day === undefined || day <= this.#today) return
    const kind = isRevoked ? 'revocations' : 'certificates'
    const { count = 0 } = this.#counts.get(`${kind} ${day}`) ?? {}
    this.#counts.set(`${kind} ${day}`, { kind, day, count: count + 1 })
  }

  list(): NonNullable<VaultMount['expiries']> {
    return [...this.#counts.values()]
  }
}

function findExpiryDay(value: Buffer, isRevoked: boolean): number | undefined {
  try {
    const der = isRevoked
      ? Buffer.from(JSON.parse(String(value)).certificate_bytes, 'base64')
      : value
    return toDay(Number(new X509Certificate(der).validToDate))
  } catch {
    return undefined // it is then missing from the count
  }
}
