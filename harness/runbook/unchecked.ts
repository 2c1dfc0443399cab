import { readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { findOpenedShell, readBash, readSsh, type ShellCommand } from './bash.ts'

/**
 * Returns the commands of a block that run a nested script which may hide a failure: `strict.sh`
 * cannot observe the script, and it is more than a single command or a chain of `&&`.
 * @param folder the procedure's folder, which holds the scripts that it may call
 */
export function findUnchecked(block: string, folder: string): readonly string[] {
  const scope = { isObserved: true, hasInput: false, folder, files: [] }
  const unchecked = readBash(block).commands.filter((each) => canHideFailure(each, scope))
  return [...new Set(unchecked.map(({ text }) => text))]
}

type Scope = {
  /** Whether `strict.sh` sees every failure in this shell. */
  readonly isObserved: boolean
  /** Whether standard input is redirected, so that a shell could read a script from it. */
  readonly hasInput: boolean
  readonly folder: string
  /** The files that are being sourced, to stop endless recursion. */
  readonly files: readonly string[]
}

const SHELL = /^(\/\S*\/)?(ba|da|a|z|k)?sh$/
const INLINE = /^(-[a-z]*c[a-z]*|--command)$/
/** Command prefixes that preserve the environment, so that `strict.sh` stays active. */
const TRANSPARENT = /^(timeout|nohup|nice|time|command|exec|env|\d[\d.]*[smh]?|\w+=.*)$/
/** Wrappers and separators that are followed by another command. */
const RUNNER = /^(timeout|nohup|nice|time|exec|env|sudo|doas|sshpass|xargs|--)$/

function canHideFailure(command: ShellCommand, outer: Scope): boolean {
  const words = [command.name, ...command.words]
  const file = words.find((word, i) => word.includes('/') && isRun(words, i))
  if (file !== undefined && isShellScript(file, outer)) return true
  const hasInput = outer.hasInput || command.input !== undefined
  if (hasInput && findOpenedShell({ ...command, input: undefined })?.user) return true
  // Any program may run a shell: `find -exec sh -c`, or a function around `kubectl exec`.
  const start = words.findIndex((word, i) => {
    const isProgram = i === 0 || words.slice(0, i).some((each) => RUNNER.test(basename(each)))
    if (SHELL.test(word)) return isProgram || words.slice(i).some((each) => INLINE.test(each))
    return isProgram && /^(ssh|su|runuser)$/.test(basename(word))
  })
  const isFollowed = words.slice(0, Math.max(start, 0)).every((word) => TRANSPARENT.test(word))
  const scope = { ...outer, hasInput, isObserved: outer.isObserved && isFollowed }
  const unobserved = { ...scope, isObserved: false }
  const [program = '', ...args] = words.slice(Math.max(start, 0))
  if (SHELL.test(program)) return hidesInShell(args, program.endsWith('bash') ? scope : unobserved)
  switch (basename(program)) {
    case 'ssh': {
      const [host, script] = readSsh(args)
      return script === '' ? host !== '' && hasInput : hidesInScript(script, scope)
    }
    case 'su':
    case 'runuser': {
      const at = args.findIndex((word) => INLINE.test(word))
      return at === -1 ? hasInput : hidesInScript(args[at + 1] ?? '', unobserved)
    }
    case '.':
    case 'source': {
      const path = resolveScriptPath(scope.folder, args[0] ?? '')
      const text = scope.files.includes(path) ? '' : (readIfFile(path) ?? '')
      return !scope.isObserved || hidesInScript(text, { ...scope, files: [...scope.files, path] })
    }
    case 'eval':
      return hidesInScript(args.join(' '), unobserved)
    case 'trap':
      return hidesInScript(args[0] ?? '', unobserved)
    case 'alias':
      return true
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

function hidesInShell(args: readonly string[], scope: Scope): boolean {
  const at = args.findIndex((arg, i) => !/^[-+]/.test(arg) && !/^-\w*o$/.test(args[i - 1] ?? ''))
  const has = (letter: string) =>
    args.slice(0, at).some((option) => /^-[a-z]+$/i.test(option) && option.includes(letter))
  if (at === -1 || has('s')) return scope.hasInput
  return !has('c') || hidesInScript(args[at] ?? '', scope)
}

/** Lists, pipes, subshells and command substitutions can discard the exit status of a command. */
const DISCARDS_STATUS = /[;\n|(`]/

function hidesInScript(script: string, scope: Scope): boolean {
  const { commands } = readBash(script)
  if (commands.some((command) => canHideFailure(command, scope))) return true
  // A variable may expand to a whole script: sh -c "$script"
  const isUnknown = commands.some(({ name, words }) => /^\$[^@]/.test(name) && words.length === 0)
  return !scope.isObserved && (isUnknown || DISCARDS_STATUS.test(script.trim()))
}

/** A file that is not in the procedure's folder counts as a shell script if it ends in `.sh`. */
function isShellScript(written: string, { folder }: Scope): boolean {
  const text = readIfFile(resolveScriptPath(folder, written))
  if (text === undefined) return written.endsWith('.sh')
  return !text.includes('\0') && !/^#!(?!.*\b(ba|da|a|z|k)?sh\b)/.test(text)
}

/** Returns the text of a file, or `undefined` if the path is not a regular file. */
export const readIfFile = (path: string): string | undefined =>
  statSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path, 'utf8') : undefined

/** Resolves `./a.sh`, `~/runbook/a.sh` or `$(dirname "$0")/a.sh` in the procedure's folder. */
export const resolveScriptPath = (folder: string, written: string): string =>
  join(folder, written.replace(/^(\S*\/runbook|\$\(dirname .*\))\//, ''))
