import { spawn } from 'node:child_process'
import { hash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Duplex, pipeline, Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { constants, createGzip, createZstdDecompress, gunzipSync } from 'node:zlib'
import tar from 'tar-stream'
import { openPromise as openZip } from 'yauzl'
import { getErrorMessage } from '../../lib/error-message.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { ensureHostProgram } from '../../lib/packages/host-programs.ts'
import { quoteIfNeeded } from '../../lib/quoted.ts'
import { maskSecrets, Secret } from '../../lib/secret.ts'
import { Budget, LimitExceeded } from './budget.ts'
import {
  DATA_FOLDER,
  detectFileKind,
  type FileKeys,
  type FileKind,
  isDataFolderFile,
} from './file-kinds.ts'

export type Content = AsyncIterable<Buffer>

/** A file that may be a backup. */
export type BackupSource = {
  readonly name: string
  /** When the file was written, as Unix time in milliseconds. */
  readonly at: number
  /** When a local file was created, if its file system knows. `rsync -a` keeps only `at`. */
  readonly createdAt?: number | undefined
  /** The size of the file; `undefined` for a pipe. */
  readonly bytes: number | undefined
  /** The ETag or MD5 from the listing of a store. Equal digests mean equal content. */
  readonly digest?: string | undefined
  /** The storage class, if the listing shows that the file must be retrieved before it is read. */
  readonly archivedIn?: string | undefined
  /** Opens the file. `firstBytes` limits the download, but has no effect on a pipe. */
  readonly open: (range?: { readonly firstBytes?: number }) => Promise<Readable>
  readonly keys?: FileKeys | undefined
  /** Set if the file is on this host, and so can be used without copying. */
  readonly path?: string
  /** When the snapshot was saved, as Unix time in ms. Set only for a plain snapshot file. */
  readonly savedAt?: number | undefined
}

/** A file or archive member. A snapshot has `content`; anything else is described by `is`. */
export type UnpackedItem = {
  /** A member of an archive is named like `backup.zip: vault.db`. */
  readonly name: string
} & (
  | { readonly content: Content; readonly isPacked: boolean; readonly is?: never }
  | (Pick<FileKind, 'is' | 'isLocked'> & { readonly content?: never })
)

/**
 * Finds the snapshots in a file, through any layers of compression, encryption and archives. Uses
 * the programs on this host, such as `gpg` and `xz`. The caller must consume the content of an item
 * before requesting the next item.
 * @param folder holds temporary copies of zip archives
 */
export async function* unpack(
  name: string,
  content: Content,
  folder: string,
  keys: FileKeys = {},
): AsyncGenerator<UnpackedItem> {
  const budget = new Budget(FREE_BYTES)
  try {
    yield* unpackLayer(name, budget.countPacked(content), { folder, keys, budget, depth: 0 })
  } catch (error) {
    if (!(error instanceof LimitExceeded)) throw error
    const is = `unsafe to unpack: ${error.message}. If you trust it, extract the snapshot yourself`
    yield { name, is, isLocked: true }
  }
}

/** Opens and unpacks a backup file, and closes the download when the iteration ends. */
export async function* unpackSource(
  source: Pick<BackupSource, 'name' | 'open' | 'keys'>,
  folder: string,
): AsyncGenerator<UnpackedItem> {
  const content = await source.open()
  try {
    yield* unpack(source.name, content, folder, source.keys)
  } finally {
    content.destroy()
  }
}

/** How much any file may unpack to, whatever its size. Logs and sparse files compress very well. */
const FREE_BYTES = 64 * 2 ** 20
/** The bytes charged to the unpacking budget for each program start, to limit their number. */
const PROGRAM_BYTES = 2 ** 18
/** Limits the recursion, because an archive can contain itself. */
const MAX_LAYERS = 8
const MAX_MEMBERS = 20_000
const MAX_NAME_LENGTH = 4096

type Layer = {
  readonly folder: string
  readonly keys: FileKeys
  /** One budget is shared by all layers of a file. */
  readonly budget: Budget
  readonly depth: number
}

async function* unpackLayer(
  name: string,
  content: Content,
  layer: Layer,
): AsyncGenerator<UnpackedItem> {
  const { folder, keys, budget, depth } = layer
  if (depth > MAX_LAYERS) throw new LimitExceeded(`the file has more than ${MAX_LAYERS} layers`)
  if (name.length > MAX_NAME_LENGTH) throw new LimitExceeded('the name of a member is too long')
  const [head, all] = await peek(content)
  const unpacked = gunzipHead(head)
  const inner = { ...layer, depth: depth + 1 }
  const inside = (next: Content, member = '') =>
    unpackLayer(`${name}${member && `: ${member}`}`, budget.countUnpacked(next), inner)
  if (unpacked === 'damaged' || (unpacked && isSnapshot(unpacked))) {
    budget.spend(PROGRAM_BYTES)
    yield { name, content: all, isPacked: depth > 0 }
  } else if (isSnapshot(head)) {
    budget.spend(PROGRAM_BYTES)
    yield { name, content: pipeInto(createGzip(), all), isPacked: true }
  } else if (isTar(head) || isZip(head)) {
    try {
      const members = isTar(head)
        ? unpackTar(all, inside)
        : unpackZip(name, await save(all, folder), inside)
      yield* collapseDataFolder(name, members)
    } catch (error) {
      if (isIoError(error) || error instanceof LimitExceeded) throw error
      yield {
        name,
        is: `an archive that is truncated or damaged: ${getErrorMessage(error)}`,
        isLocked: false,
      }
    }
  } else {
    // `detectFileKind` may quote the content of a file named like `a.snap`. Withhold the name for
    // inner layers, whose content could be a decrypted key share.
    const outerName = depth === 0 ? name : ''
    const { is, isLocked, withKey, withoutKey, ...kind } = unpacked
      ? GZIP
      : detectFileKind(head, outerName)
    const key = withKey && keys[withKey.key]
    const command = key ? withKey.command : kind.command
    const keyMissing = !key && withoutKey && `${is}; ${withoutKey}`
    if (command === undefined) return yield { name, is: keyMissing || is, isLocked }
    budget.spend(PROGRAM_BYTES)
    const output = pipeThroughProgram(command, all, key)
    try {
      yield* inside(output)
    } catch (error) {
      if (isIoError(error) || error instanceof LimitExceeded) throw error
      const why = keyMissing || `${is}, and cannot be read: ${getErrorMessage(error)}`
      yield { name, is: why, isLocked: isLocked || error instanceof ProgramMissing }
    } finally {
      await output.return(undefined) // ends the program if its output was not read to the end
    }
  }
}

const GZIP: FileKind = { is: 'compressed', command: 'gzip -dc', isLocked: false }

/** Reports an archived data folder as one item, instead of thousands of non-snapshot files. */
async function* collapseDataFolder(
  name: string,
  members: AsyncIterable<UnpackedItem>,
): AsyncGenerator<UnpackedItem> {
  const others: UnpackedItem[] = []
  for await (const member of members) {
    if (member.content) yield member
    else others.push(member)
    if (others.length > MAX_MEMBERS) {
      throw new LimitExceeded(`the archive has more than ${MAX_MEMBERS} members`)
    }
  }
  const isData = others.some((other) => isDataFolderFile(other.name.slice(`${name}: `.length)))
  yield* isData ? [{ name, is: DATA_FOLDER, isLocked: true }] : others
}

type Inside = (content: Content, member: string) => AsyncGenerator<UnpackedItem>

async function* unpackTar(content: Content, inside: Inside): AsyncGenerator<UnpackedItem> {
  for await (const entry of readTar(content)) {
    if (entry.header.type === 'file') yield* inside(entry as Content, entry.header.name)
    entry.resume()
  }
}

async function* unpackZip(
  name: string,
  path: string,
  inside: Inside,
): AsyncGenerator<UnpackedItem> {
  const zip = await openZip(path)
  for await (const entry of zip.eachEntry()) {
    const { fileName } = entry
    if (fileName.endsWith('/')) continue
    if (entry.canDecodeFileData()) {
      yield* inside(await zip.openReadStreamPromise(entry), fileName)
    } else {
      const how = entry.isEncrypted()
        ? 'encrypted with a password'
        : 'compressed with an unsupported method'
      const command = `unzip -p FILE ${quoteIfNeeded(fileName)} | vault-drill snapshot test -`
      yield { name: `${name}: ${fileName}`, is: `${how}: ${command}`, isLocked: true }
    }
  }
}

/** Passes a temporary folder to `act`, and removes it afterwards. */
export async function inNewFolder<T>(act: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'vault-drill-'))
  try {
    return await act(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/**
 * Writes `content` to a new file, and returns a path that is valid in this process. On Linux the
 * file is unlinked at once, so the kernel removes it when the process ends, even by SIGKILL.
 */
export async function save(content: Content, folder: string): Promise<string> {
  const named = join(folder, randomUUID())
  const unnamed = `/proc/self/fd/${openSync(named, 'wx', 0o600)}`
  const path = existsSync(unnamed) ? unnamed : named
  if (path === unnamed) rmSync(named)
  await writeFile(path, content)
  return path
}

/** Returns the first bytes of a stream, and a stream that still has the whole content. */
export async function peek(content: Content): Promise<[head: Buffer, all: Content]> {
  const chunks = content[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < 64 * 1024) {
    const { value, done } = await chunks.next()
    if (done) break
    head = Buffer.concat([head, value])
  }
  const all = async function* () {
    yield head
    yield* { [Symbol.asyncIterator]: () => chunks }
  }
  return [head, all()]
}

const isTar = (head: Buffer): boolean => head.toString('latin1', 257, 262) === 'ustar'
const isZip = (head: Buffer): boolean => head.toString('latin1', 0, 4) === 'PK\x03\x04'

/** How a file is packed or encrypted, and a digest of its first bytes. */
export type Packing = { readonly format: string; readonly start: string }

/** Identifies the packing of a file. The digest skips the gzip header, which has a timestamp. */
export function identifyPacking(head: Buffer): Packing {
  const inner = gunzipHead(head)
  const start = hash('sha256', Buffer.isBuffer(inner) ? inner.subarray(0, 2048) : head)
  if (inner !== undefined) return { format: inner === 'damaged' ? inner : 'gzip', start }
  if (isTar(head)) return { format: 'tar', start }
  return { format: isZip(head) ? 'zip' : detectFileKind(head).is, start }
}

/** Whether an error comes from the network or the local disk, so says nothing about the backup. */
export const isIoError = (error: unknown): boolean =>
  /^E(?!RR_)/.test(String((error as NodeJS.ErrnoException).code))

/** Whether these bytes begin a tar archive with the members of a snapshot. */
const isSnapshot = (head: Buffer): boolean =>
  isTar(head) && /\b(meta\.json|state\.bin)\0/.test(head.toString('latin1', 0, 4096))

/** How many bytes of a file {@link readSavedAt} needs. */
export const HEADER_BYTES = 4096

/** Adds `savedAt` from the first bytes of a file. Read errors surface later, when it is used. */
export async function withSavedAt(source: BackupSource): Promise<BackupSource> {
  const read = source.open({ firstBytes: HEADER_BYTES }).then(buffer)
  return { ...source, savedAt: readSavedAt(await read.catch(() => Buffer.alloc(0))) }
}

/** Returns when a snapshot was saved, as Unix time in ms, or `undefined` for any other file. */
export function readSavedAt(head: Buffer): number | undefined {
  const start = gunzipHead(head)
  if (start === undefined || start === 'damaged' || !isSnapshot(start)) return undefined
  const [, id = 'bolt-snapshot'] = /"ID":"(.*?)"/.exec(start.toString('latin1', 0, 4096)) ?? []
  if (id !== 'bolt-snapshot') return undefined // a snapshot of Consul or Nomad
  const seconds = Number.parseInt(start.toString('latin1', 136, 147), 8) // the first member's mtime
  return Number.isNaN(seconds) ? undefined : 1000 * seconds
}

/** Decompresses the start of a gzip file. Returns `undefined` for other formats. */
function gunzipHead(head: Buffer): Buffer | 'damaged' | undefined {
  if (head[0] !== 0x1f || head[1] !== 0x8b) return undefined
  try {
    // Only 8 KiB are decompressed, which limits the output to about 8 MB.
    return gunzipSync(head.subarray(0, 2 * HEADER_BYTES), { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    return 'damaged'
  }
}

/**
 * Returns the members of a tar archive. A global PAX header is ignored, as the servers do:
 * tar-stream would copy it for each member, so that a small file could take hours.
 */
export function readTar(content: Content): tar.Extract {
  const ignored = { get: () => null, set: () => {} }
  return pipeInto(Object.defineProperty(tar.extract(), '_paxGlobal', ignored), content)
}

/** Pipes `content` into `stream`, and returns that stream. */
function pipeInto<Stream extends Duplex | tar.Extract>(stream: Stream, content: Content): Stream {
  pipeline(Readable.from(content), stream as Duplex, () => {}) // `stream` has the error as well
  return stream
}

/**
 * Pipes `content` through a program, and yields its output. A failure is thrown after all output.
 * Unlike Node's zlib, `gzip -dc` returns the whole snapshot despite trailing garbage.
 * @param key is passed to the program on file descriptor 3
 */
export async function* pipeThroughProgram(
  command: string,
  content: Content,
  key?: Secret,
): AsyncGenerator<Buffer> {
  if (command === 'zstd -dc') return yield* pipeInto(createZstdDecompress(), content)
  const [program = '', ...args] = await buildArgv(command)
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'pipe', 'pipe'] })
  await once(child, 'spawn').catch(() => {
    throw new ProgramMissing(`install ${program}`)
  })
  let printed = ''
  child.stderr.setEncoding('utf8').on('data', (more) => {
    printed = `${printed}${more}`.slice(-65_536)
  })
  const ended = once(child, 'close')
  pipeline(Readable.from(key?.reveal() ?? []), child.stdio[3] as Duplex, () => {})
  // Keep the error of an interrupted download: the program would only report a truncated file.
  let ofInput: unknown
  const input = async function* () {
    try {
      for await (const chunk of content) yield chunk
    } catch (error) {
      ofInput = error
    }
  }
  pipeline(input, child.stdin, () => {}) // the exit status explains a broken pipe
  try {
    yield* child.stdout
    const [exitCode] = await ended
    if (ofInput !== undefined) throw ofInput
    if (exitCode !== 0) throw new Error(readLastError(printed, key))
  } finally {
    child.kill()
  }
}

/**
 * Splits a command into arguments. age needs a path to its identity, but Node's pipes are sockets,
 * which cannot be opened by path. So Bash relays the identity through a real pipe.
 */
async function buildArgv(command: string): Promise<readonly string[]> {
  const [program = '', ...args] = command.split(' ')
  if (program !== 'age') return [program, ...args]
  return ['bash', '-c', 'exec "$0" "$@" <(cat <&3)', await ensureHostProgram('age'), ...args]
}

/** Returns the last line of a program's stderr. The key is masked, because age may quote it. */
function readLastError(printed: string, key: Secret | undefined): string {
  const lines = printed.split('\n').filter((line) => line && !line.startsWith('age: report'))
  const secrets = (key?.reveal().split('\n') ?? []).map((line) => new Secret(line.trim()))
  return markForeign(maskSecrets(lines.at(-1) ?? '', secrets))
}

/** This host lacks a program, which says nothing about the backup. */
export class ProgramMissing extends Error {
  override readonly name = 'ProgramMissing'
}
