import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { forEachChild, parse, type SyntaxNode } from 'unbash'
import { innermost, readBash, type ShellCommand } from './bash.ts'
import { libraryFiles, RUNBOOK } from './built-in.ts'

/** Exit statuses that are harmless, by the first words of a command: `{ 'vault status': [2] }`. */
export type MayFail = Readonly<Record<string, readonly number[]>>

/** A command that is running, as bash prints it. `source`: the text in which it stands. */
type Call = { readonly source: string; readonly line: number; readonly command: string }

/** What `strict.sh` has seen after a command. */
export type Sighting = {
  /** The command comes last. Before it are the calls of functions and shells that led to it. */
  readonly calls: readonly Call[]
  /** `$?` */
  readonly status: number
  /** `PIPESTATUS` */
  readonly statuses: readonly number[]
  /** The ERR trap has run. */
  readonly isError: boolean
  /** The statuses are the same as before the command, so they may be those of an earlier one. */
  readonly isRepeated: boolean
  /** The end of what the step has printed. */
  readonly output: string
}

export type Failure = {
  readonly command: string
  readonly status: number
  /** It is a function, a subshell or the like, and has the status of a command inside it. */
  readonly isCompound: boolean
}

const SIGPIPE = 128 + 13

/**
 * The failures that the text does not handle. `||`, `if`, `while`, `until` and `!` handle those of all
 * commands inside them, also in a function. A background job fails only at `wait`. An unchanged
 * function of the built-in library handles its own failures, and returns a status.
 * @param sources all texts that the shell has read
 */
export function unhandledFailures(
  sighting: Sighting,
  sources: readonly string[],
): readonly Failure[] {
  const { calls, status, isError, isRepeated, output } = sighting
  const places = calls.map((call) => findPlace(call, isError))
  if (places.some((place) => place?.context === 'handled')) return []
  // The text of `eval`, a trap or an alias is in no source. Only bash knows whether it is handled.
  if (!isError && places.includes(undefined)) return []
  const command = calls.at(-1)?.command ?? ''
  const place = places.at(-1)
  if (place?.isBuiltIn ?? isOnBuiltInLine(calls.at(-1))) return []
  const members = place?.pipeline ?? [{ command, isSimple: !command.startsWith('(') }]
  // `exit`, and a redirection or an expansion that fails, do not set PIPESTATUS.
  const isOwnStatus = isError || (!isRepeated && /\$(\(\(|\{)/.test(command))
  const isLeftOver = /^exit\b/.test(command) || (isOwnStatus && !sighting.statuses.includes(status))
  const statuses = isLeftOver ? [status] : sighting.statuses
  if (statuses.length !== members.length) {
    return isError && status !== SIGPIPE ? [{ command, status, isCompound: true }] : []
  }
  if (isRepeated && place?.isPipelineOpen) return []
  return members.flatMap(({ command, isSimple }, i) => {
    const status = statuses[i] ?? 0
    // Python ignores SIGPIPE. It prints this error, and exits with a status of its own.
    const hasLostReader =
      output.includes('[Errno 32] Broken pipe') &&
      members.some((reader, k) => k > i && statuses[k] === 0 && STOPS_EARLY.test(reader.command))
    if (status === 0 || status === SIGPIPE || hasLostReader || COUNTS.test(command)) return []
    return [{ command, status, isCompound: !isSimple || runsOthers(command, sources) }]
  })
}

/** After a function has failed, bash reports the line of its call with the function's last command. */
function isOnBuiltInLine(call: Call | undefined): boolean {
  if (call === undefined) return false
  const found = placesIn(call.source).filter(({ lines: [first, last] }) => {
    return first <= call.line && call.line <= last
  })
  return found.length > 0 && found.every(({ isBuiltIn }) => isBuiltIn)
}

const STOPS_EARLY = /^(head|grep|sed|awk|read)\b/
/** `((i++))` has status 1 when `i` was 0. */
const COUNTS = /^(\(\(|let ).*(\+\+|--|[^=!<>]=[^=])/

function runsOthers(command: string, sources: readonly string[]): boolean {
  const [statement] = parse(command).commands
  const name = statement?.command.type === 'Command' ? statement.command.name?.value : ''
  if (name === undefined) return true // x=$(…)
  return (
    readBash(command).commands.some(isStrictShell) ||
    sources.some((source) => readBash(source).functions.has(name))
  )
}

/** A shell that reads a file or its input reports no failure inside. So its status is its own. */
function isStrictShell(command: ShellCommand): boolean {
  if (/^(eval|source|\.)$/.test(command.name)) return true
  const inner = innermost(command)
  const readsScript = ({ name, words }: ShellCommand) =>
    /^(ba)?sh$/.test(name) && !words.some((word) => /^-[a-z]*c$/.test(word))
  const isShell = [command.name, ...command.words].some((word) => /^(bash|ssh)$/.test(word))
  return isShell && inner.length > 0 && !inner.some(readsScript)
}

/** The entry of `mayFail` that declares a failure. */
export function findDeclared({ command, status }: Failure, mayFail: MayFail): string | undefined {
  const forms = formsOf(command).map((form) => `${form} `)
  return Object.keys(mayFail).find((declared) => {
    const [start] = formsOf(declared)
    return mayFail[declared]?.includes(status) && forms.some((form) => form.startsWith(`${start} `))
  })
}

/** The line for `runbook.may-fail` that declares a failure. */
export const declarationOf = ({ command, status }: Failure): string =>
  `${JSON.stringify(formsOf(command).at(-1))}: [${status}]`

/** The words of a command without quotes; then those of what runs behind `ssh` or `sudo`. */
function formsOf(command: string): readonly string[] {
  const [statement] = parse(command).commands
  const isCommand = statement?.command.type === 'Command' && statement.command.name !== undefined
  const [outer] = isCommand ? readBash(command).commands : []
  if (outer === undefined) return [command.replaceAll(/\s+/g, ' ')]
  return [outer, ...innermost(outer).slice(-1)].map(({ name, words }) => [name, ...words].join(' '))
}

/** Where a simple command stands in its source. */
type Place = {
  readonly key: string
  /** The lines that bash may report for it. */
  readonly lines: readonly [first: number, last: number]
  readonly context: Context
  readonly pipeline: readonly { command: string; isSimple: boolean }[] | undefined
  /** Bash starts another simple command of the pipeline after this one. */
  readonly isPipelineOpen: boolean
  /** It is in a function that has the same text in the built-in library. A user may edit a copy. */
  readonly isBuiltIn: boolean
}

/** `before-and`: unhandled, but the ERR trap does not run. */
type Context = 'plain' | 'before-and' | 'handled'

function findPlace({ source, line, command }: Call, isError: boolean): Place | undefined {
  const [statement] = parse(command).commands
  const key = statement && keyOf(statement.command, command)
  const found = placesIn(source).filter(({ key: other, lines: [first, last] }) => {
    return other === key && first <= line && line <= last
  })
  // One line may have the same command twice. A plain one that fails also runs the ERR trap.
  const order: readonly Context[] = isError
    ? ['plain', 'before-and', 'handled']
    : ['before-and', 'handled', 'plain']
  return order.flatMap((context) => found.filter((place) => place.context === context))[0]
}

/** Bash prints a command with its own spaces, quotes and redirections. */
function keyOf(node: SyntaxNode, source: string): string {
  const parts =
    node.type === 'Command' ? [...node.prefix, ...(node.name ? [node.name] : []), ...node.args] : []
  const words = parts.filter(({ type }) => type === 'Word' || type === 'Assignment')
  return (node.type === 'Command' ? words : [node])
    .map(({ pos, end }) => source.slice(pos, end))
    .join('')
    .replace(/(?<=[$<>]\().*/s, '')
    .replaceAll(/[\s\\'"$]|-n /g, '')
    .slice(0, 200)
}

const SIMPLE = /^(Command|TestCommand|ArithmeticCommand)$/
const placesBySource = new Map<string, readonly Place[]>()

function placesIn(source: string): readonly Place[] {
  const known = placesBySource.get(source)
  if (known !== undefined) return known
  const places: Place[] = []
  const lineAt = (at: number) => source.slice(0, at).split('\n').length
  const library = libraryFiles()
    .map((name) => readFileSync(join(RUNBOOK, name), 'utf8'))
    .join('\n')
  const builtIn: SyntaxNode[] = []
  const visit = (node: SyntaxNode, context: Context, parent?: SyntaxNode, outer?: Place): void => {
    if (node.type === 'Function' && library.includes(`\n${source.slice(node.pos, node.end)}`)) {
      builtIn.push(node)
    }
    let place = outer
    if (SIMPLE.test(node.type)) {
      const members = parent?.type === 'Pipeline' ? parent.commands : undefined
      const [first, last] = outer?.lines ?? [lineAt(node.pos), lineAt(node.end)]
      place = {
        key: keyOf(node, source),
        // In $(…), bash counts on from the last line of the outer command.
        lines: [first, outer ? 2 * last - first : last],
        context,
        pipeline: members?.map(({ type, pos, end }) => {
          return { command: source.slice(pos, end), isSimple: SIMPLE.test(type) }
        }),
        isPipelineOpen:
          members?.some(({ type, pos }) => pos > node.pos && SIMPLE.test(type)) ?? false,
        isBuiltIn: builtIn.some(({ pos, end }) => pos <= node.pos && node.end <= end),
      }
      places.push(place)
    }
    forEachChild(node, (child) => visit(child, contextOf(child, node, context), node, place))
  }
  visit(parse(source), 'plain')
  placesBySource.set(source, places)
  return places
}

/** Whether the text handles a failure of `child`. `outer`: the context of `parent`. */
export function contextOf(child: SyntaxNode, parent: SyntaxNode, outer: Context): Context {
  if (parent.type === 'Function') return 'plain' // its caller decides
  if (outer === 'handled') return outer
  if ('clause' in parent && child === parent.clause) return 'handled'
  if (parent.type === 'Statement' && parent.background) return 'handled'
  if (parent.type === 'Coproc') return 'handled'
  if (parent.type === 'Pipeline' && parent.prefixes.some(({ type }) => type === 'Negation')) {
    return 'handled'
  }
  if (parent.type !== 'AndOr') return outer
  const following = parent.operators.slice(
    parent.commands.findIndex(({ pos }) => pos === child.pos),
  )
  if (following.includes('||')) return 'handled'
  return following.length > 0 ? 'before-and' : outer
}
