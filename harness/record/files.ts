import { createReadStream, existsSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { z } from 'zod'
import { messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'

/** Version of the files of a run. Raise it when a field is removed or changes its meaning. */
export const FORMAT = 1

/** The field `format` of a file. */
export const Format = z.literal(FORMAT, {
  error: ({ input }) =>
    input === undefined
      ? 'missing; vault-drill did not write this file'
      : `${JSON.stringify(input)} is not supported; this version of vault-drill reads format ${FORMAT}`,
})

/**
 * Reads a JSON file and validates it.
 * @throws {WrongInput} with the file and the field, when it is missing, malformed or foreign
 */
export function readJson<Value>(path: string, schema: z.ZodType<Value>): Value {
  let value: unknown
  try {
    value = JSON.parse(readFileSync(path, 'utf8'))
  } catch (cause) {
    if (cause instanceof SyntaxError) throw new WrongInput(`${path} is not valid JSON`, { cause })
    throw unreadable(path, cause)
  }
  return validate(value, schema, path)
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
  const file = createReadStream(path)
  const input = path.endsWith('.gz') ? pipeline(file, createGunzip(), () => {}) : file
  let number = 0
  let isIncomplete = false
  try {
    for await (const text of createInterface({ input, crlfDelay: Infinity })) {
      if (isIncomplete) throw new WrongInput(`${path}:${number} is not valid JSON`)
      number++
      const value = parseJson(text)
      isIncomplete = value === undefined
      if (!isIncomplete) yield validate(value, schema, `${path}:${number}`)
    }
  } catch (error) {
    throw error instanceof WrongInput ? error : unreadable(path, error)
  } finally {
    file.destroy()
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * Returns the value itself, so that its keys keep their order. Schemas must not transform.
 * @param where the file, or whatever else holds the value
 * @throws {WrongInput} such as `plan.json: objectives[0].withinMs: expected number, received string`
 */
export function validate<Value>(value: unknown, schema: z.ZodType<Value>, where: string): Value {
  const { issues = [] } = schema.safeParse(value).error ?? {}
  // A file of another format differs in many fields, and its format explains them all.
  const issue = issues.find(({ path }) => path[0] === 'format') ?? issues[0]
  if (issue === undefined) return value as Value
  const field = issue.path.length === 0 ? '' : `${z.core.toDotPath(issue.path)}: `
  throw new WrongInput(`${where}: ${field}${issue.message}`)
}

function unreadable(path: string, cause: unknown): WrongInput {
  const isMissing = (cause as NodeJS.ErrnoException).code === 'ENOENT'
  const problem = isMissing ? 'is missing' : `cannot be read: ${messageOf(cause)}`
  return new WrongInput(`${path} ${problem}`, { cause })
}

/** A read-only array. */
export const list = <Item extends z.ZodType>(item: Item) => z.array(item).readonly()

/** Milliseconds since the start of a run, or a duration in milliseconds. */
export const Ms = z.number()
