import type * as Unbash from 'unbash'
import type { Command, SyntaxNode, Word } from 'unbash'
import { INPUT_LIMITS } from '../lib/input-limits.ts'
import { createLineFinder } from '../lib/line-finder.ts'
import { loadOnUse } from '../lib/load-on-use.ts'
import { memoize } from '../lib/memoize.ts'

const unbash = loadOnUse<typeof Unbash>('unbash')
export const forEachChild: typeof Unbash.forEachChild = (...args) => unbash().forEachChild(...args)

export const TOO_DEEP = `the code is nested more than ${INPUT_LIMITS.nesting} levels deep`

/** Parses Bash. A script that is nested too deeply has an error, and no commands. */
export function parse(text: string): ReturnType<typeof Unbash.parse> {
  const { nesting } = INPUT_LIMITS
  const script = unbash().parse(text)
  // A chain of operators has no nested statements, but its tree is deep too.
  const deep = listNodes(script).find(({ level, depth }) => level > nesting || depth > 16 * nesting)
  if (deep === undefined) return script
  return { ...script, commands: [], errors: [{ pos: deep.node.pos, message: TOO_DEEP }] }
}

/** Yields each node in source order, with the number of statements and of nodes down to it. */
export function* listNodes(root: SyntaxNode) {
  const pending = [{ node: root, level: 0, depth: 0 }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    yield next
    const children: SyntaxNode[] = []
    forEachChild(next.node, (child) => void children.push(child))
    for (const node of children.reverse()) {
      const level = next.level + Number(node.type === 'Statement')
      pending.push({ node, level, depth: next.depth + 1 })
    }
  }
}

/** The result of the static analysis of a Bash block. */
export type Script = {
  /** The first syntax error, such as `unterminated single quote`. Lines count from 1. */
  readonly problem?: { readonly line: number; readonly why: string } | undefined
  readonly commands: readonly ShellCommand[]
  readonly functions: ReadonlySet<string>
  /** The variables that the block reads without a default: `$name`, but not `${name:-other}`. */
  readonly used: ReadonlySet<string>
  /** All assignments in source order, including those by `for`, `read` and `local`. */
  readonly assigned: readonly Variable[]
}

export type Variable = {
  readonly name: string
  /** The line of the assignment. */
  readonly line: number
  /** The words of the value as written. Empty if the value is known only at run time. */
  readonly values: readonly string[]
  /** True if the assignment applies to one command only: `NAME=value command`. */
  readonly isTemporary: boolean
  /** The name of the enclosing function. */
  readonly inFunction: string | undefined
}

export type ShellCommand = {
  readonly name: string
  /** The arguments, without quotes. Variables are not expanded. */
  readonly words: readonly string[]
  /** The command as written in the block. */
  readonly text: string
  /** Line of the block, from 1. */
  readonly line: number
  /** Whose standard input is piped or redirected: the command's `own`, or an enclosing `loop`'s. */
  readonly input?: 'own' | 'loop' | undefined
  /** The here-document, here-string or file that is redirected to standard input. */
  readonly stdin?: { readonly text: string } | { readonly file: string } | undefined
  /** The name of the enclosing function. */
  readonly inFunction?: string | undefined
  /** The remote host, if the command runs through `ssh`. */
  readonly host?: string | undefined
}

/**
 * Parses a Bash block. A syntax error is returned in `problem`, and never thrown. Without the cache,
 * a suite would parse `start.sh` for each scenario.
 */
export const readBash: (text: string) => Script = memoize(parseBash)

function parseBash(text: string): Script {
  const commands: ShellCommand[] = []
  const functions = new Set<string>()
  const used = new Set<string>()
  const assigned: Variable[] = []
  const problems: (readonly [at: number, problem: string])[] = []
  const lineAt = createLineFinder(text)
  const temporary = new Set<SyntaxNode>()
  const visit = (node: SyntaxNode, outer: ShellCommand['input'], inFunction?: string): void => {
    const input = 'redirects' in node && node.redirects.some(isInput) ? 'own' : outer
    for (const each of listAssignments(node)) {
      const isTemporary = temporary.has(node)
      assigned.push({ ...each, line: lineAt(node.pos), isTemporary, inFunction })
    }
    switch (node.type) {
      case 'Command': {
        const { name, pos, end } = node
        const words = listCommandWords(node)
        if (name === undefined) break
        for (const each of node.prefix) temporary.add(each)
        const parsed = { name: name.value, words, text: text.slice(pos, end), line: lineAt(pos) }
        commands.push({ ...parsed, input, stdin: findStdin(node), inFunction })
        break
      }
      case 'Function':
        functions.add(node.name.value)
        break
      case 'HereDoc':
        if (node.closing === undefined) problems.push([node.pos, 'unterminated here-document'])
        break
      case 'SimpleExpansion':
        used.add(node.text.slice(1))
        break
      case 'ParameterExpansion':
        if (node.operation?.type !== 'Default') used.add(node.parameter)
        break
    }
    const inner = node.type === 'Command' ? undefined : input && 'loop'
    const piped = node.type === 'Pipeline' ? new Set<SyntaxNode>(node.commands.slice(1)) : undefined
    forEachChild(node, (child) =>
      visit(
        child,
        piped?.has(child) ? 'own' : inner,
        node.type === 'Function' ? node.name.value : inFunction,
      ),
    )
  }
  const script = parse(text)
  for (const { pos, message } of script.errors ?? []) problems.push([pos, message])
  visit(script, undefined)
  const [first] = problems
  return {
    problem: first && { line: lineAt(first[0]), why: first[1] },
    commands,
    functions,
    used: new Set([...used].filter((name) => /^[A-Za-z_]\w*$/.test(name))),
    assigned,
  }
}

/** Lists the variables that a syntax node assigns, ignoring its children. */
function listAssignments(node: SyntaxNode): readonly Pick<Variable, 'name' | 'values'>[] {
  const assign = (name: string, words: readonly Word[] = []) => ({
    name,
    values: words.flatMap(({ value }) => (/[`(]/.test(value) ? [] : value.split(/\s+/))),
  })
  switch (node.type) {
    case 'Command': {
      const declares = /^(read|local|declare|mapfile|readarray)$/.test(node.name?.value ?? '')
      return declares ? listCommandWords(node).map((word) => assign(word)) : []
    }
    case 'Assignment':
      return [assign(node.name, 'elements' in node.value ? node.value.elements : [node.value])]
    case 'FileDescriptorVariable':
      return [assign(node.name)]
    case 'For':
      return [assign(node.name.value, node.wordlist)]
    default:
      return []
  }
}

const listCommandWords = ({ args }: Command): readonly string[] =>
  args.map((arg) => ('value' in arg && typeof arg.value === 'string' ? arg.value : arg.text))

function findStdin({ redirects }: Command): ShellCommand['stdin'] {
  const last = redirects.findLast(isInput)
  if (last === undefined) return undefined
  if (last.type === 'HereDoc') return { text: last.body.text }
  const value = last.target?.value ?? ''
  return last.operator === '<<<' ? { text: value } : { file: value }
}

type Redirection = Command['redirects'][number]
const isInput = ({ operator }: Redirection): boolean => operator.startsWith('<')

// --- commands that run others --------------------------------------------------------------------

/** Wrappers that run another command, each with the letters of its options that take a value. */
const RUNNERS: Readonly<Record<string, string>> = {
  ...{ sudo: 'ughpCTrt', env: 'uCS', nohup: '', nice: 'n', time: '', timeout: 'ks' },
  ...{ command: '', exec: 'a' },
}

/** Returns the arguments after the options. `letters` lists the options that take a value. */
function skipOptions(words: readonly string[], letters: string): readonly string[] {
  const hasValue = new RegExp(`^-[^-${letters}]*[${letters}]$`) // `-u ada`, `-iu ada`
  const at = words.findIndex((word, i) => {
    return !word.startsWith('-') && !hasValue.test(words[i - 1] ?? '')
  })
  return at === -1 ? [] : words.slice(at)
}

/** Returns the host and the remote command of an `ssh` call. Options may follow the host. */
function readSsh(words: readonly string[]): readonly [host: string, command: string] {
  const letters = 'bcDEeFIiJLlmOopQRSWw'
  const [host = '', ...rest] = skipOptions(words, letters)
  return [host.replace(/^.*@/, ''), skipOptions(rest, letters).join(' ')]
}

/**
 * Strips wrappers from a command: `ssh vault-1 sudo systemctl status vault` becomes
 * `systemctl status vault`. Returns nothing for a command that opens a shell, such as `sudo -i`.
 */
export const unwrapCommand = (command: ShellCommand): readonly ShellCommand[] => unwrap(command, 0)

function unwrap(command: ShellCommand, depth: number): readonly ShellCommand[] {
  // `checkStubCalls` refuses such a command.
  if (depth > INPUT_LIMITS.nesting) return []
  const { name, words } = command
  const unwrapWords = ([name, ...words]: readonly string[]) =>
    name === undefined ? [] : unwrap({ ...command, name, words }, depth + 1)
  const unwrapScript = (script: string) =>
    readBash(script)
      .commands.flatMap((each) => unwrap(each, depth + 1))
      .map((each) => ({
        ...each,
        host: each.host ?? command.host,
        line: command.line,
        text: command.text,
      }))
  switch (name) {
    case 'bash':
    case 'sh':
    case 'su': {
      const script = words.includes('-c') && words[words.indexOf('-c') + 1]
      if (script) return unwrapScript(script)
      return name === 'su' ? [] : [command]
    }
    case 'docker':
    case 'podman': {
      if (!words.includes('exec')) return [command]
      const [, ...inContainer] = skipOptions(words.slice(words.indexOf('exec') + 1), 'euw')
      return unwrapWords(inContainer)
    }
    case 'kubectl': {
      const start = words.indexOf('--')
      return start === -1 ? [command] : unwrapWords(words.slice(start + 1))
    }
    case 'watch':
      return unwrapScript(skipOptions(words, 'n').join(' '))
    case 'ssh': {
      const [host, script] = readSsh(words)
      return unwrapScript(script).map((each) => ({ ...each, host: each.host ?? host }))
    }
  }
  const letters = RUNNERS[name]
  if (letters === undefined) return [command]
  const rest = skipOptions(words, letters)
  const start = rest.findIndex((word) => !/^(\w+=|\$\(cat )/.test(word)) // skip `env NAME=value $(cat FILE)`
  const own = start === -1 ? [] : rest.slice(name === 'timeout' ? start + 1 : start)
  return unwrapWords(own)
}

/**
 * Returns the interactive shell that a command opens, if any: `ssh vault-1`, `sudo -i`,
 * `su - vault`. `isOfAccount` is true if the command starts the user's shell from `/etc/passwd`.
 */
export function findOpenedShell(
  command: ShellCommand,
): { host?: string; user?: string; isOfAccount?: boolean } | undefined {
  const { name, words, input } = command
  if (input === 'own') return undefined
  if (name === 'ssh') {
    const [host, script] = readSsh(words)
    return script === '' ? { host } : undefined
  }
  const [found, first, second] = OPENS_SHELL.exec([name, ...words].join(' ')) ?? []
  if (found === undefined) return undefined
  return { user: second ?? first ?? 'root', isOfAccount: /^(sudo )?su\b| -\w*i/.test(found) }
}

const OPENS_SHELL =
  /^(?:sudo(?: -[isEH]+| -[isEH]*u (\S+))+|sudo(?= su| bash))(?: bash)?$|^(?:sudo )?su(?: -l?)?(?: (\w\S*))?$/
