/** Parses the YAML of a user, within the limits of an input, and in linear time. */

import {
  type Alias,
  Composer,
  CST,
  type Document,
  type DocumentOptions,
  isScalar,
  Lexer,
  LineCounter,
  type ParseOptions,
  Parser,
  type SchemaOptions,
  visit,
  type YAMLError,
  YAMLParseError,
} from 'yaml'
import { formatBytes } from './bytes.ts'
import { CONFLICT, describeCharacter } from './characters.ts'
import { getErrorMessage } from './error-message.ts'
import { INPUT_LIMITS, isDeeperThan } from './input-limits.ts'
import { WrongInput } from './wrong-input.ts'

const { nesting, yamlAliases, yamlBytes } = INPUT_LIMITS
const TOO_DEEP = `the YAML is nested more than ${nesting} levels deep`

/**
 * Parses each document of a text. A syntax error is in the `errors` of its document, with `linePos`.
 * A text without a document gives an empty one.
 * @param options `anySpace` accepts a space that is not ASCII wherever YAML does
 * @throws {WrongInput} past a limit of size, nesting or aliases
 */
export function parseYaml(
  text: string,
  options: ParseOptions & DocumentOptions & SchemaOptions & { anySpace?: boolean } = {},
): readonly [Document.Parsed, ...Document.Parsed[]] {
  if (Buffer.byteLength(text) > yamlBytes)
    throw new WrongInput(
      `the YAML is larger than ${formatBytes(yamlBytes)}; keep only what concerns Vault`,
    )
  const { lineCounter = new LineCounter(), uniqueKeys = true } = options
  // The library compares each key with all earlier ones.
  const composer = new Composer({ logLevel: 'error', ...options, uniqueKeys: false })
  const documents = [...composer.compose(readTokens(text, lineCounter), true, text.length)]
  const conflictAt = text.search(CONFLICT.marker)
  const conflict = conflictAt === -1 ? undefined : new DamagedYaml(conflictAt, CONFLICT.says)
  for (const document of documents) {
    const [first] = [...document.errors, ...(uniqueKeys ? findRepeatedKey(document) : [])]
    // A wrong space comes first, because it causes the other errors.
    const wrongSpace = options.anySpace ? undefined : findWrongSpace(document, text)
    const error = wrongSpace ?? (first && (conflict ?? nameCause(first, text, lineCounter)))
    if (error) error.linePos = [lineCounter.linePos(error.pos[0])]
    document.errors = error ? [error] : []
  }
  return documents as [Document.Parsed]
}

/** A mistake from copying or editing a file. Unlike some other errors, no YAML parser forgives it. */
export class DamagedYaml extends YAMLParseError {
  constructor(offset: number, message: string) {
    super([offset, offset + 1], 'UNEXPECTED_TOKEN', message)
  }
}

const UNQUOTED_TEXT = /^ *(- )?[\w-]+: +([@`%]|\w[^#]*:( |$))/

/** Replaces an error whose line shows a cause that the library's message may not name. */
function nameCause(error: YAMLError, text: string, lines: LineCounter): YAMLError {
  const [at] = error.pos
  const [line = ''] = text.slice(lines.lineStarts[lines.linePos(at).line - 1]).split('\n', 1)
  const [, space] = /^ *([^\S ])/.exec(line) ?? []
  if (space === '\t') {
    const message = 'this line is indented with a tab, and YAML needs spaces'
    // Inside `[ ]` and `{ }` the error has another code, and libyaml accepts the tab.
    return error.code === 'TAB_AS_INDENT'
      ? new DamagedYaml(at, message)
      : new YAMLParseError(error.pos, error.code, message)
  }
  if (space !== undefined) return refuseSpace(at, space)
  if (UNQUOTED_TEXT.test(line)) {
    const message = 'a text that has ": ", or begins with @, ` or %, needs quotes'
    return new YAMLParseError(error.pos, error.code, message)
  }
  if (!line.startsWith('```')) return error
  return new DamagedYaml(
    at,
    'this line is a code fence of Markdown; keep only the text between the fences',
  )
}

function refuseSpace(offset: number, space: string): DamagedYaml {
  const { name, wayOut } = describeCharacter(space)
  return new DamagedYaml(offset, `YAML takes ${name} for text; ${wayOut}`)
}

/** Checks the limits while the parser runs, so that an absurd file is refused early. */
function* readTokens(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine)
  const refuse = (problem: string) =>
    new WrongInput(`line ${lines.linePos(parser.offset).line}: ${problem}`)
  let references = 0
  let isScalarText = false
  lines.addNewLine(0)
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme)
    // The stack also has the document and a scalar.
    if (parser.stack.length > nesting + 2) throw refuse(TOO_DEEP)
    if (!isScalarText && /^[&*]/.test(lexeme) && ++references > yamlAliases)
      throw refuse(`the YAML has more than ${yamlAliases} anchors and aliases`)
    isScalarText = lexeme === CST.SCALAR
  }
  yield* parser.end()
}

/** A space that is not ASCII. Where YAML needs a plain one, it becomes a part of a key or a value. */
const SPACE = /(?:[^\S\n\r\t ]|[\u200B\u2060])/.source
const IN_KEY = new RegExp(`${SPACE}(?:(?=[#:]|$)|(?<=(?:^[ \\t]*-?|:).))`, 'm')
/** A value may be prose. The space is wrong only if it hides an indentation, a list, a number or a boolean. */
const IN_VALUE = new RegExp(`${SPACE}(?:(?<=^-?.)|(?<=^(?:true|false|[\\d.]+).)\\s*(?:#|$))`)
/** A value that does not follow its key on the same line can also hide a map. */
const IN_BLOCK = new RegExp(`${IN_VALUE.source}|${SPACE}(?<=^[\\w.-]+:.)`)

function findWrongSpace(document: Document, text: string): DamagedYaml | undefined {
  let error: DamagedYaml | undefined
  visit(document, {
    Scalar(role, node) {
      const [from = 0, to = 0] = node.range ?? []
      const inValue = text.endsWith(': ', from) ? IN_VALUE : IN_BLOCK
      const pattern = role === 'key' || node === document.contents ? IN_KEY : inValue
      const found = node.type === 'PLAIN' && pattern.exec(text.slice(from, to))
      if (found) error = refuseSpace(from + found.index, found[0].charAt(0))
      return error && visit.BREAK
    },
  })
  return error
}

function findRepeatedKey(document: Document): readonly YAMLParseError[] {
  const errors: YAMLParseError[] = []
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const key of items.map((pair) => pair.key).filter(isScalar)) {
        const [from = 0, to = 0] = key.range ?? []
        if (seen.has(key.value))
          errors.push(new YAMLParseError([from, to], 'DUPLICATE_KEY', 'Map keys must be unique'))
        seen.add(key.value)
        if (errors.length > 0) return visit.BREAK
      }
      return undefined
    },
  })
  return errors
}

/**
 * Converts a parsed YAML document into a plain value without cycles.
 * @param text the source of the document, for line numbers
 * @throws {WrongInput} with the line of an invalid alias or merge key
 */
export function convertYaml(document: Document, text: string): ReturnType<Document['toJS']> {
  const refuse = ({ range }: Alias | Document, problem: string) =>
    new WrongInput(`line ${text.slice(0, range?.[0] ?? 0).split('\n').length}: ${problem}`)
  const anchors = new Map<string, unknown>()
  visit(document, {
    Value(_, node) {
      if (node.anchor !== undefined) anchors.set(node.anchor, node)
    },
    Alias(_, alias, ancestors) {
      const { source } = alias
      const target = anchors.get(source)
      if (target === undefined) throw refuse(alias, `*${source} has no anchor &${source} above it`)
      if (ancestors.some((each) => each === target))
        throw refuse(alias, `*${source} is inside its own anchor`)
    },
  })
  try {
    const value = document.toJS()
    // Aliases can nest a value deeper than its text.
    if (isDeeperThan(nesting, value)) throw new Error(TOO_DEEP)
    return value
  } catch (error) {
    throw refuse(document, `in the document that begins here: ${getErrorMessage(error)}`)
  }
}

/** Returns the value of each document that has no syntax error. @throws {WrongInput} */
export const readYamlValues = (text: string): readonly ReturnType<Document['toJS']>[] =>
  parseYaml(text, { merge: true })
    .filter(({ errors }) => errors.length === 0)
    .map((document) => convertYaml(document, text))
