import { type ChildProcess, fork } from 'node:child_process'
import { markForeign } from '../../lib/foreign-text.ts'
import { locateModule } from '../../lib/module-path.ts'

type Child = {
  readonly process: ChildProcess
  /** Settles when the process exits. On failure it rejects with the last error that was printed. */
  readonly end: Promise<void>
  /** Sends a message to the child. If the child has exited, the message is dropped. */
  readonly send: (message: object) => void
}

/**
 * Forks a module of the harness. Send the child its setup as a message, because arguments and
 * environment variables would expose the token to other users of this host.
 * @param module its name, as for {@link locateModule}
 */
export function startProcess(module: string): Child {
  const child = fork(locateModule(module), {
    env: { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE },
    // At a hundred requests a second, V8's top compiler costs a fifth more CPU time than it saves.
    execArgv: ['--no-turbofan'],
    // Detached, so that Ctrl-C reaches only the harness, which decides when to stop the child.
    detached: true,
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  })
  let printed = ''
  child.stderr?.on('data', (chunk: Buffer) => {
    printed = `${printed}${chunk}`.slice(-4000)
  })
  const end = new Promise<void>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code, signal) => {
      if (code === 0) return resolve()
      const error = /^\w*Error.*$/m.exec(printed)?.[0] ?? printed.trim().split('\n').at(-1)
      const why = markForeign(error ?? '') || 'it printed nothing'
      reject(new ProcessFailed(`${module} exited with ${code ?? signal}: ${why}`))
    })
  })
  return { process: child, end, send: (message) => child.send(message, () => {}) }
}

/** A child process of the harness failed. This says nothing about the cluster. */
export class ProcessFailed extends Error {
  override readonly name = 'ProcessFailed'
}
