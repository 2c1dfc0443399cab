/** How long the event loop goes on before open handles, such as idle sockets, are abandoned. */
const GRACE_MS = 200

/**
 * Ends the process with `process.exitCode` as soon as its event loop is empty, and after a short
 * grace period at the latest.
 *
 * An immediate `process.exit()` can deadlock on Node 24. It waits for V8's compiler threads, which
 * may in turn wait for the main thread to collect garbage. The event loop serves that request.
 */
export function exitWhenIdle(): void {
  setTimeout(() => process.exit(), GRACE_MS).unref()
}
