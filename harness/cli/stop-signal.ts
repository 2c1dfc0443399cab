/** The cause that is reported after Ctrl-C: "stopped by you". */
const YOU = 'you'
/** Signals within this time count as one Ctrl-C, because both the terminal and npx send SIGINT. */
const SAME_CTRL_C_MS = 500
const CLOSED = 'a closed output'

/**
 * Returns a signal that aborts on Ctrl-C, SIGTERM, SIGHUP from a terminal, or a closed output. A
 * second Ctrl-C exits without cleaning up.
 * @param afterwards tells the user the consequence of a second Ctrl-C
 */
export function createStopSignal(afterwards = 'the next run removes what is left'): AbortSignal {
  const controller = new AbortController()
  let stoppedAt = 0
  const stop = (by: string, exitCode: number) => {
    if (controller.signal.aborted) {
      if (by === YOU && performance.now() - stoppedAt > SAME_CTRL_C_MS) process.exit(exitCode)
      return
    }
    stoppedAt = performance.now()
    const message = `\nStopping and cleaning up. Press Ctrl-C again to exit immediately; ${afterwards}.\n`
    if (by !== CLOSED) process.stderr.write(message)
    controller.abort(Object.assign(new Error(`stopped by ${by}`), { exitCode }))
  }
  // Use `on`, not `once`: a dependency exits the process if it finds no other signal listener.
  process.on('SIGINT', () => stop(YOU, 130))
  process.on('SIGTERM', () => stop('SIGTERM', 143))
  // Ignore SIGHUP under `nohup`, which Node can detect only by the absence of a terminal.
  const hasTerminal = process.stdout.isTTY || process.stderr.isTTY
  process.on('SIGHUP', () => hasTerminal && stop('SIGHUP', 129))
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error') // the listener in cli.ts would exit before the clean-up
    stream.on('error', () => {
      process.exitCode = 74
      stop(CLOSED, 74)
    })
  }
  return controller.signal
}
