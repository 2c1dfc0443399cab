import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { minutes } from '../../harness/lib/time.ts'
import { CHECKOUT } from './checkout.ts'

/** `printed` has both output streams. `status` is null after a signal. */
export type Ended = { readonly status: number | null; readonly printed: string }

export type ShellOptions = {
  /** Further environment variables. */
  readonly env?: Readonly<Record<string, string>>
  /** The default ends the script shortly before Vitest would abandon its test. */
  readonly limitMinutes?: number
}

/**
 * Starts the script, and a guard in the same process group. The guard ends that group if its input
 * closes without a line, which happens when the test process ends.
 */
const GUARDED = `( { read -r line <&3 || kill -TERM 0; } > /dev/null 2>&1 & )
exec "$(command -v bash || echo sh)" -ec "$1" 3<&-`

/**
 * Runs a script with `set -e` and without colours, in Bash or else in `sh`. `$CHECKOUT` is the
 * repository. Its process group gets SIGTERM when the test process ends, or at the limit. So the
 * output is kept, and no cluster is left.
 */
export async function runShell(
  script: string,
  cwd: string,
  { limitMinutes = 28, ...options }: ShellOptions = {},
): Promise<Ended> {
  const env = { ...process.env, CHECKOUT, NO_COLOR: '1', ...options.env }
  const child = spawn('/bin/sh', ['-c', GUARDED, 'sh', script], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  })
  const [, stdout, stderr, guard] = child.stdio as unknown as [null, Readable, Readable, Writable]
  let printed = ''
  for (const stream of [stdout, stderr]) {
    stream.setEncoding('utf8').on('data', (text) => (printed += text))
  }
  const stopAfter = (limit: number, signal: NodeJS.Signals) =>
    setTimeout(() => {
      printed += `\nThe script has not ended after ${limit} min, and gets ${signal}.\n`
      try {
        process.kill(-(child.pid as number), signal)
      } catch {
        // The group is empty, and a process outside of it holds the output open.
        for (const stream of [stdout, stderr]) stream.destroy()
      }
    }, minutes(limit))
  using _term = stopAfter(limitMinutes, 'SIGTERM')
  using _kill = stopAfter(limitMinutes + 1, 'SIGKILL')
  const [[status]] = await Promise.all([
    once(child, 'exit'),
    once(stdout, 'close'),
    once(stderr, 'close'),
  ])
  // A script that signals its own process group has already ended the guard.
  guard.on('error', () => {}).end('done\n')
  return { status, printed }
}

/** Runs a script as `runShell` does, and returns its output. @throws if the script fails */
export async function shell(script: string, cwd: string): Promise<string> {
  const { status, printed } = await runShell(script, cwd)
  if (status !== 0) throw new Error(`${script} ended with ${status}:\n${printed}`)
  return printed
}
