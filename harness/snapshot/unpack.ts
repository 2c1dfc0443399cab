import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Duplex, pipeline, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { constants, createGzip, createZstdDecompress, gunzipSync } from 'node:zlib'
import tar from 'tar-stream'
import { openPromise as openZip } from 'yauzl'
import { messageOf } from '../lib/until.ts'
import { type Kind, kindOf } from './file-kinds.ts'

export type Content = AsyncIterable<Buffer>

/** A file that may be a backup. */
export type Source = {
  readonly name: string
  /** When it was written, in milliseconds since 1970. */
  readonly at: number
  /** Its size. A pipe has none. */
  readonly bytes: number | undefined
  /** The ETag or MD5 from the listing of a store. Equal digests mean equal content. */
  readonly digest?: string | undefined
  /** With `firstBytes`, no more than these are downloaded. A pipe ignores it. */
  readonly open: (range?: { readonly firstBytes?: number }) => Promise<Readable>
  /** Path of a file on this host. It needs no copy. */
  readonly path?: string
  /** When its snapshot was saved. Missing when the file is packed or has no snapshot. */
  readonly savedAt?: number | undefined
}

/** A file, or a member of an archive: a snapshot with its content, or what else it is. */
export type Item = {
  /** `backup.zip: vault.db` is a member of an archive. */
  readonly name: string
} & (
  | { readonly content: Content; readonly isPacked: boolean; readonly is?: never }
  | (Pick<Kind, 'is' | 'isLocked'> & { readonly content?: never })
)

/**
 * Finds the snapshots in a file: below compression and encryption, and in archives. It calls the
 * user's `gpg`, `xz` and the like. The content of an item has to be read before the next one is
 * asked for.
 * @param folder for the copy of a zip archive while it is read
 */
export async function* unpack(
  name: string,
  content: Content,
  folder: string,
  isPacked = false,
): AsyncGenerator<Item> {
  const [head, all] = await peek(content)
  const unpacked = startOfGzip(head)
  const inside = (next: Content, member = '') =>
    unpack(`${name}${member && `: ${member}`}`, next, folder, true)
  if (unpacked === 'damaged' || (unpacked && isSnapshot(unpacked))) {
    yield { name, content: all, isPacked }
  } else if (isSnapshot(head)) {
    yield { name, content: through(createGzip(), all), isPacked: true }
  } else if (isTar(head) || isZip(head)) {
    try {
      yield* isTar(head) ? unpackTar(all, inside) : unpackZip(name, await save(all, folder), inside)
    } catch (error) {
      if (isOfSystem(error)) throw error
      yield {
        name,
        is: `an archive that is truncated or damaged: ${messageOf(error)}`,
        isLocked: false,
      }
    }
  } else {
    const { is, command, isLocked } = unpacked ? GZIP : kindOf(head)
    if (command === undefined) return yield { name, is, isLocked }
    const output = run(command, all)
    try {
      yield* inside(output)
    } catch (error) {
      const why = `${is}, and cannot be read: ${messageOf(error)}`
      yield { name, is: why, isLocked: isLocked || error instanceof ProgramMissing }
    } finally {
      await output.return(undefined) // not all of it may be wanted
    }
  }
}

const GZIP: Kind = { is: 'compressed', command: 'gzip -dc', isLocked: false }

type Inside = (content: Content, member: string) => AsyncGenerator<Item>

async function* unpackTar(content: Content, inside: Inside): AsyncGenerator<Item> {
  for await (const entry of through(tar.extract(), content)) {
    if (entry.header.type === 'file') yield* inside(entry as Content, entry.header.name)
    entry.resume()
  }
}

async function* unpackZip(name: string, path: string, inside: Inside): AsyncGenerator<Item> {
  const zip = await openZip(path)
  for await (const entry of zip.eachEntry()) {
    const { fileName } = entry
    if (fileName.endsWith('/')) continue
    if (entry.canDecodeFileData()) {
      yield* inside(await zip.openReadStreamPromise(entry), fileName)
    } else {
      const how = entry.isEncrypted() ? 'encrypted with a password' : 'compressed in a rare way'
      const command = `unzip -p FILE ${fileName} | ./drill snapshot test -`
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
 * Writes a content to a new file, and returns a path for this process. On Linux the file has no
 * name in its folder, so the kernel removes it when this process ends, even by SIGKILL.
 */
export async function save(content: Content, folder: string): Promise<string> {
  const named = join(folder, randomUUID())
  const unnamed = `/proc/self/fd/${openSync(named, 'wx', 0o600)}`
  const path = existsSync(unnamed) ? unnamed : named
  if (path === unnamed) rmSync(named)
  await writeFile(path, content)
  return path
}

/** The first bytes of a stream, and all of it. */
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

/** The network, or a full disk here, says nothing about a backup. */
export const isOfSystem = (error: unknown): boolean =>
  /^E(?!RR_)/.test(String((error as NodeJS.ErrnoException).code))

/** One of its files is among the first ones of the archive. */
const isSnapshot = (head: Buffer): boolean =>
  isTar(head) && /\b(meta\.json|state\.bin)\0/.test(head.toString('latin1', 0, 4096))

/** When a snapshot was saved, in milliseconds since 1970. `undefined`: these bytes begin none. */
export function savedAtOf(head: Buffer): number | undefined {
  const start = startOfGzip(head)
  if (start === undefined || start === 'damaged' || !isSnapshot(start)) return undefined
  const [, id = 'bolt-snapshot'] = /"ID":"(.*?)"/.exec(start.toString('latin1', 0, 4096)) ?? []
  if (id !== 'bolt-snapshot') return undefined // of Consul or Nomad
  return 1000 * Number.parseInt(start.toString('latin1', 136, 147), 8) // of the first file
}

/** `undefined`: it is not compressed with gzip. */
function startOfGzip(head: Buffer): Buffer | 'damaged' | undefined {
  if (head[0] !== 0x1f || head[1] !== 0x8b) return undefined
  try {
    return gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    return 'damaged'
  }
}

/** Sends a content through a stream, and returns that stream. */
export function through<Stream extends Duplex | tar.Extract>(
  stream: Stream,
  content: Content,
): Stream {
  pipeline(Readable.from(content), stream as Duplex, () => {}) // `stream` has the error as well
  return stream
}

/**
 * Sends a content through a program, and yields its output. If it fails, the error comes last.
 * `gzip -dc` gives the whole snapshot in spite of trailing garbage; Node's zlib does not.
 */
export async function* run(command: string, content: Content): AsyncGenerator<Buffer> {
  if (command === 'zstd -dc') return yield* through(createZstdDecompress(), content)
  const [program = '', ...args] = command.split(' ')
  const child = spawn(program, args)
  await once(child, 'spawn').catch(() => {
    throw new ProgramMissing(`install ${program}`)
  })
  const printed = text(child.stderr)
  const ended = once(child, 'close')
  pipeline(Readable.from(content), child.stdin, () => {}) // its exit status says more
  try {
    yield* child.stdout
    const [exitCode] = await ended
    if (exitCode !== 0) throw new Error((await printed).trim().split('\n').at(-1))
  } finally {
    child.kill()
  }
}

class ProgramMissing extends Error {
  override readonly name = 'ProgramMissing'
}
