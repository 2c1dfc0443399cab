import { formatBytes } from './bytes.ts'
import { CONFLICT, describeCharacter, LOOKALIKE } from './characters.ts'
import { INPUT_LIMITS } from './input-limits.ts'
import { AS_WRITTEN, readFile } from './read-file.ts'
import { WrongInput } from './wrong-input.ts'

/**
 * Parses server configurations: HCL 1, or its JSON form. The JavaScript libraries parse HCL 2, or
 * lose the line numbers that error messages need.
 */
export type ConfigSetting = {
  readonly name: string
  readonly labels: readonly string[]
  /** The line number from 1, or 0 if the setting is not from a file. */
  readonly line: number
  /** An attribute's value in HCL syntax, with its quotes. A plan omits the value of a secret. */
  readonly value?: string | undefined
  /** The content of a block. */
  readonly settings?: readonly ConfigSetting[] | undefined
}

type Value = Pick<ConfigSetting, 'value' | 'settings'>

/** The number of labels by block type. The labels of other blocks are nested blocks, as in JSON. */
const LABELS: readonly (readonly [RegExp, number])[] = [
  [/^(audit|plugin)$/, 2],
  [/^(backend|entropy|ha_storage|initialize|kms_library|listener|seal|storage)$/, 1],
  [/^(service_registration|user_lockout)$/, 1],
]

const { hclBytes, nesting } = INPUT_LIMITS

/**
 * The syntax that the servers accept. The sandbox gets a rewritten file, so whatever this parser
 * forgives, a drill would repair in silence.
 */
type Syntax = {
  /** One run of spaces, or one comment. */
  readonly space: RegExp
  readonly name: RegExp
  readonly assignment: string
  readonly scalar: RegExp
}

const HCL: Syntax = {
  space: /[ \t\r\n]+|(?:#|\/\/)[^\n]*|\/\*[\s\S]*?\*\//y,
  name: /^("|[\p{L}_][^+]*$)/u,
  assignment: '=',
  scalar:
    /^(<<.*|".*|true|false|-?(?!0\d+[89]\d*$)(0[xX][\da-fA-F]+|(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?))$/s,
}

const JSON_FORM: Syntax = {
  space: /[ \t\r\n]+/y,
  name: /^"/,
  assignment: ':',
  scalar: /^(".*|true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/s,
}

/**
 * Matches a heredoc, quoted string, identifier, number, punctuation, or the end of the input. Inside
 * `${…}`, a string may have quotes and line breaks.
 */
const TOKEN =
  /<<-?(\w+)\r?\n(?:[\s\S]*?\n)??[ \t]*\1(?=\r*\n)|"(?:\\.|\$\{(?:[^{}]|\{[^{}]*\})*\}|\$(?!\{)|[^"$\\\n])*"|[\p{L}\d_.+-]+|[{}[\],=:]|$/uy

const ESCAPE = /\\([abfnrtv\\"]|[0-7]{3}|x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8})/g

/** Parses a configuration. @throws {HclError} with the line of a syntax error */
export function readHcl(text: string): { readonly settings: readonly ConfigSetting[] } {
  if (Buffer.byteLength(text) > hclBytes)
    throw new HclError(1, `the file is larger than ${formatBytes(hclBytes)}`)
  if (!text.includes('\n') && text.trimEnd().includes('\r') && /(^|\s)(#|\/\/)/.test(text))
    throw new HclError(1, 'the lines end with CR alone, so no comment ends; save the file with LF')
  const tokens = new Tokens(text, /^(\s|(#|\/\/).*\n)*\{/.test(text) ? JSON_FORM : HCL)
  const settings = readSettings(
    tokens,
    tokens.syntax === JSON_FORM && tokens.skip('{') ? '}' : '',
    0,
  )
  if (!tokens.is('')) throw new HclError(tokens.line, 'unexpected text after the closing brace')
  return { settings }
}

/** Reads the file of an ACL policy. @throws {WrongInput} with the line of a syntax error */
export function readPolicyFile(path: string): string {
  const check = (text: string) => {
    readHcl(text)
    return text
  }
  return readFile(path, check, AS_WRITTEN)
}

/** A tokenizer with one token of lookahead. `line` is the line of that token. */
class Tokens {
  line = 1
  readonly syntax: Syntax
  readonly #text: string
  #at = 0
  #token = ''

  constructor(text: string, syntax: Syntax) {
    this.#text = text
    this.syntax = syntax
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
    const from = this.#at - last.length
    while (this.#match(this.syntax.space)) this.#at = this.syntax.space.lastIndex
    this.line += this.#text.slice(from, this.#at).split('\n').length - 1
    const token = this.#match(TOKEN)
    if (token === undefined) throw new HclError(this.line, this.#explain())
    if (token.startsWith('"') && token.replaceAll(ESCAPE, '').includes('\\'))
      throw new HclError(this.line, 'a string has an unknown escape; write a backslash as \\\\')
    this.#at += token.length
    this.#token = token
    return last
  }

  /** Says why no token begins here. */
  #explain(): string {
    const [rest = ''] = this.#text.slice(this.#at).split('\n', 1)
    // A string that ends with a typographic quote is not closed.
    const [odd] = (rest.startsWith('"') ? LOOKALIKE : /^[^ -~]/u).exec(rest) ?? []
    if (odd !== undefined) {
      const { name, wayOut } = describeCharacter(odd)
      return `the server refuses ${name}; ${wayOut}`
    }
    if (/^(#|\/[/*])/.test(rest) && this.syntax === JSON_FORM) return 'JSON has no comments'
    if (rest.startsWith('```')) return 'this line is a code fence of Markdown'
    if (CONFLICT.marker.test(rest)) return CONFLICT.says
    if (rest.startsWith('"')) return 'the string is not closed'
    if (rest.startsWith('<<'))
      return 'the heredoc needs its end marker on a line of its own, with a line break'
    return rest.startsWith("'") ? 'a string needs double quotes' : 'expected a setting'
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    return pattern.exec(this.#text)?.[0]
  }
}

/** @param from the line of the opening brace */
function readSettings(tokens: Tokens, end: '}' | '', depth: number, from = 1): ConfigSetting[] {
  const settings: ConfigSetting[] = []
  while (!tokens.skip(end)) {
    if (tokens.is('')) throw new HclError(from, 'the block that begins here is not closed')
    for (const each of readSetting(tokens, depth).flatMap(liftLabels)) settings.push(each)
    if (!tokens.skip(',') && tokens.syntax === JSON_FORM && !tokens.is(/^\}?$/))
      throw new HclError(tokens.line, 'a comma is missing before this setting')
  }
  return settings
}

function readSetting(tokens: Tokens, depth: number): ConfigSetting[] {
  const { line, syntax } = tokens
  const names: string[] = []
  while (tokens.is(syntax.name)) names.push(unquoteHcl(tokens.next()))
  const [name, ...labels] = names
  if (name === undefined) throw new HclError(line, 'expected a setting')
  const shortName = name.slice(0, 100)
  const isAssigned = labels.length === 0 && tokens.skip(syntax.assignment)
  if (!isAssigned && !(syntax === HCL && tokens.is('{'))) {
    const isBlock = syntax === HCL && tokens.skip('=') && tokens.is('{')
    const problem = isBlock
      ? 'a block with a label has no "="'
      : `"${syntax.assignment}" is missing after ${shortName}`
    throw new HclError(line, problem)
  }
  const nest = (inner: Value, label: string) => ({
    settings: [{ name: label, labels: [], line, ...inner }],
  })
  const values = readValues(tokens, shortName, depth + labels.length)
  return values.map((value) => ({ name, labels: [], line, ...labels.reduceRight(nest, value) }))
}

/** Turns the names of nested blocks into labels: `listener { tcp {} }` is `listener "tcp" {}`. */
function liftLabels(block: ConfigSetting): ConfigSetting[] {
  const { name, labels, settings = [] } = block
  const [, count = 0] = LABELS.find(([names]) => names.test(name)) ?? []
  const hasLabel = settings.length > 0 && settings.every((each) => each.settings)
  if (labels.length >= count || !hasLabel) return [block]
  return settings.flatMap((each) => liftLabels({ ...each, name, labels: [...labels, each.name] }))
}

/** Reads one value, or several for a list of blocks, which is how JSON repeats a block. */
function readValues(tokens: Tokens, name: string, depth: number): Value[] {
  if (depth > nesting) {
    throw new HclError(tokens.line, `${name} is nested more than ${nesting} levels deep`)
  }
  const { line } = tokens
  if (tokens.skip('{')) return [{ settings: readSettings(tokens, '}', depth + 1, line) }]
  if (!tokens.skip('[')) {
    if (tokens.is(tokens.syntax.scalar)) return [{ value: tokens.next() }]
    const problem = `the value of ${name} must be a number or a quoted string`
    throw new HclError(tokens.line, problem)
  }
  const list: Value[] = []
  while (!tokens.skip(']')) {
    if (tokens.skip(',')) continue
    if (tokens.is('null')) throw new HclError(tokens.line, `the list of ${name} cannot have null`)
    const needsComma = tokens.syntax === HCL && !tokens.is('[')
    for (const each of readValues(tokens, name, depth + 1)) list.push(each)
    if (needsComma && !tokens.is(/^[,\]]$/))
      throw new HclError(tokens.line, `a comma or "]" is missing in the list of ${name}`)
  }
  if (list.some(({ settings }) => settings)) return list
  return [{ value: `[${list.map(({ value }) => value).join(', ')}]` }]
}

/** Unquotes and unescapes a string value. Other values are returned unchanged. */
export const unquoteHcl = (value: string): string =>
  value.startsWith('"')
    ? value
        .slice(1, -1)
        .replaceAll(/\\(u[\da-fA-F]{4}|.)/g, (all, rest) =>
          /^([bfnrt]|u.+)$/.test(rest) ? JSON.parse(`"${all}"`) : rest,
        )
    : value

/** Why a line of a configuration cannot be used. */
export class HclError extends WrongInput {
  readonly line: number
  readonly problem: string

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`)
    this.line = line
    this.problem = problem
  }
}
