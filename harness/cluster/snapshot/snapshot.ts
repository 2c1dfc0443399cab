import { createHash } from 'node:crypto'
import { z } from 'zod'
import { getErrorMessage } from '../../lib/error-message.ts'
import { type ByteRange, decodeFields, decodeSpan, decodeVarint } from '../../lib/protobuf.ts'
import type { Amounts } from '../../spec/amounts.ts'
import type { Product } from '../../spec/product.ts'
import type { ClusterFacts } from '../../verdict/record/cluster-facts.ts'
import { compareVersions } from '../vault/products.ts'
import { Budget } from './budget.ts'
import { PACK_AGAIN } from './file-kinds.ts'
import {
  classifyKey,
  classifyOtherKey,
  type Inventory,
  type InventoryMount,
  type ItemKind,
  identifyKey,
  isWrittenByServer,
  type OtherKind,
} from './inventory.ts'
import {
  type Content,
  isIoError,
  ProgramMissing,
  peek,
  pipeThroughProgram,
  readTar,
} from './unpack.ts'

/**
 * The unencrypted facts in a Raft snapshot, which can be read without a server. Their format is
 * validated, but anyone who can write the file can forge them.
 */
export type Snapshot = {
  /** Why the file is not a valid snapshot. Unset if it is valid. */
  readonly problem?: string | undefined
  /** The file was written by Consul or Nomad, which use the same format. */
  readonly isOfConsul?: true
  readonly isTruncated?: true
  /** A defect that does not prevent a restore. */
  readonly warning?: string | undefined
  /** When the snapshot was saved, in ISO 8601. */
  readonly savedAt?: string | undefined
  readonly product?: Product | undefined
  /** The newest server version that has led this cluster. */
  readonly version?: string | undefined
  readonly seal?: StoredSeal | undefined
  /** The Raft index of the last entry. */
  readonly index?: number | undefined
  readonly peers: readonly { readonly id: string; readonly voter: boolean }[]
  readonly mounts: readonly StoredMount[]
  /** The ACL policies of the root namespace. */
  readonly policies: readonly string[]
  readonly inventory: Inventory
  /** The external plugins in the plugin catalog. A snapshot does not include their binaries. */
  readonly plugins: readonly string[]
  /** The UUIDs of the OpenBao namespaces that have their own seal. */
  readonly sealedNamespaces: readonly string[]
  readonly size: StateSize
  /**
   * The amounts of synthetic data that would resemble this snapshot. Two entries of any mount count
   * as one secret. Entities are estimated from the size of their storage buckets.
   */
  readonly amounts: Amounts
}

/** The size of the unpacked storage. */
export type StateSize = { readonly bytes: number; readonly entries: number }

export type StoredSeal = {
  /** `shamir`, `awskms`, `transit`, … */
  readonly type: string
  /** The number of unseal keys with a Shamir seal, or of recovery keys with auto-unseal. */
  readonly shares: number
  readonly threshold: number
  /** The KMS keys that a restore needs. */
  readonly keyIds: readonly string[]
  /** With AWS KMS, the values that a server may ask it to decrypt. `keyIds` only labels them. */
  readonly ciphertexts?: readonly Buffer[]
}

/** `entries` counts all storage entries in the mount's `folder`. The mount's path is encrypted. */
type StoredMount = Pick<InventoryMount, 'id' | 'items'> & { folder: string; entries: number }

/** Returns what a valid snapshot states about its cluster. */
export const toClusterFacts = ({
  product,
  version,
  peers,
  seal,
  amounts,
}: Snapshot): ClusterFacts => ({
  product,
  version,
  voters: peers.filter(({ voter }) => voter).length,
  seal: seal?.type,
  ...(seal?.type === 'shamir' && { keyShares: { shares: seal.shares, threshold: seal.threshold } }),
  amounts,
})

/** Returns the result for a file that is not a snapshot. `problem` says what the file is. */
export const describeNonSnapshot = (problem: string): Snapshot => ({
  problem,
  peers: [],
  mounts: [],
  policies: [],
  inventory: { mounts: [], policies: 0 },
  plugins: [],
  sealedNamespaces: [],
  size: { bytes: 0, entries: 0 },
  amounts: { bytes: 0, secrets: 0, leases: 0, entities: 0 },
})

const FILES = ['meta.json', 'state.bin', 'SHA256SUMS', 'SHA256SUMS.sealed']
/** The members of the archive that were read completely, by name. */
type Files = Map<string, { readonly sha256: string; readonly text: string; readonly at: Date }>

const Meta = z.object({
  Index: z.number().optional(),
  Configuration: z
    .object({ Servers: z.array(z.object({ ID: z.string(), Suffrage: z.number() })).nullish() })
    .optional(),
})

/** The size limit for metadata that is held in memory. Real metadata has a few kB. */
const MAX_PART_BYTES = 2 ** 20

/** The file has content that no server writes. The message never quotes that content. */
class Malformed extends Error {
  override readonly name = 'Malformed'
}

/** Gets the next storage keys of a snapshot. The reading waits for it. */
type VisitKeys = (keys: readonly string[]) => Promise<void>

/** The visitor has failed, which says nothing about the file. */
class VisitFailed extends Error {
  override readonly name = 'VisitFailed'
}

/**
 * Reads a snapshot in one pass and in bounded memory.
 * @throws on a network or disk error, and any error of `visit`
 */
export async function readSnapshot(content: Content, visit?: VisitKeys): Promise<Snapshot> {
  const [head, all] = await peek(content)
  const files: Files = new Map()
  const state = new StateParser()
  let warning: string | undefined
  let problem: string | undefined
  let isTruncated = false
  try {
    problem = await readArchive(all, files, state, visit)
  } catch (error) {
    if (error instanceof VisitFailed) throw error.cause
    if (isIoError(error)) throw error
    if (error instanceof ProgramMissing) {
      throw Object.assign(new Error('gzip is missing: install it'), { code: 'ENOENT' })
    }
    const hasMore = getErrorMessage(error).includes('trailing garbage')
    if (hasMore) warning = 'log output of the job at its end: remove "2>&1" from the job'
    else problem = describeDamage(error as Error, head)
    isTruncated = ENDS_EARLY.test(getErrorMessage(error))
  }
  if (problem === OF_CONSUL) return { ...describeNonSnapshot(problem), isOfConsul: true }
  problem ??= findDamage(files)
  const ofFile = {
    ...(isTruncated && { isTruncated }),
    warning,
    savedAt: files.get('meta.json')?.at.toISOString(),
  }
  try {
    const meta = parse('meta.json', files.get('meta.json')?.text, Meta)
    const servers = meta?.Configuration?.Servers ?? []
    const peers = servers.map(({ ID, Suffrage }) => ({ id: ID, voter: Suffrage === 0 }))
    return {
      problem: problem ?? state.findProblem(),
      ...ofFile,
      index: meta?.Index,
      peers,
      ...state.facts(),
    }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    return { ...describeNonSnapshot(problem ?? describeForgery(error.message)), ...ofFile }
  }
}

const describeForgery = (reason: string): string =>
  `a damaged or forged snapshot: ${reason}. Check who can write to its location`

const OF_CONSUL = 'a snapshot of Consul or Nomad, not of Vault'

/**
 * Reads the archive into `files` and `state`. Returns the problem, if it finds one.
 * @throws an error of gzip or tar
 */
async function readArchive(
  content: Content,
  files: Files,
  state: StateParser,
  visit: VisitKeys | undefined,
): Promise<string | undefined> {
  let failure: unknown
  const budget = new Budget(MAX_PART_BYTES)
  const unpacked = async function* () {
    try {
      yield* pipeThroughProgram('gzip -dc', budget.countPacked(content))
    } catch (error) {
      failure = error // thrown later, so that the members before the damage are still read
    }
  }
  for await (const entry of readTar(budget.countUnpacked(unpacked()))) {
    const { name, mtime: at = new Date(), type } = entry.header
    if (type === 'directory') continue
    if (!FILES.includes(name)) return describeForeignFile(name.slice(0, 200), files.size > 0)
    if (files.has(name)) {
      return 'several snapshots in one file, and a server would restore only the oldest: make the job write with ">", not ">>"'
    }
    if (Number.isNaN(at.getTime())) return describeForgery(`${name} has an invalid date`)
    const hash = createHash('sha256')
    let text = ''
    for await (const chunk of entry as Content) {
      hash.update(chunk)
      if (name === 'state.bin') {
        const keys = state.push(chunk)
        await visit?.(keys).catch((cause) => Promise.reject(new VisitFailed('', { cause })))
      } else text += chunk.toString('latin1')
      if (text.length > MAX_PART_BYTES) return describeForgery(`${name} is too large`)
    }
    if (name === 'meta.json' && !text.includes('"ID":"bolt-snapshot"')) return OF_CONSUL
    files.set(name, { sha256: hash.digest('hex'), text, at })
  }
  if (failure !== undefined) throw failure
  return undefined
}

/** Returns the first reason why a server would reject the snapshot, if any. */
function findDamage(files: Files): string | undefined {
  const missing = FILES.find((name) => !files.has(name))
  if (missing === 'SHA256SUMS.sealed') {
    return 'an unfinished snapshot: the seal was unavailable when it was saved. Save it again'
  }
  if (missing !== undefined) return `a snapshot without ${missing}. Save it again`
  const sums = files.get('SHA256SUMS')?.text
  const changed = FILES.slice(0, 2).find(
    (name) => !sums?.includes(`${files.get(name)?.sha256}  ${name}`),
  )
  return changed && `a damaged snapshot: ${changed} does not match its checksum`
}

/** Matches the errors of gzip and tar for a truncated file. */
const ENDS_EARLY = /unexpected end/i

function describeDamage({ message }: Error, head: Buffer): string {
  if (ENDS_EARLY.test(message)) {
    return 'a snapshot that is truncated. Was the disk full, did the job time out, or could the leader not use its seal?'
  }
  // Detect a file that was piped through a terminal, which turns each LF into CR LF.
  const lines = head.toString('latin1').split('\n').slice(0, -1)
  if (lines.length > 8 && lines.every((line) => line.endsWith('\r'))) {
    return 'a snapshot that a terminal has corrupted: run "kubectl exec" or "docker exec" without -t'
  }
  return `a damaged snapshot: it cannot be unpacked (${message})`
}

const describeForeignFile = (path: string, isInSnapshot: boolean): string =>
  isInSnapshot
    ? `a snapshot that was packed with ${path}, which servers refuse: save it again`
    : `an unpacked snapshot that was packed with its folder: ${PACK_AGAIN}`

const USER_POLICY =
  /^(namespaces\/[^/]+\/)?sys\/policy\/(?!(default(-ceiling)?|response-wrapping|control-group)$)/

/** The compressed size of an entity with one alias. fill.contract.test.ts checks this value. */
const ENTITY_BYTES = 185

/** An upper bound on the size of an entry in a valid snapshot, in bytes. */
const LONGEST_ENTRY = 64 * 1024 * 1024

/** The maximum key length of BoltDB, in which the servers store their entries. */
const LONGEST_KEY = 32_768

/** Beyond this number, keys and issuers are only counted, so that a record stays small. */
const MAX_IDENTIFIED_KEYS = 20_000
/** The memory limit for names of mounts, policies and plugins. It fits about 400,000 names. */
const MAX_NAMES_BYTES = 64 * 1024 * 1024

/**
 * For storage keys that match KEPT_VALUE, the parser keeps the value; for KEPT_KEY, only the key.
 */
const KEPT_VALUE = /^core\/(seal-config|recovery-config|hsm\/barrier-unseal-keys)$/
const KEPT_KEY = /^core\/(root-key$|master$|versions\/|plugin-catalog\/)|^sys\/policy\//
const NAMESPACE_SEAL = /^namespaces\/([0-9a-f-]{36})\/core\/seal-config$/

const INVALID_ENTRY = 'state.bin has an invalid entry'

const VERSION = /^v?\d{1,4}\.\d{1,4}\.\d{1,4}([+~-][\w.+~-]{1,60})?$/

/** Parses `state.bin`, a stream of key-value pairs in protobuf. The keys are not encrypted. */
class StateParser {
  #unread: Buffer[] = []
  /** How many more bytes must arrive before the current entry can be parsed. */
  #missingBytes = 0
  #namesBytes = 0
  /** The first parse error. It is reported late, so that a checksum error takes precedence. */
  #defect: string | undefined
  readonly #mounts = new Map<string, StoredMount>()
  readonly #keys: { readonly mount: string; readonly id: string }[] = []
  readonly #system = new Map<string, Buffer | undefined>()
  readonly #size = { bytes: 0, entries: 0 }
  readonly #counted = { userEntries: 0, leases: 0, entityBytes: 0, policies: 0 }
  readonly #others: Partial<Record<OtherKind, number>> = {}

  /** Returns the keys of the entries that this chunk completes. */
  push(chunk: Buffer): readonly string[] {
    this.#size.bytes += chunk.length
    if (this.#defect) return []
    this.#unread.push(chunk)
    this.#missingBytes -= chunk.length
    if (this.#missingBytes > 0) return []
    const keys: string[] = []
    const buffer = Buffer.concat(this.#unread)
    let at = 0
    for (let entry = decodeSpan(buffer, at); entry; entry = decodeSpan(buffer, at)) {
      keys.push(this.#add(buffer, entry))
      at = entry.end
    }
    const rest = buffer.subarray(at)
    const length = decodeVarint(rest, 0)?.number ?? (rest.length < 10 ? 0 : Infinity)
    this.#unread = rest.length > 0 ? [rest] : []
    this.#missingBytes = length - rest.length
    if (length > LONGEST_ENTRY) this.#defect = INVALID_ENTRY
    if (this.#namesBytes > MAX_NAMES_BYTES)
      this.#defect = 'state.bin has too many mounts and policies'
    return keys
  }

  /** Returns why the file could not be parsed completely, if so. Call it after the last chunk. */
  findProblem(): string | undefined {
    if (this.#defect === undefined && this.#unread.length === 0) return undefined
    return describeForgery(this.#defect ?? INVALID_ENTRY)
  }

  /**
   * Counts one entry, whose key and value each follow a one-byte tag. This runs millions of times,
   * so it avoids allocating buffers. Returns the key.
   */
  #add(buffer: Buffer, entry: ByteRange): string {
    this.#size.entries++
    const name = decodeSpan(buffer, entry.start + 1)
    if (name === undefined || name.end > Math.min(entry.end, name.start + LONGEST_KEY)) {
      this.#defect = INVALID_ENTRY
      return ''
    }
    const key = buffer.toString('utf8', name.start, name.end)
    const valueStart = Math.min(decodeSpan(buffer, name.end + 1)?.start ?? entry.end, entry.end)
    const [prefix, id] = /^(?:namespaces\/[^/]+\/)?(?:logical|auth)\/([^/]+)\/?/.exec(key) ?? []
    if (USER_POLICY.test(key)) this.#counted.policies++
    const other = classifyOtherKey(key)
    if (other) this.#others[other] = (this.#others[other] ?? 0) + 1
    if (prefix !== undefined && id !== undefined) {
      if (!this.#mounts.has(id)) this.#countName(key)
      this.#addToMount(id, prefix, key.slice(prefix.length), entry.end - valueStart)
    } else if (KEPT_VALUE.test(key)) {
      if (entry.end - valueStart > MAX_PART_BYTES) this.#defect = `${key} is too large`
      else this.#system.set(key, Buffer.from(buffer.subarray(valueStart, entry.end)))
    } else if (KEPT_KEY.test(key) || NAMESPACE_SEAL.test(key)) {
      this.#countName(key)
      this.#system.set(key, undefined)
    } else if (key.includes('sys/expire/id/')) this.#counted.leases++
    return key
  }

  /** A Map entry takes about 128 bytes in addition to its key. */
  #countName(key: string): void {
    this.#namesBytes += key.length + 128
  }

  #addToMount(id: string, folder: string, key: string, valueBytes: number): void {
    const mount = this.#mounts.get(id) ?? { id, folder, entries: 0, items: {} }
    if (mount.entries++ === 0) this.#mounts.set(id, mount)
    const add = (kind: ItemKind | undefined, amount = 1) => {
      if (kind) mount.items[kind] = (mount.items[kind] ?? 0) + amount
    }
    if (/^packer\/(group\/)?buckets\//.test(key)) {
      // Round down, because an emptied bucket stays in the storage.
      add('identities (estimated)', Math.floor(valueBytes / ENTITY_BYTES))
    }
    if (key.startsWith('packer/buckets/')) this.#counted.entityBytes += valueBytes
    if (isWrittenByServer(key)) return
    add(classifyKey(key))
    const keyId = this.#keys.length <= MAX_IDENTIFIED_KEYS && identifyKey(id, key)
    if (keyId) this.#keys.push({ mount: id, id: keyId })
    this.#counted.userEntries++
  }

  /** @throws {Malformed} */
  facts() {
    const system = this.#system
    const below = (folder: string) =>
      [...system.keys()]
        .filter((key) => key.startsWith(folder))
        .map((key) => key.slice(folder.length))
    const readConfig = (key: string) => parse(key, system.get(key), SealConfig)
    const seal = readConfig('core/seal-config')
    const keys = system.has('core/recovery-config') ? readConfig('core/recovery-config') : seal
    const sealed = system.get('core/hsm/barrier-unseal-keys')
    const keyIds = readSealKeyIds(sealed)
    if (keyIds.join().length > 8192) throw new Malformed('the ID of its seal key is too long')
    const versions = below('core/versions/')
    if (versions.length > 1000 || !versions.every((version) => VERSION.test(version))) {
      throw new Malformed('its version is not a release number')
    }
    const mounts = [...this.#mounts.values()]
    const identified = this.#keys.length > MAX_IDENTIFIED_KEYS ? [] : this.#keys
    const byMount = Map.groupBy(identified, ({ mount }) => mount)
    return {
      // The storage path of the root key tells the products apart.
      product: system.has('core/root-key')
        ? ('openbao' as const)
        : system.has('core/master')
          ? ('vault' as const)
          : undefined,
      version: versions.sort(compareVersions).at(-1),
      seal: !seal?.type
        ? undefined
        : {
            type: seal.type,
            shares: keys?.secret_shares ?? 0,
            threshold: keys?.secret_threshold ?? 0,
            keyIds,
            ...(seal.type === 'awskms' && { ciphertexts: readCiphertexts(sealed) }),
          },
      mounts,
      inventory: {
        mounts: mounts.map(({ id, items }) => {
          // Without entries of its engine, a mount with that folder is a KV store.
          const keyIds =
            items.keys || items.issuers ? byMount.get(id)?.map((key) => key.id) : undefined
          return { id, items, ...(keyIds && { keyIds }) }
        }),
        policies: this.#counted.policies,
        ...(Object.keys(this.#others).length > 0 && { others: this.#others }),
      },
      policies: below('sys/policy/'),
      plugins: below('core/plugin-catalog/').map((key) => key.split('/')[1] ?? key),
      sealedNamespaces: [...system.keys()].flatMap((key) => NAMESPACE_SEAL.exec(key)?.[1] ?? []),
      size: this.#size,
      amounts: {
        bytes: this.#size.bytes,
        secrets: Math.ceil(this.#counted.userEntries / 2),
        leases: this.#counted.leases,
        entities: Math.round(this.#counted.entityBytes / ENTITY_BYTES),
      },
    }
  }
}

/** Shamir's scheme allows 255 shares. */
const KeyCount = z.int().min(0).max(255)
const SealConfig = z
  .object({
    type: z.string().regex(/^[\w-]{0,40}$/),
    secret_shares: KeyCount,
    secret_threshold: KeyCount,
  })
  .partial()

/**
 * Parses and validates JSON. Returns `undefined` if the input is missing or encrypted.
 * @throws {Malformed} if the JSON does not match the schema
 */
function parse<T>(name: string, json: Buffer | string | undefined, schema: z.ZodType<T>) {
  try {
    return schema.parse(JSON.parse(String(json)))
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw new Malformed(`${name} has invalid fields`)
  }
}

/** Describes the keys that unseal a snapshot, such as `3 of 5 unseal keys`. */
export function describeKeys({ type, threshold, shares, keyIds }: StoredSeal): string {
  const ids = keyIds.join(', ')
  if (type === 'shamir') return `${threshold} of ${shares} unseal keys`
  if (type === 'awskms') return `the KMS key ${ids}`
  if (type === 'transit') {
    return `version ${ids.replaceAll(/[^\s,]*v(?=\d+(,|$))/g, '')} of a transit key, whose name and server are in the old configuration`
  }
  return `the ${type} key ${ids}`
}

/** Returns the ciphertexts of a sealed value. With multi-seal, Vault stores one for each seal. */
export function splitSealedValues(sealed: Buffer): readonly Buffer[] {
  const prefix = 'multiwrapvalue:1'
  return sealed.toString('latin1').startsWith(prefix)
    ? decodeFields(sealed.subarray(prefix.length + 4), 2)
    : [sealed]
}

/** Returns the IDs of the KMS keys that encrypted a value. */
const readSealKeyIds = (sealed: Buffer = Buffer.alloc(0)): readonly string[] =>
  splitSealedValues(sealed)
    .flatMap((value) => decodeFields(value, 5))
    .flatMap((keyInfo) => decodeFields(keyInfo, 3))
    .map(String)

/** Returns the ciphertext and the wrapped key of each part of a sealed value. */
function readCiphertexts(sealed: Buffer = Buffer.alloc(0)): readonly Buffer[] {
  const all = splitSealedValues(sealed).flatMap((value) => [
    ...decodeFields(value, 1),
    ...decodeFields(value, 5).flatMap((keyInfo) => decodeFields(keyInfo, 5)),
  ])
  if (all.length > 16) throw new Malformed('its root key is sealed too many times')
  return all
}
