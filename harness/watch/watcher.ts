import { VaultApi } from '../cluster/vault/api.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { HttpClient } from '../lib/http.ts'
import { minutes } from '../lib/time.ts'
import { pause, until } from '../lib/until.ts'
import { Recorder } from '../runner/recorder.ts'
import type { TaskRun } from '../runner/runner.ts'
import { OutageTracker } from '../verdict/availability/outages.ts'
import { HOLD_MS, measureRecovery } from '../verdict/availability/recovery.ts'
import { dateSnapshot } from './canary.ts'
import { scheduleProbes, toCall } from './judge/probes.ts'
import { LeaderTracker, readLeader } from './leader.ts'
import type { Watched } from './preflight.ts'
import { type ProbeResult, Probes } from './probes.ts'
import type { WatchPlan } from './record/plan.ts'
import { ignoreFailure } from './token.ts'

/** The current state of a watch, for display only. */
export type WatchStatus = {
  /** Milliseconds since the start of the watch. */
  readonly at: number
  /** The state of each node: `leader`, `sealed`, `unreachable` and so on. */
  readonly nodes: ReadonlyMap<string, string>
  /** The current outage, if any. */
  readonly outage: { readonly from: number; readonly error: string } | undefined
}

export type WatcherOptions = {
  readonly watched: Watched
  /** The rate of probes. Each probe is a read and a write. */
  readonly perSecond: number
  readonly expects: WatchPlan['watch']['expects']
  readonly onStatus: (status: WatchStatus) => void
}
type Setup = WatcherOptions & TaskRun

/** After its end, a watch waits this long for a cluster that is down. */
const LAST_WAIT_MS = minutes(1)

/** Probes a cluster without injecting faults. Requests are recorded, and not kept in memory. */
export class Watcher {
  readonly #setup: Setup
  readonly #recorder: Recorder
  readonly #probes: Probes
  readonly #nodes = new Map<string, string>()
  readonly #leader = new LeaderTracker()
  readonly #startedUtc: number
  readonly #closed = new AbortController()
  #renewals: Promise<void> | undefined
  readonly #outages: OutageTracker
  #outage: WatchStatus['outage']
  /** When the newest probe with a result was sent. Probes end out of order. */
  #latest = 0
  #canaryRead: Promise<void> | undefined

  constructor(setup: Setup) {
    const { watched, folder, events } = setup
    const { token, endpoint } = watched
    this.#setup = setup
    this.#startedUtc = Date.now() - events.clock.now()
    const access = { path: `${watched.folder.mount}data/`, token: () => token.current.reveal() }
    this.#recorder = new Recorder(folder, events.clock, access)
    this.#outages = new OutageTracker(scheduleProbes(setup.perSecond), events.clock.now())
    this.#probes = new Probes(watched.folder.path, endpoint, this.#recorder, events.clock)
  }

  /** Sends probes until `end` aborts. The token is renewed until {@link close}. */
  async probe(end: AbortSignal): Promise<void> {
    const { watched, perSecond } = this.#setup
    this.#renewals = watched.token.keepAlive(watched.api, this.#closed.signal)
    await Promise.all([
      this.#every(1000 / perSecond, end, async (due) => this.#note(await this.#probes.send(due))),
      this.#pollLeader(end),
      ...Object.keys(watched.nodes).map((node) => this.#pollHealth(node, end)),
    ])
  }

  async readBack(): Promise<void> {
    const signal = AbortSignal.timeout(LAST_WAIT_MS)
    await this.#probes.readBack(signal, (each) => this.#note(each))
    while (!signal.aborted && !this.#hasHeld()) {
      await pause(1000 / this.#setup.perSecond)
      this.#note(await this.#probes.confirm())
    }
    await this.#checkLeader() // an outage may have ended during the read-back
    await this.#canaryRead
  }

  /** Removes the secrets of the probes, and ends the renewal of the token. */
  async close(): Promise<void> {
    await this.#removeSecrets()
    this.#closed.abort()
    await this.#renewals
    this.#probes.close()
    this.#recorder.close()
  }

  /** Calls `send` on schedule, even while earlier calls are in flight. Missed calls are skipped. */
  async #every(intervalMs: number, end: AbortSignal, send: (due: number) => Promise<void>) {
    const { clock } = this.#setup.events
    const inFlight = new Set<Promise<void>>()
    let failure: unknown
    for (let due = clock.now(); !end.aborted && failure === undefined; ) {
      const sent: Promise<void> = send(due)
        .catch((error) => {
          failure = error // such as a full disk
        })
        .finally(() => inFlight.delete(sent))
      inFlight.add(sent)
      due = Math.max(due + intervalMs, clock.now())
      await pause(Math.max(0, due - clock.now()), end).catch(() => {})
    }
    await Promise.all(inFlight)
    if (failure !== undefined) throw failure
  }

  /** The requests are sequential, because a late response would look like another change. */
  async #pollLeader(end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      await this.#checkLeader()
      await pause(1000, end).catch(() => {})
    }
  }

  async #checkLeader(): Promise<void> {
    const { watched, events } = this.#setup
    // An old connection may lead to a former leader that is cut off.
    const http = new HttpClient(watched.endpoint, { keepAlive: false })
    const leader = await readLeader(new VaultApi(watched.address, http)).catch(ignoreFailure)
    const change = leader && this.#leader.observe(leader)
    if (change !== undefined) events.add({ type: 'leader', change })
  }

  async #pollHealth(node: string, end: AbortSignal): Promise<void> {
    const http = new HttpClient(this.#setup.watched.nodes[node] as Watched['endpoint'])
    const request = { client: node, lane: 'health', f: 'health', key: node, via: node } as const
    // Only a finer interval tells an election, which takes 1 s or more, from a handover.
    const intervalMs = this.#setup.expects === 'failover' ? 250 : 1000
    let isWaiting = false
    await this.#every(intervalMs, end, async (due) => {
      if (isWaiting) return // a late response would look like another change
      isWaiting = true
      const { value, status } = await this.#recorder.send(http, { ...request, due }, 900)
      isWaiting = false
      const state = value ?? (status === undefined ? 'unreachable' : 'failing')
      if (this.#nodes.get(node) !== state) this.#setup.events.add({ type: 'node', node, state })
      this.#nodes.set(node, state)
      this.#report()
    })
    http.close()
  }

  #note(result: ProbeResult | undefined): void {
    if (result === undefined) return
    const { last, lostAt } = result
    if (last.status === 403) void this.#setup.watched.token.replace()
    if (lostAt !== undefined) this.#canaryRead ??= this.#readCanary(lostAt)
    const call = toCall(last)
    if (call === undefined || call.from < this.#latest) return
    this.#latest = call.from
    this.#outages.add(call)
    const outage = this.#outages.findLast(call.from)
    this.#outage = outage?.isOpen ? { from: outage.from, error: last.error ?? '' } : undefined
    this.#report()
  }

  /** Whether the probes have succeeded for the hold time since the last outage, if there was one. */
  #hasHeld(): boolean {
    const last = this.#outages.findLast(this.#latest)
    // The judge also knows the probes that ended out of order, so leave it some time.
    const observation = { to: this.#latest, holdMs: HOLD_MS + 1000 }
    return last === undefined || measureRecovery({ outages: [last] }, observation).isOver
  }

  #report(): void {
    const { events, onStatus } = this.#setup
    onStatus({ at: events.clock.now(), nodes: this.#nodes, outage: this.#outage })
  }

  get #api(): VaultApi {
    const { api, token } = this.#setup.watched
    return api.withToken(token.current)
  }

  async #readCanary(lostAt: number): Promise<void> {
    const { watched, events } = this.#setup
    const { canary } = watched
    if (canary === undefined) return
    const origin = this.#startedUtc
    const read = () => dateSnapshot(this.#api, canary, origin + lostAt)
    const wait = { withinMs: 20_000, everyMs: 1000 }
    const taken = await until('the canary is read', read, wait).catch(ignoreFailure)
    if (taken !== undefined) {
      const { from, to } = taken
      events.add({ type: 'canary', writtenAt: from - origin, ...(to && { nextBy: to - origin }) })
    }
    // Allow the canary to be read again after 5 s, in case a second restore follows.
    setTimeout(() => {
      this.#canaryRead = undefined
    }, 5000).unref()
  }

  async #removeSecrets(): Promise<void> {
    const { mount, path } = this.#setup.watched.folder
    const left = [...this.#probes.keys]
    const remove = async () => {
      for (; left.length > 0; left.shift())
        await this.#api.call('DELETE', `${mount}metadata/${left[0]}`)
    }
    const wait = { withinMs: this.#outage ? 0 : LAST_WAIT_MS, everyMs: 1000 }
    await until('the test secrets are removed', remove, wait).catch((error) => {
      const why = getErrorMessage(error)
      this.#setup.events.add({ type: 'left-behind', path: `${mount}${path}/`, why })
    })
  }
}
