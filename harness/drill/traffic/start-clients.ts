import { ExplainedError } from '../../lib/explained-error.ts'
import type { Secret } from '../../lib/secret.ts'
import { formatMs } from '../../lib/time.ts'
import { type FindObstacle, NotYet, until, type Wait } from '../../lib/until.ts'
import { SERVICE_LANES } from '../../verdict/judge/timeline.ts'
import type { ClientRates, Lane } from '../../verdict/record/record.ts'
import { startProcess } from './child-process.ts'
import type { ClientsSetup, ClientsStatus, ToClients } from './clients.ts'
import type { LaneStatus } from './lane-clients.ts'

type ClientsOptions = Omit<ClientsSetup, 'token'> & {
  readonly token: Secret
  /** How long all requests must succeed before a fault. */
  readonly steadyMs: number
  /** Aborts all waits. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Starts the process that simulates all clients of a run. They start sending immediately.
 * @throws if the process does not start
 */
export async function startClients(options: ClientsOptions): Promise<Clients> {
  const clients = new Clients(options)
  await clients.waitUntilRunning()
  return clients
}

/** The lanes that decide whether clients are served. */
const SERVICE: readonly Lane[] = SERVICE_LANES

/** The cluster was not steady just before a fault, so nothing that follows could be measured. */
export class Unsteady extends ExplainedError {}

/** The harness's handle on the clients of a run. `clients.ts` describes the workload. */
export class Clients {
  /** Aborted, with the cause, if the process exits unexpectedly. */
  readonly died: AbortSignal
  readonly #child
  readonly #steadyMs: number
  readonly #waits: AbortSignal
  #rates: ClientRates
  #latest: ClientsStatus | undefined
  #isStopping = false

  constructor({ token, steadyMs, signal, ...setup }: ClientsOptions) {
    const death = new AbortController()
    this.died = death.signal
    this.#waits = AbortSignal.any(signal === undefined ? [this.died] : [signal, this.died])
    this.#steadyMs = steadyMs
    this.#rates = setup.rates
    this.#child = startProcess('drill/traffic/clients')
    this.#child.send({ ...setup, token: token.reveal() })
    this.#child.process.on('message', (status: ClientsStatus) => {
      this.#latest = status
    })
    this.#child.end.catch((error: unknown) => {
      if (!this.#isStopping) death.abort(error)
    })
  }

  /** The latest state of the clients. It is updated 20 times a second. */
  get status(): ClientsStatus {
    if (this.#latest === undefined) throw new NotYet('the process has sent no status')
    return this.#latest
  }

  /** Whether the newest read and the newest write have succeeded. */
  get isServed(): boolean {
    return this.status.lanes.every(
      ({ lane, state }) => (lane !== 'read' && lane !== 'write') || state === 'good',
    )
  }

  /** While clients are served: since when, on the run's clock. */
  get servedSince(): number {
    const lanes = this.status.lanes.filter(({ lane }) => lane === 'read' || lane === 'write')
    return Math.max(...lanes.map(({ since }) => since))
  }

  async waitUntilRunning(): Promise<void> {
    await this.#until('the clients are running', () => this.status, { withinMs: 30_000 }).catch(
      (error) => {
        this.#child.process.kill('SIGKILL')
        throw error
      },
    )
  }

  /** Changes the requests per second of the lanes. Returns false if they have these rates already. */
  setRates(rates: ClientRates): boolean {
    const lanes = Object.keys(rates) as (keyof ClientRates)[]
    if (lanes.every((lane) => rates[lane] === this.#rates[lane])) return false
    this.#rates = rates
    this.#child.send({ rates } satisfies ToClients)
    return true
  }

  /** @throws {Unsteady} if a request through the load balancer has failed in the last `steadyMs` */
  requireSteady(): void {
    const failed = this.#findRecentFailure()
    if (failed === undefined) return
    throw new Unsteady({
      because: 'the fault was not injected, because a request had just failed',
      explanation: [`${failed.error}`],
    })
  }

  #findRecentFailure(): LaneStatus | undefined {
    const { at, lanes } = this.status
    return lanes.find(({ lane, failedAt = -Infinity }) => {
      return SERVICE.includes(lane) && failedAt > at - this.#steadyMs
    })
  }

  /** Starts or ends the burst of writes around a fault; see `ClientsPlan.burst`. */
  burst(isOn: boolean): void {
    this.#child.send({ burst: isOn } satisfies ToClients)
  }

  /**
   * Waits until `count` writes were acknowledged within one second, or clients lose service.
   * Returns after 5 s at the latest; the judge then notices that there were too few writes.
   */
  async waitForWrites(count: number): Promise<void> {
    const check = () => {
      if (this.isServed && this.status.recentWrites < count) throw new NotYet('too few')
    }
    await this.#until('enough writes are acknowledged', check, { withinMs: 5000 }).catch(() =>
      this.#waits.throwIfAborted(),
    )
  }

  /**
   * Waits until every lane has had only successes for `steadyMs`, and no node has changed its state.
   * @throws {WaitTimeoutError}
   */
  async waitUntilSteady(findObstacle?: FindObstacle): Promise<void> {
    const ms = this.#steadyMs
    const check = () => {
      // The lane `standby` is idle at the leader.
      for (const each of this.status.lanes) if (each.lane !== 'standby') assertGood(ms, each)
      // A request times out later than its successors succeed.
      const failed = this.#findRecentFailure()
      if (failed !== undefined) throw new NotYet(`${failed.lane}: ${failed.error}`)
    }
    await this.#until(`all clients are served for ${formatMs(ms)}`, check, {
      withinMs: ms + 30_000,
      findObstacle,
    })
  }

  /**
   * Waits until reads, writes and new connections were good for `holdMs` after `sinceMs` (on the
   * run's clock), without a failure in between.
   * @throws {WaitTimeoutError} after `wait.withinMs`
   */
  async waitUntilServed(sinceMs: number, holdMs: number, wait: Wait) {
    const check = () => {
      for (const each of this.status.lanes) {
        if (SERVICE.includes(each.lane)) assertGood(holdMs, each, sinceMs)
      }
    }
    await this.#until(`clients are served for ${formatMs(holdMs)}`, check, wait)
  }

  /** Stops sending requests, and waits until the history is complete. */
  async stop(): Promise<void> {
    this.#isStopping = true
    this.#child.send({ stop: true } satisfies ToClients)
    const timer = setTimeout(() => this.#child.process.kill('SIGKILL'), 15_000)
    await this.#child.end.catch(() => {}) // the history up to a crash is on disk
    clearTimeout(timer)
  }

  async #until(what: string, probe: () => unknown, { signal: also, ...wait }: Wait) {
    const signal = also === undefined ? this.#waits : AbortSignal.any([this.#waits, also])
    await until(what, probe, { ...wait, signal })
  }
}

/** @throws {NotYet} with the lane's actual state */
function assertGood(ms: number, status: LaneStatus, sinceMs = 0): void {
  const { lane, via, state, since, error, knownUntil } = status
  const name = lane === 'health' ? via : lane
  if (!['good', 'leader', 'standby'].includes(state)) {
    throw new NotYet(`${name}: ${state}${error === undefined ? '' : `, ${error}`}`)
  }
  const goodMs = knownUntil - Math.max(since, sinceMs)
  if (goodMs < ms) throw new NotYet(`${name}: good for ${formatMs(Math.max(0, goodMs))}`)
}
