import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { pipeline } from 'node:stream'
import { createGunzip, type ZlibOptions } from 'node:zlib'
import { z } from 'zod'
import { formatBytes } from '../../lib/bytes.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { isDeeperThan } from '../../lib/input-limits.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { migrate } from './migrate.ts'

/** The maximum size of a whole file or of one line. A listing of 100,000 backups has 20 MB. */
export const MAX_TEXT_BYTES = 64e6

/**
 * The highest accepted compression ratio. k6 samples reach about 10, a decompression bomb 1,000.
 */
const MAX_COMPRESSION = 100

/**
 * Reads a whole file of a record.
 * @throws {WrongInput} when it is missing, too large, or no regular file
 */
export const readText = (path: string, maxBytes?: number): string =>
  readBytes(path, maxBytes).toString()

/** Like {@link readText}, for a file that a person has written. */
export function readBytes(path: string, maxBytes = MAX_TEXT_BYTES): Buffer {
  try {
    if (measureFile(path) > maxBytes) throw new Error(`it is larger than ${formatBytes(maxBytes)}`)
    return readFileSync(path)
  } catch (cause) {
    throw unreadable(path, cause)
  }
}

/** Returns a file's size. It rejects pipes and devices, because reading them may never end. */
function measureFile(path: string): number {
  const found = statSync(path)
  if (!found.isFile()) throw new Error('it is not a regular file')
  return found.size
}

/**
 * Reads a file of a record in pieces that end with a line. `zlib` has the options to decompress it.
 * @throws {WrongInput} when it cannot be read, or would need unbounded memory
 */
export async function* readInPieces(path: string, zlib?: ZlibOptions): AsyncGenerator<string> {
  try {
    let allowed = MAX_COMPRESSION * measureFile(path) + 1e6
    const file = createReadStream(path)
    const input = zlib ? pipeline(file, createGunzip(zlib), () => {}) : file
    let rest = ''
    for await (const chunk of input.setEncoding('utf8') as AsyncIterable<string>) {
      allowed -= chunk.length
      if (allowed < 0)
        throw new RangeError(`it expands to more than ${MAX_COMPRESSION} times its size`)
      const end = chunk.lastIndexOf('\n') + 1
      if (end > 0) yield rest + chunk.slice(0, end - 1)
      rest = end > 0 ? chunk.slice(end) : rest + chunk
      if (rest.length > MAX_TEXT_BYTES)
        throw new RangeError(`a line is longer than ${formatBytes(MAX_TEXT_BYTES)}`)
    }
    if (rest !== '') yield rest
  } catch (cause) {
    throw unreadable(path, cause)
  }
}

/**
 * Reads a JSON file of any released format, and validates it in today's shape.
 * @throws {WrongInput} with the file and the field, when it is missing, malformed or foreign
 */
export function readJson<Value>(path: string, schema: z.ZodType<Value>): Value {
  const value = parseJson(readText(path))
  if (value === undefined) throw new WrongInput(`${path} is not valid JSON`)
  return validate(migrate(basename(path), value), schema, path)
}

/**
 * Reads a file with one JSON value on each line, gzipped if its name ends with `.gz`. A missing file
 * has no lines. An incomplete last line is skipped: its process died while it wrote.
 * @throws {WrongInput} with the file, the line and the field for anything else
 */
export async function* readLines<Line>(
  path: string,
  schema: z.ZodType<Line>,
): AsyncGenerator<Line> {
  if (!existsSync(path)) return
  const name = basename(path)
  let number = 0
  let isIncomplete = false
  for await (const piece of readInPieces(path, path.endsWith('.gz') ? {} : undefined)) {
    for (const text of piece.split('\n')) {
      if (isIncomplete) throw new WrongInput(`${path}:${number} is not valid JSON`)
      number++
      const value = parseJson(text)
      isIncomplete = value === undefined
      const line = isIncomplete ? undefined : migrate(name, value)
      if (line !== undefined) yield validate(line, schema, `${path}:${number}`)
    }
  }
}

/** Returns `undefined` for a text that is not valid JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * Validates a value and returns it unchanged, so that its keys keep their order. Schemas must not
 * transform.
 * @param where the file, or whatever else holds the value
 * @throws {WrongInput} such as `plan.json: objectives[0].withinMs: expected number, received
 *   string`
 */
export function validate<Value>(value: unknown, schema: z.ZodType<Value>, where: string): Value {
  if (isDeeperThan(MAX_DEPTH, value))
    throw new WrongInput(`${where} is nested too deeply to be a record of vault-drill`)
  // A compiled schema answers this without copying the value.
  if (schema.validate(value)) return value as Value
  const { issues = [] } = schema.safeParse(value).error ?? {}
  // Report an unsupported format version first, because it explains all other errors.
  const issue = issues.find(({ path }) => path[0] === 'format') ?? issues[0]
  if (issue === undefined) return value as Value
  const field = issue.path.length === 0 ? '' : `${z.core.toDotPath(issue.path)}: `
  throw new WrongInput(`${where}: ${field}${issue.message}`)
}

/** Deeper values would overflow the stack in a recursive schema. */
const MAX_DEPTH = 100

function unreadable(path: string, cause: unknown): WrongInput {
  const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT'
  const problem = isMissing ? 'is missing' : `cannot be read: ${getErrorMessage(cause)}`
  return new WrongInput(`${path} ${problem}`, { cause })
}

/** A path that stays below its folder. */
export const PathBelow = z
  .string()
  .refine(
    (path) => path.split('/').every((name) => /^(?!\.\.?$)[^\p{Cc}\p{Cs}\\]{1,255}$/u.test(name)),
    'must be a path inside the folder of the run',
  )
