import { getErrorMessage } from '../../lib/error-message.ts'
import { ExplainedError } from '../../lib/explained-error.ts'
import { formatMs } from '../../lib/time.ts'
import { NotYet, pause, TimedOut } from '../../lib/until.ts'
import { OutageTracker } from '../../verdict/availability/outages.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import { PROBE_EVERY_MS, PROBE_SCHEDULE, toProbeCall } from '../judge/probes.ts'
import { findLostValue, findSignaledFailure, listPlacesWithValue } from './returned-value.ts'

/** Twice the timeout of the clients, because a probe often logs in before it reads. */
const TIMEOUT_MS = 2000

type Options = {
  /** The user's function. Its signal aborts at the timeout. */
  readonly probe: (signal: AbortSignal) => unknown
  readonly step: number
  readonly events: Pick<EventLog, 'add' | 'clock'>
  readonly redact: (text: string) => string
  readonly signal: AbortSignal
}

type Call = { readonly from: number; readonly at: number; readonly error: string | undefined }

/**
 * Calls the probe of an incident until it is stopped, one call at a time. It only records;
 * `judge/probes.ts` decides. Times are milliseconds on the run's clock.
 */
export class Prober {
  readonly #options: Options
  readonly #calls: Call[] = []
  readonly #outages: OutageTracker
  readonly #running: Promise<void>
  readonly #placesWithValue = new Set<number>()
  /** What the last failed call has thrown. Its message may hold secrets, so use only its stack. */
  lastThrown: unknown
  #onFailure: ((from: number, error: string) => void) | undefined
  #isBeforeFault = true
  #isStopped = false

  constructor(options: Options) {
    this.#options = options
    this.#outages = new OutageTracker(PROBE_SCHEDULE, options.events.clock.now())
    this.#running = this.#run()
    this.#running.catch(() => {}) // thrown by `stop`
  }

  /** When the current series of passed calls began, or `undefined` if the last call has failed. */
  get passingSince(): number | undefined {
    return this.#calls[this.#calls.findLastIndex(hasFailed) + 1]?.from
  }

  get hasEverPassed(): boolean {
    return !this.#calls.every(hasFailed)
  }

  /** The last lines that a failed command of the last failed call has printed, masked. */
  get lastOutput(): string | undefined {
    const output = this.lastThrown instanceof ExplainedError && this.lastThrown.reason.output
    return output ? this.#options.redact(output) : undefined
  }

  /** Call it just before the injection. Later calls must return a value where earlier calls did. */
  beginFault(): void {
    this.#isBeforeFault = false
  }

  /** Returns the error of the last failed call that began at `since` or later. */
  findFailure(since = 0): string | undefined {
    return this.#calls.findLast((call) => hasFailed(call) && call.from >= since)?.error
  }

  /** Reports each failed call, with the time at which it began. Replaces the earlier listener. */
  watchFailures(onFailure: ((from: number, error: string) => void) | undefined): void {
    this.#onFailure = onFailure
  }

  /**
   * Returns the evidence for a fault. A stall of the host makes one call time out too, so a slow
   * failure between good calls is none.
   * @throws {NotYet} if no other call since then has failed
   */
  witness(since: number): string {
    const calls = this.#calls.filter(({ from }) => from >= since)
    const seen = calls.findLast((call, i) => {
      const isRepeated = calls[i - 1]?.error !== undefined
      return hasFailed(call) && (isRepeated || call.at - call.from < CLIENT_TIMEOUT_MS)
    })
    if (seen !== undefined) return `the probe fails: ${seen.error}`
    throw new NotYet(
      calls.some(hasFailed)
        ? 'only single slow calls of the probe have failed, as in a stall of the host'
        : 'the probe still passes',
    )
  }

  /**
   * Waits until all calls have passed for `holdMs`, counted from `since` at the earliest.
   * @returns false if the probe still fails after `withinMs`
   */
  async waitUntilPassing(since: number, holdMs: number, withinMs: number): Promise<boolean> {
    const { events, signal } = this.#options
    const deadline = events.clock.now() + withinMs
    while (!this.#isStopped) {
      const { passingSince } = this
      const lastCall = this.#calls.at(-1)?.from ?? 0
      // The hold time begins again after a hole, in which this process has stalled.
      const hole = this.#outages.list(lastCall).findLast(({ to }) => to <= deadline)
      const from = Math.max(since, hole?.isHole ? hole.to : since)
      if (passingSince !== undefined && lastCall - Math.max(from, passingSince) >= holdMs)
        return true
      if (lastCall > deadline && (passingSince ?? lastCall) > deadline) return false
      await Promise.race([pause(50, signal), this.#running])
      signal.throwIfAborted()
    }
    return false
  }

  /** Waits for the call in flight. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  async #run(): Promise<void> {
    const { events, step, signal } = this.#options
    while (!this.#isStopped && !signal.aborted) {
      const from = events.clock.now()
      const error = await this.#callOnce()
      const call = { from, at: events.clock.now(), error }
      // An abort fails the probe's requests, which says nothing about the cluster.
      if (signal.aborted) return
      this.#calls.push(call)
      events.add({ type: 'probe', step, from, error })
      this.#outages.add(toProbeCall(call))
      if (error !== undefined) this.#onFailure?.(from, error)
      await pause(Math.max(1, from + PROBE_EVERY_MS - events.clock.now()))
    }
  }

  async #callOnce(): Promise<string | undefined> {
    const { probe, redact } = this.#options
    const timeout = new AbortController()
    const late = Promise.withResolvers()
    const timer = setTimeout(() => {
      const error = new TimedOut(`it did not return within ${formatMs(TIMEOUT_MS)}`)
      late.reject(error)
      timeout.abort(error)
    }, TIMEOUT_MS)
    try {
      const result = await Promise.race([probe(timeout.signal), late.promise])
      if (this.#isBeforeFault) {
        for (const place of listPlacesWithValue(result)) this.#placesWithValue.add(place)
      }
      const failure = findSignaledFailure(result) ?? findLostValue(result, this.#placesWithValue)
      if (failure !== undefined) this.lastThrown = undefined
      return failure
    } catch (error) {
      this.lastThrown = error
      return redact(describeError(error)).replaceAll(/\s+/g, ' ').trim().slice(0, 300)
    } finally {
      clearTimeout(timer)
    }
  }
}

const hasFailed = ({ error }: Call): boolean => error !== undefined

/** The generated message of an assertion quotes its values, which are often secrets. */
function describeError(error: unknown): string {
  const isGenerated = (error as { generatedMessage?: boolean } | null)?.generatedMessage
  return isGenerated ? 'an assertion has failed' : getErrorMessage(error)
}
