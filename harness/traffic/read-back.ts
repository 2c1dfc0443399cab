import type { Endpoint } from '../lib/http.ts'
import type { Secret } from '../lib/secret.ts'
import type { Clock } from '../lib/time.ts'
import { startProcess } from './child-process.ts'

type ReadBackOptions = {
  /** The run's folder. Its clients must have stopped. */
  readonly folder: string
  readonly clock: Clock
  /** `balancer` or a node, and its address. */
  readonly via: string
  readonly endpoint: Endpoint
  readonly token: Secret
  /** As that of the clients. */
  readonly path?: string
  readonly signal?: AbortSignal | undefined
}

/**
 * Reads every secret that the clients of a run wrote, and appends the results to the history in the
 * lane `read-back`. A secret that could not be read has an outcome other than `ok`, or none.
 *
 * A new process does this, so that no client state can influence the result.
 * @throws {ProcessFailed}
 */
export async function readBack(options: ReadBackOptions): Promise<void> {
  const { folder, clock, via, endpoint, token, path = 'secret/data/', signal } = options
  const setup = { folder, origin: clock.origin, via, endpoint, path, token: token.reveal() }
  const { process, end } = startProcess('./read-back-process.ts', setup)
  const stop = () => process.kill('SIGKILL')
  signal?.addEventListener('abort', stop)
  await end.finally(() => signal?.removeEventListener('abort', stop))
}
