/** Ctrl-C. */
const YOU = 'you'
/** The terminal sends Ctrl-C to all programs, and npx then sends it to its program once more. */
const SAME_CTRL_C_MS = 500
const CLOSED = 'a closed output'

/**
 * Aborted by Ctrl-C, SIGTERM, SIGHUP from a terminal, or a closed output. A
 * second Ctrl-C ends the process at once.
 * @param afterwards what follows from that
 */
export function stopSignal(afterwards = 'the next run removes what is left'): AbortSignal {
  const controller = new AbortController()
  let stoppedAt = 0
  const stop = (by: string, exitCode: number) => {
    if (controller.signal.aborted) {
      if (by === YOU && performance.now() - stoppedAt > SAME_CTRL_C_MS) process.exit(exitCode)
      return
    }
    stoppedAt = performance.now()
    const message = `\nStopping and cleaning up. Ctrl-C again ends at once; ${afterwards}.\n`
    if (by !== CLOSED) process.stderr.write(message)
    controller.abort(Object.assign(new Error(`stopped by ${by}`), { exitCode }))
  }
  // Not `once`: without a listener, a library that we use ends the process at the first signal.
  process.on('SIGINT', () => stop(YOU, 130))
  process.on('SIGTERM', () => stop('SIGTERM', 143))
  // With `nohup` nothing is printed to a terminal. Node does not tell that the signal was ignored.
  const hasTerminal = process.stdout.isTTY || process.stderr.isTTY
  process.on('SIGHUP', () => hasTerminal && stop('SIGHUP', 129))
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error') // one in cli.ts would end the process before the clean-up
    stream.on('error', () => {
      process.exitCode = 74
      stop(CLOSED, 74)
    })
  }
  return controller.signal
}
