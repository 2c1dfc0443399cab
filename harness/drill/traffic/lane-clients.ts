import { type Endpoint, HttpClient, type Lookup } from '../../lib/http.ts'
import { type ClientRequest, isServed, type Recorder } from '../../runner/recorder.ts'
import type { Lane, Operation } from '../../verdict/record/record.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'

export type LaneStatus = {
  readonly lane: Lane
  /** `balancer`, or the node that is asked directly. */
  readonly via: string
  /** `good` or `bad`. A health lane has the node's state in place of `good`, such as `leader`. */
  readonly state: string
  /** When the first request of the current state was sent. */
  readonly since: number
  /** Every request sent before this time has completed. */
  readonly knownUntil: number
  /** The error of the latest failed request. */
  readonly error?: string | undefined
  /** When a request has last failed. */
  readonly failedAt?: number | undefined
}

/** This timeout lets a leader without a quorum step down and return an error. */
const REGISTER_TIMEOUT_MS = 5000

export type LaneTarget = { readonly endpoint: Endpoint; readonly lookup?: Lookup | undefined }

/** The clients of one lane at one address: one for each request in flight. */
export class LaneClients {
  readonly #about: Pick<ClientRequest, 'lane' | 'via'>
  readonly #target: LaneTarget
  readonly #recorder: Recorder
  readonly #idle: { readonly name: string; readonly http: HttpClient }[] = []
  #made = 0
  /** The pending requests, oldest first. */
  readonly #inFlight = new Set<ClientRequest>()
  #latest = 0
  readonly #streak = { state: 'unknown', since: 0 }
  #failure: Pick<LaneStatus, 'error' | 'failedAt'> = {}

  constructor(lane: Lane, via: string, target: LaneTarget, recorder: Recorder) {
    this.#about = { lane, via }
    this.#target = target
    this.#recorder = recorder
  }

  get inFlight(): number {
    return this.#inFlight.size
  }

  /** Sends a request. If `expected` is given, only that value counts as a success. */
  async send(
    sent: Pick<ClientRequest, 'f' | 'key' | 'cas' | 'due'>,
    expected?: Operation['value'],
  ): Promise<Operation> {
    const { lane, via } = this.#about
    const { name, http } = this.#idle.pop() ?? {
      name: `${lane}${via === 'balancer' ? '' : `-${via}`}-${++this.#made}`,
      http: this.#connect(),
    }
    const request = { client: name, lane, via, ...sent }
    this.#inFlight.add(request)
    const timeoutMs = lane === 'register' ? REGISTER_TIMEOUT_MS : CLIENT_TIMEOUT_MS
    const operation = await this.#recorder.send(http, request, timeoutMs)
    this.#inFlight.delete(request)
    const isRight = expected === undefined || operation.value === expected
    const isGood = isServed(operation) && isRight
    this.#note(operation, isGood)
    // Close idle connections too: they may lead to the same dead node or stale former leader.
    if (!isGood) for (const each of [{ http }, ...this.#idle]) each.http.close()
    if (operation.outcome !== 'unknown') {
      this.#idle.push({ name, http: lane === 'fresh' ? this.#connect() : http })
    }
    return operation
  }

  status(at: number): LaneStatus {
    const [oldest] = this.#inFlight
    return { ...this.#about, ...this.#streak, ...this.#failure, knownUntil: oldest?.due ?? at }
  }

  /** Updates the lane's state. Requests can complete out of order, such as after a timeout. */
  #note({ f, call, end, value, error }: Operation, isGood: boolean): void {
    const streak = this.#streak
    const state = isGood ? (f === 'health' ? String(value) : 'good') : 'bad'
    if (!isGood) this.#failure = { error: error ?? `read ${value}`, failedAt: end }
    if (call < this.#latest) {
      if (state !== streak.state && call > streak.since) streak.since = this.#latest
      return
    }
    this.#latest = call
    if (state === streak.state) return
    streak.state = state
    streak.since = call
  }

  /** Creates an HTTP client. It has no TLS session to resume, so it makes a full handshake. */
  #connect(): HttpClient {
    const { endpoint, lookup } = this.#target
    return new HttpClient(endpoint, { keepAlive: this.#about.lane !== 'fresh', lookup })
  }
}
