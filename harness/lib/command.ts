import { type ChildProcess, spawn } from 'node:child_process'
import { buffer } from 'node:stream/consumers'
import { markForeign } from './foreign-text.ts'
import { formatMs } from './time.ts'

type CommandOptions = {
  readonly cwd?: string
  /** Variables to add to the inherited environment. The value `undefined` removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>>
  readonly input?: string
  readonly withinMs: number
  readonly signal?: AbortSignal | undefined
}

/**
 * Runs a program without a shell, and returns its standard output. On timeout or abort, its whole
 * process group is killed.
 * @throws {CommandFailed} unless it exits with code 0
 */
export async function runProgram(
  program: string,
  args: readonly string[],
  { cwd, env, input = '', withinMs, signal }: CommandOptions,
): Promise<string> {
  signal?.throwIfAborted()
  // `detached` makes a process group, which can be killed as a whole.
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env }, detached: true })
  const killGroup = () => killProcessGroup(child)
  let isLate = false
  const timer = setTimeout(() => {
    isLate = true
    killGroup()
  }, withinMs)
  signal?.addEventListener('abort', killGroup)
  try {
    const ended = new Promise<string>((resolve, reject) => {
      child.once('error', reject)
      child.once('close', (code, killedBy) => resolve(String(code ?? killedBy)))
    })
    child.stdin.on('error', () => {}) // the program may end before it has read its input
    child.stdin.end(input)
    const [end, output, errors] = await Promise.all([
      ended,
      buffer(child.stdout),
      buffer(child.stderr),
    ]).catch((cause: Error) => {
      throw new CommandFailed(program, args, cause.message, '')
    })
    signal?.throwIfAborted()
    if (isLate) throw new CommandFailed(program, args, `timed out after ${formatMs(withinMs)}`, '')
    if (end !== '0') throw new CommandFailed(program, args, `exit ${end}`, `${output}\n${errors}`)
    return String(output)
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', killGroup)
  }
}

/** A program failed or timed out. The message includes the last lines of its output. */
export class CommandFailed extends Error {
  override readonly name = 'CommandFailed'
  /** The last line of the output or, without output, a cause such as `exit 1`. */
  readonly reason: string
  constructor(program: string, args: readonly string[], why: string, printed: string) {
    const lastLines = markForeign(printed.trim().split('\n').slice(-5).join('\n    '))
    super(`${[program, ...args.slice(0, 3)].join(' ')}: ${why}\n    ${lastLines}`.trimEnd())
    this.reason = markForeign(printed.trim().split('\n').at(-1)?.trim() ?? '') || why
  }
}

/** Kills a `detached` child and its descendants. */
export function killProcessGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch {
    // The process group has already exited.
  }
}
