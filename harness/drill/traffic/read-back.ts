import type { Secret } from '../../lib/secret.ts'
import { startProcess } from './child-process.ts'
import type { ReadBackSetup } from './read-back-process.ts'

type ReadBackOptions = Omit<ReadBackSetup, 'token'> & {
  readonly token: Secret
  readonly signal?: AbortSignal | undefined
}

/**
 * Reads every secret that the clients of a run wrote, and appends the results to the history in the
 * lane `read-back`. A secret that could not be read has an outcome other than `ok`, or none. A
 * separate process reads them, so that no client state can influence the result.
 * @throws {ProcessFailed}
 */
export async function readBack({ token, signal, ...setup }: ReadBackOptions): Promise<void> {
  signal?.throwIfAborted()
  const child = startProcess('drill/traffic/read-back-process')
  const kill = () => child.process.kill('SIGKILL')
  child.send({ ...setup, token: token.reveal() })
  signal?.addEventListener('abort', kill)
  await child.end.finally(() => signal?.removeEventListener('abort', kill))
}
