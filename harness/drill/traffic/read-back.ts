import type { Endpoint } from '../../lib/http.ts'
import type { Secret } from '../../lib/secret.ts'
import type { Clock } from '../../lib/time.ts'
import { startProcess } from './child-process.ts'

type ReadBackOptions = {
  /** The run's folder. Its clients must have stopped. */
  readonly folder: string
  readonly clock: Clock
  /** `balancer` or a node, and its address. */
  readonly via: string
  readonly endpoint: Endpoint
  readonly token: Secret
  /** The API path before each key, which must match the clients' path. */
  readonly path?: string
  readonly signal?: AbortSignal | undefined
}

/**
 * Reads the clients' secrets back in a separate process, so that no client state can influence the
 * result. The process takes almost a second to load, so create the reader early.
 */
export class Reader {
  readonly #child = startProcess('./read-back-process.ts')

  constructor() {
    this.#child.end.catch(() => {}) // `readBack` reports it
  }

  /**
   * Reads every secret that the clients of a run wrote, and appends the results to the history in the
   * lane `read-back`. A secret that could not be read has an outcome other than `ok`, or none.
   * The process ends afterwards.
   * @throws {ProcessFailed}
   */
  async readBack(options: ReadBackOptions): Promise<void> {
    const { folder, clock, via, endpoint, token, path = 'secret/data/', signal } = options
    this.#child.send({ folder, origin: clock.origin, via, endpoint, path, token: token.reveal() })
    signal?.addEventListener('abort', this.close)
    await this.#child.end.finally(() => signal?.removeEventListener('abort', this.close))
  }

  /** Ends the process, if it still runs. */
  readonly close = (): void => {
    this.#child.process.kill('SIGKILL')
  }
}
