import type { UserProcedure } from '../../record/plan.ts'
import { readBash } from '../bash.ts'
import type { Part } from './markdown.ts'
import {
  type Kind,
  LINE_RULES,
  looksLikeCommand,
  PLACEHOLDER,
  type Place,
  PROMPT,
  placeOf,
} from './rules.ts'

/** A statement or another line of a block, a line of text, or `code` in a sentence. */
export type Piece = {
  readonly part: Part
  /** Of its first line in the file. */
  readonly line: number
  /** As written, without prompts. A statement may have several lines. */
  readonly text: string
  /** Its name in `lines` of the project file. */
  readonly key: string
  readonly kind: Kind
  /** The name of the rule that has decided, or `project`. */
  readonly rule: string
  readonly reason: string
  /** The host that its prompt names. */
  readonly promptHost?: string | undefined
}

type Entries = NonNullable<UserProcedure['lines']>

const DECLARED = { run: 'command', output: 'output', prose: 'prose', skip: 'skipped' } as const

/** Decides what each line of these parts is: by the project's entries, and else by the rules. */
export function readPieces(parts: readonly Part[], entries: Entries = {}): readonly Piece[] {
  const found = parts.flatMap((part) => (part.type === 'code' ? readCode(part) : readText(part)))
  // The same `code` may be a command in one sentence and a name in another. Its line tells them apart.
  const pieces = found.map((piece) => {
    const { key, part, line } = piece
    const isRepeated =
      key.startsWith('`') && found.some((each) => each.key === key && each.line !== line)
    return isRepeated ? { ...piece, key: `${key} in: ${part.lines[line - part.line]}` } : piece
  })
  return pieces.map((piece) => {
    const entry = Object.hasOwn(entries, piece.key) ? entries[piece.key] : undefined
    const isMeant =
      piece.kind === 'not understood' ||
      !pieces.some(({ key, kind }) => key === piece.key && kind === 'not understood')
    if (entry === undefined || !isMeant) return piece
    // What the rules take for a command is never left out without a word in the verdict.
    const kind = piece.kind === 'command' && entry !== 'run' ? 'skipped' : DECLARED[entry]
    const text = entry === 'run' ? piece.text.replace(/^\s*# /, '') : piece.text
    return { ...piece, text, kind, rule: 'project', reason: 'the project file says so' }
  })
}

function decide(part: Part, line: number, text: string, place: Place): Piece {
  const [key = ''] = text.trim().split('\n')
  const rule = LINE_RULES.find(({ places, test }) => {
    return (places?.includes(place) ?? true) && (test?.(key) ?? true)
  })
  if (rule === undefined) throw new TypeError('the last rule has to apply to every line')
  return { part, line, text, key, kind: rule.kind, rule: rule.name, reason: rule.reason }
}

function readText(part: Part): readonly Piece[] {
  const text = part.lines.join('\n')
  const sentences = part.lines.map((each, i) => {
    return decide(part, part.line + i, each.replace(/^(\[[ xX]\] )?(<\w+>)*(\$ )?/, ''), 'sentence')
  })
  const spans = [...text.matchAll(/(`+)([^`]+)\1|<code>([^<]+)<\/code>/g)].map((match) => {
    const code = (match[2] ?? match[3] ?? '').replaceAll('\n', ' ').trim().replace(/^\$ /, '')
    const line = part.line + text.slice(0, match.index).split('\n').length - 1
    return { ...decide(part, line, code, 'span'), key: `\`${code}\`` }
  })
  return [...sentences, ...spans.filter(({ kind }) => kind !== 'prose')].toSorted(
    (a, b) => a.line - b.line,
  )
}

function readCode(part: Part): readonly Piece[] {
  const own = placeOf(part.language ?? '')
  const prompt = own === 'output' || own === 'listing' ? undefined : promptOf(part.lines, own)
  const pieces: Piece[] = []
  for (let i = 0; i < part.lines.length; i++) {
    const [first = '', ...rest] = part.lines.slice(i)
    if (first.trim() === '') continue
    const match = prompt?.exec(first)
    const place = match ? 'prompt' : prompt ? 'session' : own
    const piece = decide(part, part.line + i, first.slice(match?.[0].length), place)
    const more = match ? rest.map((each) => each.replace(/^>( |$)/, '')) : rest
    const mayRun = piece.kind === 'command' || piece.kind === 'not understood'
    const lines = mayRun ? statementOf(piece.text, more, prompt) : [piece.text]
    pieces.push({ ...piece, text: lines.join('\n'), promptHost: match?.groups?.host })
    i += lines.length - 1
  }
  return pieces
}

/** The prompt of a block, if it has one. `# ` is one only where nothing else is a command. */
function promptOf(lines: readonly string[], place: Place): RegExp | undefined {
  const first = lines.find((line) => PROMPT.test(line) || looksLikeCommand(line))
  // A script may write a prompt into a file.
  const hasHereDocument = place === 'script' && /<</.test(first ?? '') && !PROMPT.test(first ?? '')
  if (lines.some((line) => PROMPT.test(line)) && !hasHereDocument) return PROMPT
  const asRoot = lines.filter(
    (line) => /^\s*# /.test(line) && looksLikeCommand(line.trim().slice(2)),
  )
  if (first !== undefined || asRoot.length === 0) return undefined
  if (place === 'plain') return /^\s*# (?=[a-z./]|[A-Z_]+=)/
  return lines.every((line) => /^\s*(#|$)/.test(line)) ? PROMPT : undefined
}

/** The lines that bash reads before it runs the first one. Only that one, if they never end. */
function statementOf(first: string, rest: readonly string[], prompt?: RegExp): readonly string[] {
  const lines = [first]
  for (const next of rest) {
    if (isComplete(lines) || prompt?.test(next)) break
    lines.push(next)
  }
  return isComplete(lines) ? lines : [first]
}

function isComplete(lines: readonly string[]): boolean {
  const text = withoutPlaceholders(lines.join('\n'))
  return !/\\$|^[^#]*(&&|\|)\s*$/.test(lines.at(-1) ?? '') && readBash(text).problem === undefined
}

/** Bash would read `<node>` as two redirections. */
export const withoutPlaceholders = (text: string): string =>
  text.replaceAll(PLACEHOLDER, () => '$0')
