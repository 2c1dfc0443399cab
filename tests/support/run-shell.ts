import { spawn } from 'node:child_process'
import { once } from 'node:events'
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
 * Runs a Bash script with `set -e` and without colours. `$CHECKOUT` is the repository. Its process
 * group gets SIGTERM when the test process ends, or at the limit. So the output is kept, and no
 * cluster is left.
 */
export async function runShell(
  script: string,
  cwd: string,
  { limitMinutes = 28, ...options }: ShellOptions = {},
): Promise<Ended> {
  const env = { ...process.env, CHECKOUT, NO_COLOR: '1', ...options.env }
  const timeout = ['timeout', '--verbose', '--kill-after', '1m', `${limitMinutes}m`]
  const args = ['--pdeathsig', 'TERM', ...timeout, 'bash', '-ec', script]
  const child = spawn('setpriv', args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => (printed += text))
  }
  const [status] = await once(child, 'close')
  return { status, printed }
}

/** Runs a script as `runShell` does, and returns its output. @throws if the script fails */
export async function shell(script: string, cwd: string): Promise<string> {
  const { status, printed } = await runShell(script, cwd)
  if (status !== 0) throw new Error(`${script} ended with ${status}:\n${printed}`)
  return printed
}
