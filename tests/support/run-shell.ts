import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { CHECKOUT } from './checkout.ts'

/** `printed` has both output streams. `status` is null after a signal. */
export type Ended = { readonly status: number | null; readonly printed: string }

/**
 * Goes before a command. It sends SIGTERM to the command's process group when the test process ends,
 * or shortly before Vitest would abandon the test. So the output is kept, and no cluster is left.
 */
export const SUPERVISED = 'setpriv --pdeathsig TERM timeout --verbose --kill-after 1m 28m'.split(
  ' ',
)

/** Runs a Bash script with `set -e` and without colours. `$CHECKOUT` is the repository. */
export async function runShell(script: string, cwd: string): Promise<Ended> {
  const env = { ...process.env, CHECKOUT, NO_COLOR: '1' }
  const [program = '', ...args] = [...SUPERVISED, 'bash', '-ec', script]
  const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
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
