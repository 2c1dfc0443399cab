/**
 * Parses server configurations: HCL 1, or its JSON form. The JavaScript libraries parse HCL 2, or
 * lose the line numbers that error messages need.
 */
export type Setting = {
  readonly name: string
  readonly value: Value
  /** The line number, from 1. */
  readonly line: number
}

/** A string, number or boolean as written, with its quotes; a list; or a block. */
export type Value = string | readonly Value[] | Block
export type Block = { readonly settings: readonly Setting[] }

/** These limits prevent a stack overflow in the parser. No real configuration comes near them. */
const MAX_LENGTH = 1e6
const MAX_DEPTH = 64

const SPACE = /(?:\s|#.*|\/\/.*|\/\*[\s\S]*?\*\/)*/y
/**
 * Matches a heredoc, quoted string, identifier, number, punctuation, or the end of the input. The
 * branch for `${…}` requires a quote inside, because an unterminated string would otherwise cause
 * exponential backtracking.
 */
const TOKEN =
  /<<-?(\w+)\r?\n[\s\S]*?\n[^\S\n]*\1(?!\w)|"(?:\\.|\$\{[^}$"\\\n]*"[^}$\n]*\}|[^"\\\n])*"|[\w+-][\w.+-]*|[{}[\],=:]|$/y

const SCALAR = /^(<<[\s\S]*|"[\s\S]*|true|false|null|[+-]?\d[\d.]*(e[+-]?\d+)?|0x[\da-f]+)$/i

/**
 * Parses a configuration into settings. Block labels become nested blocks, as in the JSON form:
 * `listener "tcp" {}` is a block `listener` that contains a block `tcp`.
 * @throws {HclSyntaxError} with the line of the syntax error
 */
export function readHcl(text: string): readonly Setting[] {
  if (text.length > MAX_LENGTH) throw new HclSyntaxError(1, 'the file is larger than 1 MB')
  const tokens = new Tokens(text)
  if (!tokens.skip('{')) return readSettings(tokens, '', 0)
  const settings = readSettings(tokens, '}', 0)
  if (!tokens.is(''))
    throw new HclSyntaxError(tokens.line, 'unexpected text after the closing brace')
  return settings
}

/** A tokenizer with one token of lookahead. `line` is the line of that token. */
class Tokens {
  line = 1
  readonly #text: string
  #at = 0
  #token = ''

  constructor(text: string) {
    this.#text = text
    this.next()
  }

  is(token: string | RegExp): boolean {
    return typeof token === 'string' ? this.#token === token : token.test(this.#token)
  }

  /** Advances if the current token is `token`, and returns whether it was. */
  skip(token: string): boolean {
    const isThere = this.is(token)
    if (isThere) this.next()
    return isThere
  }

  /** Advances, and returns the previous token. */
  next(): string {
    const last = this.#token
    const space = this.#match(SPACE) ?? ''
    this.#at += space.length
    this.line += `${last}${space}`.split('\n').length - 1
    const token = this.#match(TOKEN)
    if (token === undefined) throw new HclSyntaxError(this.line, 'expected a setting')
    this.#at += token.length
    this.#token = token
    return last
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    return pattern.exec(this.#text)?.[0]
  }
}

function readSettings(tokens: Tokens, end: '}' | '', depth: number): readonly Setting[] {
  const from = tokens.line
  const settings: Setting[] = []
  while (!tokens.skip(end)) {
    if (tokens.is('')) throw new HclSyntaxError(from, 'the block that begins here is not closed')
    const { value, ...rest } = readSetting(tokens, depth)
    // The JSON form writes repeated blocks as a list.
    const isList = Array.isArray(value) && value.length > 0 && value.every(isBlock)
    for (const each of isList ? value : [value]) settings.push({ ...rest, value: each })
    tokens.skip(',')
  }
  return settings
}

function readSetting(tokens: Tokens, depth: number): Setting {
  const { line } = tokens
  const names: string[] = []
  let isQuoted = false
  while (tokens.is(/^["\w]/)) {
    isQuoted = tokens.is(/^"/)
    names.push(unquoteHcl(tokens.next()))
  }
  const [name, ...labels] = names
  if (name === undefined) throw new HclSyntaxError(line, 'expected a setting')
  const shortName = name.slice(0, 100)
  if (tokens.is('=') || (isQuoted && tokens.is(':'))) tokens.next()
  else if (!tokens.is('{')) throw new HclSyntaxError(line, `"=" is missing after ${shortName}`)
  const value = labels.reduceRight<Value>(
    (inner, label) => ({ settings: [{ name: label, value: inner, line }] }),
    readValue(tokens, shortName, depth + labels.length),
  )
  return { name, value, line }
}

function readValue(tokens: Tokens, name: string, depth: number): Value {
  if (depth > MAX_DEPTH) {
    throw new HclSyntaxError(tokens.line, `${name} is nested more than ${MAX_DEPTH} levels deep`)
  }
  if (tokens.skip('{')) return { settings: readSettings(tokens, '}', depth + 1) }
  if (!tokens.skip('[')) {
    if (tokens.is(SCALAR)) return tokens.next()
    const problem = `the value of ${name} must be a number or a quoted string`
    throw new HclSyntaxError(tokens.line, problem)
  }
  const list: Value[] = []
  while (!tokens.skip(']')) {
    list.push(readValue(tokens, name, depth + 1))
    tokens.skip(',')
  }
  return list
}

/** Unquotes and unescapes a string value. Other values are returned unchanged. */
export const unquoteHcl = (value: string): string =>
  value.startsWith('"') ? value.slice(1, -1).replaceAll(/\\(.)/g, '$1') : value

export const isBlock = (value: Value): value is Block =>
  typeof value === 'object' && 'settings' in value

/** Lists all settings that are not blocks, including those inside nested blocks. */
export const listScalars = (settings: readonly Setting[]): readonly Setting[] =>
  settings.flatMap((each) => (isBlock(each.value) ? listScalars(each.value.settings) : [each]))

/** Serializes a value as HCL, on one line unless it is a heredoc. */
export function writeValue(value: Value): string {
  if (typeof value === 'string') return value
  if (!isBlock(value)) return `[${value.map(writeValue).join(', ')}]`
  const settings = value.settings.map((each) => `"${each.name}" = ${writeValue(each.value)}`)
  return `{ ${settings.join(', ')} }`
}

export class HclSyntaxError extends Error {
  override readonly name = 'HclSyntaxError'
  readonly line: number
  constructor(line: number, problem: string) {
    super(problem)
    this.line = line
  }
}

/** Parses like {@link readHcl}, but returns no settings if the text has a syntax error. */
export function readHclOrNothing(text: string): readonly Setting[] {
  try {
    return readHcl(text)
  } catch (error) {
    if (error instanceof HclSyntaxError) return []
    throw error
  }
}
