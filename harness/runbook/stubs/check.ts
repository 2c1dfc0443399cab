import { parse } from 'node:path'
import { readOptions } from '../../cluster/stubs/options.ts'
import {
  type Nested,
  NotOnNode,
  type Place,
  type Stub,
  Unsupported,
} from '../../cluster/stubs/stub.ts'
import { joinParts } from '../../lib/explained-error.ts'
import { INPUT_LIMITS } from '../../lib/input-limits.ts'
import { scanUserFile } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { SiteNames } from '../../spec/site-names.ts'
import { readBash, type ShellCommand } from '../bash.ts'
import { resolveScriptPath } from '../files.decide.ts'
import { readIfFile } from '../files.ts'
import { listPrograms } from '../import/program.ts'
import { type Procedure, type ProcedureStep, shortenPath } from '../procedure.ts'
import { findStub } from './table.ts'

/** A call that its stub does not support, in a procedure or in a file that it sources. */
export type UnsupportedCall = {
  readonly path: string
  readonly line: number
  /** The command as written in the file. */
  readonly text: string
  readonly error: Unsupported
  /** The call came from a script file, in which no substitution applies. */
  readonly isInProgram?: true
}

/**
 * Checks the calls of stubs without running anything, also inside `ssh`, `sudo`, `bash -c`, functions
 * and sourced files. Programs, and arguments with a `$variable`, are checked only at run time.
 * @param stubs the target's stubs
 * @param entry the procedure's key below `runbook.procedures`
 * @throws {WrongInput} with file, line and the lines to add to the project file
 */
export function checkStubCalls(
  { path, folders, before, steps }: Procedure,
  site: SiteNames,
  stubs: readonly Stub[],
  entry?: string,
): void {
  const checker = new StubCallChecker(folders.start, site, stubs)
  const check = (block: string, host: Host, line: number) =>
    checker.script(block, host, ({ text }) => locate(path, line, text))
  for (const block of before) check(block, 'operator', 1)
  for (const { login, blocks, host, line } of steps) {
    if (login) check(`${login.text} true`, 'operator', login.line)
    for (const block of blocks) check(block, host ? 'node' : 'operator', line)
  }
  const strangers = steps.flatMap((step) => findUnknownUser(path, step, site) ?? [])
  const withoutShell = new Map(
    steps.flatMap((step) => findMissingShell(path, step, site)).map((call) => [call.line, call]),
  )
  const calls = [...strangers, ...withoutShell.values(), ...checker.found.values()]
  if (calls.length === 0) return
  // Show only the first proposed entry for each message, because later ones may contradict it.
  const isFirst = (call: UnsupportedCall) =>
    call === calls.find(({ error }) => error.message === call.error.message)
  const shown = calls.filter((call) => call.error.declaration === undefined || isFirst(call))
  throw new WrongInput(
    shown.map((call) => joinParts(describeUnsupported(call, entry))).join('\n\n'),
  )
}

/** Formats the error for an unsupported call: location, reason, and a project-file entry. */
export function describeUnsupported(
  { path, line, text, error, isInProgram }: UnsupportedCall,
  entry = path,
) {
  const hosts = `runbook:\n  procedures:\n    ${parse(entry).name}:\n      hosts: down # or survivor, or the names of nodes`
  const declaration = error instanceof NotOnNode ? hosts : error.declaration
  const substitution = `runbook:\n  substitutions:\n    ${JSON.stringify(text)}: COMMAND`
  const replace = isInProgram
    ? `A program of this step called "${text}", and substitutions do not apply in programs. Change that call, or drill a copy of the program without it`
    : `Add a substitution to the project file ("true" skips the command):\n${substitution}`
  const hint =
    declaration === undefined
      ? replace
      : `If the procedure is right, add to the project file:\n${declaration}`
  return { because: `${shortenPath(path)}:${line}: ${error.message}`, hint }
}

/** Reports a step that runs after `su - NAME` on a host without that user. */
function findUnknownUser(
  path: string,
  { user, host, line }: ProcedureStep,
  site: SiteNames,
): UnsupportedCall | undefined {
  const users = host ? ['root', site.login, site.user] : ['root']
  if (user === undefined || users.includes(user)) return undefined
  const error = host
    ? new Unsupported(`this step runs as ${user}, and the nodes have only ${users.join(', ')}`, {
        declaration: `site:\n  user: ${user}`,
      })
    : new NotOnNode(`su ${user}`)
  return { path, line, text: user, error }
}

/** Reports `su - vault`, which exits at once: the service user's shell is `/bin/false`. */
function findMissingShell(
  path: string,
  { user, host, accountShell }: ProcedureStep,
  site: SiteNames,
): readonly UnsupportedCall[] {
  const hasShell = user !== site.user || user === site.login || user === 'root'
  if (!host || accountShell === undefined || hasShell) return []
  const error = new Unsupported(
    `"${accountShell.text}" opens no shell, because the service user has /bin/false, as in the official packages; "sudo -u ${user} bash" opens one`,
    {
      declaration: `runbook:\n  substitutions:\n    ${JSON.stringify(accountShell.text)}: sudo -u ${user} bash`,
    },
  )
  return [{ path, ...accountShell, error }]
}

/**
 * Locates the command that made a stub call at run time, or the step if the command is ambiguous.
 * @param words the program and its arguments
 */
export function locateStubCall(
  path: string,
  step: ProcedureStep | undefined,
  words: readonly string[],
): Source {
  const program = new RegExp(`\\b${RegExp.escape(words[0] ?? '')}\\b`)
  const { commands } = readBash(step?.blocks.join('\n') ?? '')
  const calls = commands.filter(({ text }) => program.test(text))
  const withAllWords = calls.filter(({ text }) => words.every((word) => text.includes(word)))
  const [only, second] = calls.length > 1 ? withAllWords : calls
  const source = locate(path, step?.line ?? 1, only && !second ? only.text : words.join(' '))
  const hasProgram = listPrograms(step?.blocks.join('\n') ?? '').length > 0
  return hasProgram && calls.length === 0 ? { ...source, isInProgram: true } : source
}

/** Finds the first line with this text at or after line `start`. Falls back to `start`. */
function locate(path: string, start: number, text: string): Source {
  const [first = ''] = text.split('\n')
  const lines = scanUserFile(path).split(/\r\n?|\n/)
  const index = lines.findIndex((line, i) => i + 1 >= start && line.includes(first.trim()))
  return { path, line: index === -1 ? start : index + 1, text }
}

type Source = Omit<UnsupportedCall, 'error'>
type Host = Place['host']
type Call = Pick<ShellCommand, 'input' | 'stdin'> & {
  readonly words: readonly string[]
  readonly source: () => Source
}

const isVariable = (word: string): boolean => /[$`*]|\{.*(,|\.\.).*\}/.test(word)

/** Wrappers that run another command, with the options of each. */
const RUNNERS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  command: {},
  exec: {},
  nohup: {},
  time: { flag: '-p' },
  nice: { value: '-n=' },
  env: { flag: '-i', value: '-u=' },
  timeout: { flag: '--foreground --preserve-status', value: '-k -s --kill-after --signal=' },
}

/** Each refused call needs a search for its line. */
const MAX_REFUSALS = 100

class StubCallChecker {
  /** The unsupported calls, keyed by file, line and message to drop duplicates. */
  readonly found = new Map<string, UnsupportedCall>()
  readonly #folder: string
  readonly #site: SiteNames
  readonly #stubs: readonly Stub[]
  readonly #functions = new Map<string, readonly Call[]>()
  /** The functions and scripts that are being visited, to stop endless recursion. */
  readonly #open = new Set<string>()
  /** The calls that were checked. Functions that call each other twice would take exponential time. */
  readonly #checked = new Set<string>()
  #depth = 0
  #refusals = 0

  constructor(folder: string, site: SiteNames, stubs: readonly Stub[]) {
    this.#folder = folder
    this.#site = site
    this.#stubs = stubs
  }

  /** Checks each call in a script. Commands without input of their own inherit `input`. */
  script(
    text: string,
    host: Host,
    toSource: (command: ShellCommand) => Source,
    input?: Call['input'],
  ): void {
    const { commands, functions } = readBash(text)
    const byFunction = Map.groupBy(commands, ({ inFunction }) => inFunction)
    const listCalls = (name: string | undefined) =>
      (byFunction.get(name) ?? []).map((command) => ({
        words: [command.name, ...command.words],
        // Inside a function, assume that the caller provides standard input.
        input: command.input ?? input ?? (name === undefined ? undefined : ('loop' as const)),
        stdin: command.stdin,
        source: () => toSource(command),
      }))
    for (const name of functions) this.#functions.set(name, listCalls(name))
    if (functions.size > 0) this.#checked.clear()
    for (const call of listCalls(undefined)) this.#call(call, host)
  }

  #call(call: Call, host: Host): void {
    if (++this.#depth > INPUT_LIMITS.nesting) {
      const { path, line } = call.source()
      throw new WrongInput(
        `${shortenPath(path)}:${line}: the commands are nested more than ${INPUT_LIMITS.nesting} levels deep`,
      )
    }
    const [path = '', ...args] = call.words
    const body = this.#functions.get(path)
    const name = path.replace(/^(\/usr)?\/s?bin\//, '')
    if (body !== undefined) this.#function(body, call, host)
    else if (Object.hasOwn(RUNNERS, name)) this.#runner(name, call, host)
    else if (/^(bash|sh)$/.test(name)) this.#shell(call, host)
    else if (/^(\.|source)$/.test(name)) this.#file(args[0] ?? '', call, host)
    else if (name === 'eval') this.#nested({ command: args.join(' ') }, call, host)
    else this.#stub(name, call, host)
    this.#depth--
  }

  /** Checks a function's body. `"$@"` expands to the arguments, unless the function changes them. */
  #function(body: readonly Call[], { words: [name = '', ...args] }: Call, host: Host): void {
    const isKept = !body.some(({ words: [first] }) => first === 'shift' || first === 'set')
    const key = JSON.stringify([name, args, host])
    if (this.#checked.has(key)) return
    this.#once(name, () => {
      this.#checked.add(key)
      for (const call of body) {
        const words = call.words.flatMap((word) => (isKept && word === '$@' ? args : word))
        this.#call({ ...call, words }, host)
      }
    })
  }

  #stub(name: string, call: Call, host: Host): void {
    const stub = findStub(name, this.#stubs)
    const args = call.words.slice(1)
    const place = { site: this.#site, host, isVariable, lacksInput: call.input === undefined }
    try {
      const parsed = stub?.parse(args, place, name)
      const nested = stub?.nested?.(parsed)
      if (nested !== undefined) this.#nested(nested, call, host)
    } catch (error) {
      if (!(error instanceof Unsupported)) throw error
      if (isVariable(error.word ?? args.join(' ')) || ++this.#refusals > MAX_REFUSALS) return
      const source = call.source()
      this.found.set(`${source.path}:${source.line} ${error.message}`, { ...source, error })
    }
  }

  #nested({ command, host: target }: Nested, call: Call, from: Host): void {
    const host = target === undefined ? from : this.#classifyHost(target)
    // Without a command, `ssh` and `sudo -i` start a shell that reads their input.
    if (command.length === 0) this.#shell({ ...call, words: ['bash'] }, host)
    else if (typeof command !== 'string') this.#call({ ...call, words: command }, host)
    else {
      const [only, second] = readBash(command).commands
      if (only !== undefined && second === undefined && only.input === undefined) {
        this.#call({ ...call, words: [only.name, ...only.words] }, host)
      } else this.script(command, host, call.source, call.input)
    }
  }

  #classifyHost(target: string): Host {
    if (isVariable(target)) return 'unknown'
    const isNode = this.#site.hosts.some((host) => host.split('.')[0] === target.split('.')[0])
    if (target === this.#site.balancerHost) return 'balancer'
    return isNode ? 'node' : 'unknown'
  }

  #runner(name: string, call: Call, host: Host): void {
    try {
      const { operands } = readOptions(name, call.words.slice(1), RUNNERS[name] ?? {}, 'operand')
      const start = operands.findIndex((word) => !/^\w+=/.test(word))
      const words = operands.slice(name === 'timeout' ? start + 1 : start)
      if (start !== -1) this.#call({ ...call, words }, host)
    } catch (error) {
      // Wrappers are real programs, so an unlisted option such as `command -v` is not an error.
      if (!(error instanceof Unsupported)) throw error
    }
  }

  #shell(call: Call, host: Host): void {
    const args = call.words.slice(1)
    const has = (letter: string) => args.some((arg) => new RegExp(`^-[a-z]*${letter}`).test(arg))
    const operand = args.find(
      (arg, i) => !arg.startsWith('-') && !/^-\w*o$/.test(args[i - 1] ?? ''),
    )
    const { stdin } = call
    if (operand !== undefined && !has('s')) {
      if (has('c')) this.script(operand, host, call.source, call.input)
    } else if (stdin !== undefined && 'text' in stdin)
      this.script(stdin.text, host, call.source, 'loop')
  }

  #file(written: string, { input }: Call, host: Host): void {
    const path = resolveScriptPath(this.#folder, written)
    const text = readIfFile(path)
    if (!text) return
    this.#once(path, () =>
      this.script(text, host, ({ line, text }) => ({ path, line, text }), input),
    )
  }

  #once(name: string, follow: () => void): void {
    if (this.#open.has(name)) return
    this.#open.add(name)
    follow()
    this.#open.delete(name)
  }
}
