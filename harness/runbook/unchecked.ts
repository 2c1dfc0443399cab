import { readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { forEachChild, parse, type SyntaxNode } from 'unbash'
import { findOpenedShell, readBash, readSsh, type ShellCommand } from './bash.ts'
import { getFailureContext } from './failures.ts'

/**
 * Returns the commands of a block that run a nested script which can hide a failure. A failure is
 * hidden if neither `strict.sh` nor the script's exit status reveals it. Scripts whose text is
 * known only at run time are included.
 * @param folder the procedure's folder, which holds the scripts that it may call
 */
export function findUnchecked(block: string, folder: string): readonly string[] {
  const scope: Scope = { sight: 'all', folder, files: [] }
  const { commands } = readBash(block)
  return [
    ...new Set(commands.filter((each) => canHideFailure(each, scope)).map(({ text }) => text)),
  ]
}

type Scope = {
  /** The failures that `strict.sh` sees in this shell. `errors` are those that `set -e` catches. */
  readonly sight: 'all' | 'errors' | 'nothing'
  readonly folder: string
  /** The files that are being analysed, to stop endless recursion. */
  readonly files: readonly string[]
}

const SHELL = /^(\/\S*\/)?(ba|da|a|z|k)?sh$/
const INLINE = /^(-[a-z]*c[a-z]*|--command)$/
/** Command prefixes that preserve the environment, so that `strict.sh` stays active. */
const TRANSPARENT = /^(timeout|nohup|nice|time|command|exec|env|\d[\d.]*[smh]?|\w+=.*)$/
/** Wrappers and separators that are followed by another command. */
const RUNNER = /^(timeout|nohup|nice|time|exec|env|sudo|doas|sshpass|xargs|--)$/

/** Whether a command runs a script that can hide a failure. */
function canHideFailure(command: ShellCommand, outer: Scope): boolean {
  const words = [command.name, ...command.words]
  const file = words.find((word, i) => word.includes('/') && isRun(words, i))
  if (file !== undefined && hidesInProgram(file, outer)) return true
  // Any program may run a shell: `find -exec sh -c`, or a function around `kubectl exec`.
  const start = words.findIndex((word, i) => {
    const isProgram = i === 0 || words.slice(0, i).some((each) => RUNNER.test(basename(each)))
    if (SHELL.test(word)) return isProgram || words.slice(i).some((each) => INLINE.test(each))
    return isProgram && /^(ssh|su|runuser)$/.test(basename(word))
  })
  const isFollowed = words.slice(0, Math.max(start, 0)).every((word) => TRANSPARENT.test(word))
  const scope = isFollowed ? outer : toUnobservedScope(outer)
  const [program = '', ...args] = words.slice(Math.max(start, 0))
  if (
    command.input === 'own' &&
    findOpenedShell({ ...command, input: undefined })?.user !== undefined
  ) {
    return hidesInInput(command, toUnobservedScope(outer))
  }
  if (SHELL.test(program)) {
    return hidesInShell(args, command, program.endsWith('bash') ? scope : toUnobservedScope(scope))
  }
  switch (basename(program)) {
    case 'ssh': {
      const [host, script] = readSsh(args)
      if (script !== '') return hidesInScript(script, scope, [], command)
      return host !== '' && hidesInInput(command, scope)
    }
    case 'su':
    case 'runuser': {
      const at = args.findIndex((word) => INLINE.test(word))
      if (at === -1) return hidesInInput(command, toUnobservedScope(scope))
      return hidesInScript(args[at + 1] ?? '', toUnobservedScope(scope), [], command)
    }
    case '.':
    case 'source': {
      const file = readScript(args[0] ?? '', scope)
      return file === undefined ? scope.sight === 'nothing' : hidesInScript(file.text, file.scope)
    }
    case 'eval':
      return hidesInScript(args.join(' '), toErrorsOnlyScope(scope))
    case 'trap':
      return hidesInScript(args[0] ?? '', toErrorsOnlyScope(scope))
    case 'alias':
      return args.some((word) =>
        hidesInScript(word.replace(/^.*?=(['"]?)(.*)\1$/s, '$2'), toErrorsOnlyScope(scope)),
      )
    case 'echo':
    case 'printf':
      return false
  }
  // A function may pass its argument to ssh: `on vault-1 "sudo sh -c '…'"`.
  return args.some((word) => /sh -/.test(word) && hidesInScript(word, scope))
}

/** Whether the word at `at` is executed: true in `sudo ./a.sh`, false in `sudo chmod +x ./a.sh`. */
const isRun = (words: readonly string[], at: number): boolean =>
  words.slice(0, at).every((word, i) => {
    const isOption = word.startsWith('-') || /^-\w*[ug]$/.test(words[i - 1] ?? '')
    return isOption || RUNNER.test(word) || TRANSPARENT.test(word)
  }) || words[at - 1] === '--'

const toUnobservedScope = (scope: Scope): Scope => ({ ...scope, sight: 'nothing' })

/**
 * Limits a scope to the failures that the ERR trap reports. This applies to `eval`, traps and
 * standard input, whose text the harness does not receive.
 */
const toErrorsOnlyScope = (scope: Scope): Scope =>
  scope.sight === 'all' ? { ...scope, sight: 'errors' } : scope

function hidesInShell(args: readonly string[], command: ShellCommand, scope: Scope): boolean {
  const at = args.findIndex((arg, i) => !/^[-+]/.test(arg) && !/^-\w*o$/.test(args[i - 1] ?? ''))
  const options = at === -1 ? args : args.slice(0, at)
  const operand = args[at]
  if (operand === undefined || hasOption(options, 's')) return hidesInInput(command, scope, options)
  if (hasOption(options, 'c')) return hidesInScript(operand, scope, options, command)
  return hidesInFile(operand, toUnobservedScope(scope), options)
}

const hasOption = (options: readonly string[], letter: string): boolean =>
  options.some((option) => /^-[a-z]+$/i.test(option) && option.includes(letter))

function hidesInInput(
  { input, stdin }: ShellCommand,
  scope: Scope,
  options: readonly string[] = [],
): boolean {
  if (stdin === undefined) return input !== undefined
  if ('file' in stdin) return hidesInFile(stdin.file, toErrorsOnlyScope(scope), options)
  return hidesInScript(stdin.text, toErrorsOnlyScope(scope), options)
}

function hidesInFile(written: string, scope: Scope, options: readonly string[]): boolean {
  const file = readScript(written, scope)
  return file === undefined || hidesInScript(file.text, file.scope, options)
}

/** Whether an executable can hide a failure. An unknown file is suspect if it ends in `.sh`. */
function hidesInProgram(written: string, scope: Scope): boolean {
  const file = readScript(written, toUnobservedScope(scope))
  if (file === undefined) return written.endsWith('.sh')
  if (file.text.includes('\0') || /^#!(?!.*\b(ba|da|a|z|k)?sh\b)/.test(file.text)) return false
  return hidesInScript(file.text, file.scope, /^#!.*/.exec(file.text)?.[0].split(' '))
}

function readScript(written: string, scope: Scope): { text: string; scope: Scope } | undefined {
  const path = resolveScriptPath(scope.folder, written)
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return undefined
  const text = scope.files.includes(path) ? '' : readFileSync(path, 'utf8')
  return { text, scope: { ...scope, files: [...scope.files, path] } }
}

/** Resolves `./a.sh`, `~/runbook/a.sh` or `$(dirname "$0")/a.sh` in the procedure's folder. */
export const resolveScriptPath = (folder: string, written: string): string =>
  join(folder, written.replace(/^(\S*\/runbook|\$\(dirname .*\))\//, ''))

/**
 * @param options the shell's options, such as `-e`
 * @param caller the command from which the script inherits standard input
 */
function hidesInScript(
  script: string,
  scope: Scope,
  options: readonly string[] = [],
  caller?: ShellCommand,
): boolean {
  const { commands } = readBash(script)
  const fed = (command: ShellCommand) =>
    command.input === undefined
      ? { ...command, input: caller?.input, stdin: caller?.stdin }
      : command
  if (commands.some((command) => canHideFailure(fed(command), scope))) return true
  if (scope.sight === 'all') return false
  // A variable may expand to a whole script: sh -c "$script"
  if (commands.some(({ name, words }) => /^(\$[^@]|`)/.test(name) && words.length === 0))
    return true
  const isSet = ({ name }: ShellCommand) => name === 'set'
  const firstOther = commands.findIndex((command) => !isSet(command))
  const set = [...options, ...commands.slice(0, firstOther).flatMap(({ words }) => words)]
  const isUnset = commands.some((each) => isSet(each) && /(^| )\+/.test(each.words.join(' ')))
  const errexit = !isUnset && (hasOption(set, 'e') || set.includes('errexit'))
  const reach = {
    isLast: true,
    stops: errexit || scope.sight === 'errors',
    pipefail: !isUnset && set.includes('pipefail'),
  }
  return losesStatus(parse(script), reach, new Map())
}

/** The ways in which a command's failure propagates to its script. */
type Propagation = {
  /** True if the command's exit status becomes the script's exit status. */
  readonly isLast: boolean
  /** True if a failure ends the script, as with `set -e`. */
  readonly stops: boolean
  readonly pipefail: boolean
}

/** Commands that are assumed to fail only if a redirection fails. */
const INFALLIBLE = /^(echo|printf|set|export|local|true|:|sleep|exit|return|trap|umask)$/

/**
 * Whether a command below `node` can fail without being handled or noticed.
 * @param functions the bodies of the functions defined so far; new definitions are added
 */
function losesStatus(
  node: SyntaxNode,
  reach: Propagation,
  functions: Map<string, SyntaxNode>,
): boolean {
  if (node.type === 'Function') functions.set(node.name.value, node.body)
  // The call site decides whether `set -e` applies inside a function.
  const body = node.type === 'Command' && functions.get(node.name?.value ?? '')
  const others = () => new Map([...functions].filter(([, other]) => other !== body))
  if (body && losesStatus(body, reach, others())) return true
  const canFail =
    node.type === 'Command'
      ? !INFALLIBLE.test(node.name?.value ?? ':') || node.redirects.some(isToFile)
      : node.type === 'TestCommand' || node.type === 'ArithmeticCommand'
  if (canFail && !reach.isLast && !reach.stops) return true
  return listChildren(node).some((child) => {
    if (getFailureContext(child, node, 'plain') === 'handled') return false
    return losesStatus(child, derivePropagation(child, node, reach), functions)
  })
}

const isToFile = ({ operator }: { readonly operator: string }): boolean =>
  /^&?>[>|]?$/.test(operator)

function listChildren(node: SyntaxNode): readonly SyntaxNode[] {
  const children: SyntaxNode[] = []
  forEachChild(node, (child) => void children.push(child))
  return children
}

function derivePropagation(child: SyntaxNode, parent: SyntaxNode, outer: Propagation): Propagation {
  const isLastChild = child === listChildren(parent).at(-1)
  const lost = { ...outer, isLast: false, stops: false }
  // A subshell may not inherit `set -e`, but its own exit status counts.
  const byStatus = { ...lost, isLast: outer.isLast || outer.stops }
  switch (parent.type) {
    case 'Script':
    case 'CompoundList':
      return isLastChild ? outer : { ...outer, isLast: false }
    case 'AndOr':
      return isLastChild ? outer : { ...outer, stops: false }
    case 'Pipeline':
      return isLastChild || outer.pipefail ? outer : lost
    case 'Command':
      return parent.name === undefined && isLastChild ? byStatus : lost // x=$(…)
    case 'Case':
      return child === parent.word ? lost : outer
    case 'For':
    case 'ArithmeticFor':
    case 'While':
      return isLastChild ? { ...outer, isLast: false } : lost
    case 'Function':
      return { ...outer, isLast: true }
    case 'Word':
    case 'DoubleQuoted':
      return isLastChild ? outer : lost
    case 'Redirect':
    case 'HereDoc':
    case 'HereString':
    case 'TestCommand':
    case 'ArithmeticCommand':
      return lost
    default:
      return outer
  }
}
