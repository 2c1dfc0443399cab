import { type ChildProcess, fork } from 'node:child_process'
import { writeSync } from 'node:fs'
import { markForeign } from '../../lib/foreign-text.ts'
import { locateModule } from '../../lib/module-path.ts'
import { reportFailure, StorageFailed, watchStorage } from '../../lib/storage.ts'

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
    // The memory reducer would compact the heap while requests are timed.
    execArgv: ['--no-turbofan', '--no-memory-reducer'],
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
      if (code === STORAGE_EXIT_CODE) {
        const [path, problem] = JSON.parse(printed.slice(printed.lastIndexOf('\n') + 1))
        return reject(reportFailure(new StorageFailed(path, problem)))
      }
      const error = /^\w*Error.*$/m.exec(printed)?.[0] ?? printed.trim().split('\n').at(-1)
      const why = markForeign(error ?? '') || 'it printed nothing'
      reject(new ProcessFailed(`${module} exited with ${code ?? signal}: ${why}`))
    })
  })
  return { process: child, end, send: (message) => child.send(message, () => {}) }
}

/** EX_IOERR from sysexits.h. */
const STORAGE_EXIT_CODE = 74

/** Ends a child at its first failed write in a folder. The parent reports that failure as its own. */
export function exitIfStorageFails(folder: string): void {
  watchStorage(folder, ({ path, problem }) => {
    writeSync(process.stderr.fd, `\n${JSON.stringify([path, problem])}`)
    process.exit(STORAGE_EXIT_CODE)
  })
}

/** A child process of the harness failed. This says nothing about the cluster. */
export class ProcessFailed extends Error {
  override readonly name = 'ProcessFailed'
}
