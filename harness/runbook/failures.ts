import type { SyntaxNode } from 'unbash'
import { createLineFinder } from '../lib/line-finder.ts'
import { forEachChild, parse, readBash, type ShellCommand, unwrapCommand } from './bash.ts'

/** Exit statuses that are harmless, by the first words of a command: `{ 'vault status': [2] }`. */
export type MayFail = Readonly<Record<string, readonly number[]>>

/** A frame of the shell's call stack. `source` is the whole script that contains the command. */
export type StackFrame = {
  readonly source: string
  readonly line: number
  readonly command: string
}

/** The state of the shell that `strict.sh` reports after a command. */
export type StatusReport = {
  /** The call stack, from the outermost function or shell call to the command itself. */
  readonly calls: readonly StackFrame[]
  /** `$?` */
  readonly status: number
  /** `PIPESTATUS` */
  readonly statuses: readonly number[]
  /** The ERR trap has run. */
  readonly isError: boolean
  /** True if the statuses have not changed, so they may be left over from an earlier command. */
  readonly isRepeated: boolean
  /** The end of what the step has printed. */
  readonly output: string
}

export type Failure = {
  readonly command: string
  readonly status: number
  /** True for a function call, subshell or the like, whose status comes from an inner command. */
  readonly isCompound: boolean
  /** True for a try of a retry loop, or a command inside one. See `listRetries`. */
  readonly isRetried?: boolean
}

const SIGPIPE = 128 + 13

/**
 * Returns the failures that the procedure does not handle. `||`, `if`, `while`, `until` and `!`
 * handle the failures of all commands that they test, also inside functions. So does `&&` after a
 * test, as in `[ -f x ] && rm x`. `! COMMAND` fails if the command succeeds.
 * @param sources all scripts that the shell has read
 */
export function findUnhandledFailures(
  sighting: StatusReport,
  sources: readonly string[],
): readonly Failure[] {
  const { calls, status, isError, isRepeated, output } = sighting
  const places = calls.map((call) => findCommandSite(call, isError))
  // After `COMMAND &`, the statuses are not those of the command.
  if (places.slice(0, -1).some(isHandled) || places.at(-1)?.background === 'job') return []
  if (isHandled(places.at(-1))) return findPassedNegativeTest(sighting, places.at(-1))
  // Commands from `eval`, a trap or an alias cannot be located, so rely on the ERR trap for them.
  if (!isError && places.includes(undefined)) return []
  const command = calls.at(-1)?.command ?? ''
  const place = places.at(-1)
  const isRetried = places.some((each) => each?.retry !== undefined)
  const members = place?.pipeline ?? [{ command, isSimple: !command.startsWith('(') }]
  // PIPESTATUS is stale after `exit`, a failed redirection or a failed expansion, so use $? then.
  const isOwnStatus = isError || (!isRepeated && /\$(\(\(|\{)/.test(command))
  const isLeftOver = /^exit\b/.test(command) || (isOwnStatus && !sighting.statuses.includes(status))
  const statuses = isLeftOver ? [status] : sighting.statuses
  if (statuses.length !== members.length) {
    return isError && status !== SIGPIPE ? [{ command, status, isCompound: true, isRetried }] : []
  }
  if (isRepeated && place?.isPipelineOpen) return []
  return members.flatMap(({ command, isSimple }, i) => {
    const status = statuses[i] ?? 0
    // Treat Python's "Broken pipe" error like SIGPIPE, which Python ignores.
    const hasLostReader =
      output.includes('[Errno 32] Broken pipe') &&
      members.some((reader, k) => k > i && statuses[k] === 0 && STOPS_EARLY.test(reader.command))
    if (status === 0 || status === SIGPIPE || hasLostReader || COUNTS.test(command)) return []
    return [{ command, status, isCompound: !isSimple || runsOthers(command, sources), isRetried }]
  })
}

const isHandled = (place?: CommandSite): boolean =>
  place?.context === 'handled' || place?.context === 'guard'

/** Whether the script handles a failure of the last command of this stack. */
export const isFailureHandled = (calls: readonly StackFrame[]): boolean =>
  calls.some((call) => isHandled(findCommandSite(call, true)))

/** Whether the last command of this stack runs in a background job. */
export const isInBackground = (calls: readonly StackFrame[]): boolean =>
  calls.some((call) => findCommandSite(call, true)?.background !== undefined)

/** Returns the failure of a background job that has ended with this status, if it is one. */
export function findJobFailure(
  calls: readonly StackFrame[],
  status: number,
  sources: readonly string[],
): Failure | undefined {
  const last = calls.at(-1)
  if (last === undefined || status === 0 || status === SIGPIPE) return undefined
  if (isFailureHandled(calls) || !isInBackground(calls)) return undefined
  const members = findCommandSite(last, true)?.pipeline ?? [last]
  const command = members.map((each) => each.command).join(' | ')
  return { command, status, isCompound: members.some((it) => runsOthers(it.command, sources)) }
}

/** Returns the failure of `! COMMAND` if the command has succeeded. `set -e` ignores that. */
function findPassedNegativeTest(
  { calls, status, statuses }: StatusReport,
  place: CommandSite | undefined,
): readonly Failure[] {
  if (!place?.mustFail || place.isPipelineOpen || status !== 1 || statuses.at(-1) !== 0) return []
  const members = place.pipeline ?? calls.slice(-1)
  return [
    {
      command: `! ${members.map(({ command }) => command).join(' | ')}`,
      status,
      isCompound: false,
    },
  ]
}

/**
 * Returns the calls that will end with the status of a false guard, because it is the last statement
 * of their function or script, as in `ssh vault-1 '[ -f x ] && rm x'`.
 */
export function findGuardedCalls({ calls, isError }: StatusReport): readonly string[] {
  const last = calls.at(-1)
  const site = last && findCommandSite(last, isError)
  if (site?.context !== 'guard' || !site.isInLastStatement) return []
  return calls.slice(0, -1).map(({ command }) => command)
}

/**
 * Whether the command is a negative test, such as `! vault write …`, or a part of one. In
 * `if ! vault write …`, the `!` only selects the branch that handles an error.
 */
export const isNegativeTest = ({ calls, isError }: StatusReport): boolean =>
  calls.some((call) => findCommandSite(call, isError)?.isNegated)

/** The left side of `COMMAND && break` in a loop, with its line in the script, from 1. */
export type Retry = { readonly command: string; readonly line: number }

/**
 * Lists the retries of a script whose first failed try stops the procedure. The drill cannot let
 * them continue: the shell reports only failures, and such a loop also goes on to the next command
 * if all tries have failed.
 */
export function listRetries(source: string): readonly Retry[] {
  const own = listCommandSites(source).flatMap(({ retry }) => retry ?? [])
  const nested = readBash(source).commands.flatMap(({ name, words, line }) => {
    const isShell = [name, ...words].some((word) => /^(bash|ssh)$/.test(word))
    return (isShell ? words.flatMap(listRetries) : []).map((retry) => ({ ...retry, line }))
  })
  return [...new Map([...own, ...nested].map((each) => [each.line + each.command, each])).values()]
}

/** A retry loop that the strict shell accepts, and that fails if no try succeeds. */
export const RETRY_LOOP =
  'tries=0; until COMMAND; do [ $((++tries)) -lt 5 ] || exit 1; sleep 2; done'

/** What to write in place of a retry of `listRetries`. */
export const RETRY_ADVICE = `A failure before && stops the procedure, so this loop never tries again. Write a loop that fails only after its last try: ${RETRY_LOOP}`

const STOPS_EARLY = /^(head|grep|sed|awk|read)\b/
/** Matches arithmetic assignments, whose status is not a failure: `((i++))` returns 1 for 0. */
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

/** Whether a command runs a nested script whose failures `strict.sh` reports individually. */
function isStrictShell(command: ShellCommand): boolean {
  if (/^(eval|source|\.)$/.test(command.name)) return true
  const inner = unwrapCommand(command)
  const readsScript = ({ name, words }: ShellCommand) =>
    /^(ba)?sh$/.test(name) && !words.some((word) => /^-[a-z]*c$/.test(word))
  const isShell = [command.name, ...command.words].some((word) => /^(bash|ssh)$/.test(word))
  return isShell && inner.length > 0 && !inner.some(readsScript)
}

/** Returns the key of `mayFail` that declares this failure harmless, if any. */
export function findDeclared({ command, status }: Failure, mayFail: MayFail): string | undefined {
  const forms = listCommandForms(command).map((form) => `${form} `)
  return Object.keys(mayFail).find((declared) => {
    const [start] = listCommandForms(declared)
    return mayFail[declared]?.includes(status) && forms.some((form) => form.startsWith(`${start} `))
  })
}

/** Formats the `runbook.may-fail` entry that would declare this failure harmless. */
export const formatMayFailEntry = ({ command, status }: Failure): string =>
  `${JSON.stringify(listCommandForms(command).at(-1))}: [${status}]`

/** Returns the unquoted command twice: whole, and without wrappers such as `ssh` and `sudo`. */
function listCommandForms(command: string): readonly string[] {
  const [statement] = parse(command).commands
  const isCommand = statement?.command.type === 'Command' && statement.command.name !== undefined
  const [outer] = isCommand ? readBash(command).commands : []
  if (outer === undefined) return [command.replaceAll(/\s+/g, ' ')]
  return [outer, ...unwrapCommand(outer).slice(-1)].map(({ name, words }) =>
    [name, ...words].join(' '),
  )
}

/** The position and context of a simple command in its script. */
type CommandSite = {
  readonly key: string
  /** The range of line numbers that bash may report for the command. */
  readonly lines: readonly [first: number, last: number]
  readonly context: FailureContext
  /** True below a `!` that is not in the condition of `if`, `while` or `until`. */
  readonly isNegated: boolean
  /** True for `! COMMAND` whose status nothing tests, so the command is meant to fail. */
  readonly mustFail: boolean
  readonly pipeline: readonly { command: string; isSimple: boolean }[] | undefined
  /** True if another simple command follows in the same pipeline. */
  readonly isPipelineOpen: boolean
  /** False for `TEST && return 0`, whose status is meant for the caller. */
  readonly isInLastStatement: boolean
  /** The retry to which the command belongs, unless the script handles its failure. */
  readonly retry: Retry | undefined
  /** `job` for `COMMAND &` and the members of `A | B &`, and `inside` for any other command below `&`. */
  readonly background: 'job' | 'inside' | undefined
}

/**
 * Whether a script handles a failure. `before-and` is the left side of `&&`, where a failure is
 * unhandled but does not trigger the ERR trap. A `guard` is a test in that place, and is handled.
 */
type FailureContext = 'plain' | 'before-and' | 'guard' | 'handled'

function findCommandSite(
  { source, line, command }: StackFrame,
  isError: boolean,
): CommandSite | undefined {
  const [statement] = parse(command).commands
  const key = statement && normalizeCommand(statement.command, command)
  const found = listCommandSites(source).filter(({ key: other, lines: [first, last] }) => {
    return other === key && first <= line && line <= last
  })
  // If a line has the same command twice and the ERR trap ran, prefer the unhandled occurrence.
  const order: readonly FailureContext[] = isError
    ? ['plain', 'before-and', 'guard', 'handled']
    : ['before-and', 'guard', 'handled', 'plain']
  return order.flatMap((context) => found.filter((place) => place.context === context))[0]
}

/** Normalizes a command for comparison, because bash reformats spaces, quotes and redirections. */
function normalizeCommand(node: SyntaxNode, source: string): string {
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
const LOOP = /^(For|ArithmeticFor|While)$/
const placesBySource = new Map<string, readonly CommandSite[]>()

function listCommandSites(source: string): readonly CommandSite[] {
  const known = placesBySource.get(source)
  if (known !== undefined) return known
  const places: CommandSite[] = []
  const lineAt = createLineFinder(source)
  const [conditions, negated] = [new Set<SyntaxNode>(), new Set<SyntaxNode>()]
  const inLoop = new Set<SyntaxNode>()
  const asserted = new Set<SyntaxNode | undefined>()
  const retries = new Map<SyntaxNode | undefined, Retry>()
  const backgrounds = new Map<SyntaxNode | undefined, CommandSite['background']>()
  const visit = (
    node: SyntaxNode,
    context: FailureContext,
    parent?: SyntaxNode,
    outer?: CommandSite,
  ): void => {
    let place = outer
    if (parent && (conditions.has(parent) || isCondition(node, parent))) conditions.add(node)
    if ((parent && negated.has(parent)) || (hasNegation(node) && !conditions.has(node))) {
      negated.add(node)
    }
    if (hasNegation(node) && context === 'plain') asserted.add(node)
    const isRepeated = parent && (inLoop.has(parent) || LOOP.test(parent.type))
    if (isRepeated && node.type !== 'Function') inLoop.add(node)
    const tried = inLoop.has(node) ? findTriedText(node, source) : undefined
    const retry = tried ? { command: tried, line: lineAt(node.pos) } : retries.get(parent)
    if (retry) retries.set(node, retry)
    const above = backgrounds.get(parent)
    const isJob =
      (node.type === 'Statement' && node.background) ||
      (above === 'job' && /^(Statement|Pipeline)$/.test(parent?.type ?? ''))
    if (node.type !== 'Function') backgrounds.set(node, isJob ? 'job' : above && 'inside')
    if (SIMPLE.test(node.type)) {
      const members = parent?.type === 'Pipeline' ? parent.commands : undefined
      const [first, last] = outer?.lines ?? [lineAt(node.pos), lineAt(node.end)]
      place = {
        key: normalizeCommand(node, source),
        // Inside $(…), bash numbers lines starting at the last line of the outer command.
        lines: [first, outer ? 2 * last - first : last],
        context,
        isNegated: negated.has(node),
        mustFail: asserted.has(parent),
        pipeline: members?.map(({ type, pos, end }) => {
          return { command: source.slice(pos, end), isSimple: SIMPLE.test(type) }
        }),
        isPipelineOpen:
          members?.some(({ type, pos }) => pos > node.pos && SIMPLE.test(type)) ?? false,
        isInLastStatement:
          !/\b(return|exit)( 0)?$/.test(source.slice(0, parent?.end)) &&
          /^([\s;]|done|fi)*($|\})/.test(source.slice(parent?.end)),
        retry: context === 'before-and' ? retry : undefined,
        background: backgrounds.get(node),
      }
      places.push(place)
    }
    forEachChild(node, (child) =>
      visit(child, getFailureContext(child, node, context), node, place),
    )
  }
  visit(parse(source), 'plain')
  placesBySource.set(source, places)
  return places
}

/** Returns `COMMAND` if the node is `COMMAND && break`, or leaves its loop in a similar way. */
function findTriedText(node: SyntaxNode, source: string): string | undefined {
  if (node.type !== 'AndOr' || node.operators.at(-1) !== '&&') return undefined
  const [tried, last] = node.commands.slice(-2)
  return tried && last && endsWithSuccess(last) ? source.slice(node.pos, tried.end) : undefined
}

/** Matches `break`, `exit 0`, `return` and `{ …; break; }`. `COMMAND && exit 1` is no retry. */
function endsWithSuccess(node: SyntaxNode): boolean {
  if (node.type === 'BraceGroup') {
    return node.body.commands.some(({ command }) => endsWithSuccess(command))
  }
  if (node.type !== 'Command') return false
  const text = [node.name, ...node.args].map((word) => word?.text).join(' ')
  return /^(break( \d+)?|(exit|return)( 0)?)$/.test(text)
}

/** Returns how a failure of `child` is treated. `outer` is the context of `parent`. */
function getFailureContext(
  child: SyntaxNode,
  parent: SyntaxNode,
  outer: FailureContext,
): FailureContext {
  if (parent.type === 'Function') return 'plain' // the call site decides
  if (outer === 'handled' || outer === 'guard') return 'handled'
  if (isCondition(child, parent) || hasNegation(parent)) return 'handled'
  if (parent.type === 'Coproc') return 'handled'
  if (parent.type !== 'AndOr') return outer
  const following = parent.operators.slice(
    parent.commands.findIndex(({ pos }) => pos === child.pos),
  )
  if (following.includes('||')) return 'handled'
  // In `[ a ] && [ b ]` and `[ a ] && echo OK`, no action depends on the test: it is an assertion.
  if (
    isTest(child) &&
    following.length > 0 &&
    parent.commands.slice(-following.length).some(isAction)
  )
    return 'guard'
  return following.length > 0 ? 'before-and' : outer
}

const isCondition = (child: SyntaxNode, parent: SyntaxNode): boolean =>
  'clause' in parent && child === parent.clause

const hasNegation = (node: SyntaxNode): boolean =>
  node.type === 'Pipeline' && node.prefixes.some(({ type }) => type === 'Negation')

function isTest(node: SyntaxNode): boolean {
  if (node.type !== 'Command')
    return node.type === 'TestCommand' || node.type === 'ArithmeticCommand'
  return /^(\[ |test |command -v$)/.test(`${node.name?.value} ${node.args[0]?.text}`)
}

function isAction(node: SyntaxNode): boolean {
  const prints = node.type === 'Command' && /^(echo|printf)$/.test(node.name?.value ?? '')
  return prints ? node.redirects.length > 0 : !isTest(node)
}
