import type { Secret } from '../../lib/secret.ts'
import { startProcess } from './child-process.ts'
import type { ReadBackSetup } from './read-back-process.ts'

type ReadBackOptions = Omit<ReadBackSetup, 'token'> & {
  readonly token: Secret
  readonly signal?: AbortSignal | undefined
}

/**
 * Reads the clients' secrets back in a separate process, so that no client state can influence the
 * result. The process takes almost a second to load, so create the reader early.
 */
export class Reader {
  readonly #child = startProcess('drill/traffic/read-back-process')

  constructor() {
    this.#child.end.catch(() => {}) // `readBack` reports it
  }

  /**
   * Reads every secret that the clients of a run wrote, and appends the results to the history in the
   * lane `read-back`. A secret that could not be read has an outcome other than `ok`, or none.
   * The process ends afterwards.
   * @throws {ProcessFailed}
   */
  async readBack({ token, signal, ...setup }: ReadBackOptions): Promise<void> {
    this.#child.send({ ...setup, token: token.reveal() })
    signal?.addEventListener('abort', this.close)
    await this.#child.end.finally(() => signal?.removeEventListener('abort', this.close))
  }

  /** Ends the process, if it still runs. */
  readonly close = (): void => {
    this.#child.process.kill('SIGKILL')
  }
}
