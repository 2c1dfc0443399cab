import { setTimeout as sleep } from 'node:timers/promises'
import { randomNumber } from '../../lib/choose.ts'
import type { Endpoint, Lookup } from '../../lib/http.ts'
import { Clock } from '../../lib/time.ts'
import { Recorder } from '../../runner/recorder.ts'
import type { ClientRates, Lane, Operation } from '../../verdict/record/record.ts'
import type { ClientsPlan } from '../record/plan.ts'
import { exitIfStorageFails } from './child-process.ts'
import { createLookup, type Dns } from './dns-lookup.ts'
import { LaneClients, type LaneStatus, type LaneTarget } from './lane-clients.ts'

/**
 * The workload of a run. One child process simulates all clients, and writes `history.jsonl`
 * (`Operation` in `verdict/record/record.ts`). The history guarantees:
 *
 * - The load is open-loop: a request is sent when it is due, even if earlier ones are still in flight.
 *   A gap means that this process itself was delayed.
 * - A client has one request in flight. After an `unknown` outcome its name is retired, because the
 *   request may still take effect.
 * - Writes and deletes are on disk before they are sent. Each written value is unique.
 *
 * Clients with the same workload form a lane. A lane has as many clients as it needs:
 *
 * - `write`: creates `journal/<run>/<n>` with `cas: 0`, through the load balancer. No other client
 *   writes or deletes this secret. If the write was acknowledged, the secret must exist at the end.
 * - `read`, `fresh`: read the last acknowledged journal secret, through the load balancer. Any other
 *   value, including `null`, is an anomaly, except after a restore. `fresh` opens a new connection each
 *   time, with a full TLS handshake. Both start after the first acknowledged write.
 * - `register`: up to four concurrent clients, through the load balancer, with a timeout of 5 s.
 *   They use two kinds of secrets:
 *   - `register/<run>/<n>`: reads, writes, and writes with `cas`. Never deleted. It is replaced
 *     after 200 operations.
 *   - `deleted/<run>/<n>`: created with `cas: 0`. If that was acknowledged, it is deleted once.
 *     After an acknowledged delete it must stay deleted.
 * - `standby`: reads journal secrets directly at each node that reports being a standby: the last
 *   acknowledged secret alternates with the first that the node lacked, to measure its lag.
 * - `health`: polls `sys/health` of each node directly. `value` is `leader`, `standby`, `sealed`,
 *   `uninitialized` or `removed`.
 * - `read-back`: see `read-back.ts`.
 *
 * A read is `ok` with the value `could not find version data` when the server reports that it has
 * lost the data of this version: the response proves the corruption.
 */
class AllClients {
  readonly #setup: ClientsSetup
  readonly #clock: Clock
  readonly #recorder: Recorder
  /** A run ID in the paths of secrets, because a cluster may serve several runs. */
  readonly #run: string
  readonly #lanes: LaneClients[] = []
  readonly #schedules: Schedule[] = []
  #rates: ClientRates
  readonly #writers: LaneClients
  #written = 0
  /** The times of the write acknowledgements in the last second. */
  #acknowledged: number[] = []
  /** The journal secret that was acknowledged last. */
  #newest: Operation | undefined
  /** The journal secret that the readers ask for: `#newest`, as it was `readLagMs` ago. */
  #readable: Operation | undefined
  readonly #registers: Register[] = []
  #registersMade = 0
  /** Secrets that were created to be deleted. */
  readonly #toDelete: string[] = []
  #toDeleteMade = 0
  /** When the last status was sent, and when this process resumed after its last stall. */
  #reported = 0
  #resumed = 0
  #isStopping = false
  #endBurst = () => {}
  /** The time from which all lanes schedule their requests. */
  #start = 0
  /** Resolves the load balancer through DNS. Set only with two regions. */
  readonly #lookup: Lookup | undefined

  constructor(setup: ClientsSetup) {
    this.#setup = setup
    this.#rates = setup.rates
    this.#clock = new Clock(setup.origin)
    const access = { path: setup.path, token: () => setup.token }
    this.#recorder = new Recorder(setup.folder, this.#clock, access)
    this.#run = BigInt(setup.origin).toString(36)
    this.#lookup = setup.dns && createLookup(setup.dns)
    this.#writers = this.#createLane('write')
  }

  start(): void {
    const { rates, nodes } = this.#setup
    this.#start = this.#clock.now()
    this.#schedule('write', PHASE.write, (due) => void this.#write(due))
    for (const lane of ['read', 'fresh'] as const) {
      const clients = this.#createLane(lane)
      this.#schedule(lane, PHASE[lane], (due) => this.#readNewest(clients, due))
    }
    const clients = this.#createLane('register')
    this.#schedule('register', PHASE.register, (due, slot) => {
      for (let free = REGISTER_CLIENTS - clients.inFlight; free > 0; free--) {
        void this.#useRegister(clients, due, slot, free)
      }
    })
    for (const [i, node] of Object.keys(nodes).entries()) {
      const clients = this.#createLane('health', node)
      this.#schedule('health', PHASE.health * (i + 1), (due) => {
        void clients.send({ f: 'health', key: node, due })
      })
      this.#readAtStandby(node, clients)
    }
    this.setRates(rates)
    setInterval(() => process.send?.(this.#status()), STATUS_EVERY_MS)
  }

  /** Changes the requests per second of the lanes. */
  setRates(rates: ClientRates): void {
    this.#rates = rates
    for (const schedule of this.#schedules) {
      const { lane, phase, send } = schedule
      schedule.end?.()
      schedule.end = this.#every(
        rates[lane] / (lane === 'register' ? REGISTER_CLIENTS : 1),
        phase,
        send,
      )
    }
  }

  #schedule(lane: Schedule['lane'], phase: number, send: Schedule['send']): void {
    this.#schedules.push({ lane, phase, send })
  }

  /**
   * Raises the write rate to `burst` per second, or ends the burst. An overloaded host gets fewer
   * writes, so that they do not disturb the measurement.
   */
  burst(isOn: boolean): void {
    this.#endBurst()
    if (!isOn) return
    const { write, burst } = this.#setup.rates
    this.#endBurst = this.#every(burst - write, PHASE.burst, (due) => {
      if (this.#writers.inFlight < WRITES_IN_FLIGHT) void this.#write(due)
    })
  }

  /** Resolves when every request in flight has a response or has timed out. */
  async stop(): Promise<void> {
    this.#isStopping = true
    while (this.#lanes.some((clients) => clients.inFlight > 0)) await sleep(5)
    this.#recorder.close()
  }

  /**
   * Calls `send` at fixed times, `phase` intervals after the start, until the returned function
   * is called. If this process was delayed, only the latest of the missed calls is made.
   */
  #every(perSecond: number, phase: number, send: (due: number, slot: number) => void): () => void {
    if (perSecond <= 0) return () => {}
    const start = this.#start + (phase * 1000) / perSecond
    const dueAt = (slot: number) => start + (slot * 1000) / perSecond
    let slot = Math.max(0, Math.ceil(((this.#clock.now() - start) * perSecond) / 1000))
    let timer: NodeJS.Timeout
    const wait = () => {
      timer = setTimeout(tick, Math.max(1, Math.ceil(dueAt(slot) - this.#clock.now())))
    }
    const tick = () => {
      if (this.#isStopping) return
      const now = this.#clock.now()
      slot = Math.max(slot, Math.floor(((now - start) * perSecond) / 1000))
      send(dueAt(slot), slot)
      slot++
      wait()
    }
    wait()
    return () => clearTimeout(timer)
  }

  #createLane(lane: Exclude<Lane, 'read-back'>, node?: string): LaneClients {
    const { balancer, nodes, rates } = this.#setup
    const target: LaneTarget =
      node === undefined
        ? { endpoint: balancer, lookup: this.#lookup }
        : { endpoint: nodes[node] as Endpoint }
    const clients = new LaneClients(lane, node ?? 'balancer', target, this.#recorder)
    if ((rates[lane] ?? 0) > 0) this.#lanes.push(clients)
    return clients
  }

  async #write(due: number): Promise<void> {
    const key = `journal/${this.#run}/${++this.#written}`
    const operation = await this.#writers.send({ f: 'write', key, cas: 0, due })
    if (operation.outcome !== 'ok') return
    this.#acknowledged.push(this.#clock.now())
    if (operation.call <= (this.#newest?.call ?? 0)) return
    this.#newest = operation
    if (this.#setup.readLagMs) await sleep(this.#setup.readLagMs, undefined, { ref: false })
    this.#readable = operation
  }

  async #readNewest(clients: LaneClients, due: number): Promise<void> {
    if (this.#readable === undefined) return
    const { key, value } = this.#readable
    await clients.send({ f: 'read', key, due }, value)
  }

  #readAtStandby(node: string, health: LaneClients): void {
    const clients = this.#createLane('standby', node)
    let missed: Operation | undefined
    this.#every(this.#setup.rates.standby ?? 0, PHASE.standby, async (due, slot) => {
      const wanted = slot % 2 === 0 ? this.#newest : (missed ?? this.#newest)
      if (wanted === undefined || health.status(due).state !== 'standby') return
      const { outcome, value } = await clients.send({ f: 'read', key: wanted.key, due })
      if (outcome === 'ok') missed = value === wanted.value ? undefined : (missed ?? wanted)
    })
  }

  async #useRegister(clients: LaneClients, due: number, slot: number, client: number) {
    const choice = this.#random(`${slot}/${client}`)
    if (choice < 0.2) return this.#createOrDelete(clients, due)
    // Clients in the same time slot use the same secret, so that their requests overlap.
    const place = Math.floor(this.#random(`${slot}`) * REGISTERS_IN_USE)
    let register = this.#registers[place]
    if (register === undefined || register.operations === OPERATIONS_PER_REGISTER) {
      const key = `register/${this.#run}/${++this.#registersMade}`
      register = { key, operations: 0, version: 0 }
      this.#registers[place] = register
    }
    register.operations++
    const { key, version: cas } = register
    const f = choice < 0.6 ? 'read' : 'write'
    const { version } = await clients.send({ f, key, ...(choice > 0.85 && { cas }), due })
    if (version !== undefined) register.version = version
  }

  async #createOrDelete(clients: LaneClients, due: number): Promise<void> {
    const created = this.#toDelete.pop()
    if (created !== undefined) {
      await clients.send({ f: 'delete', key: created, due })
      return
    }
    const key = `deleted/${this.#run}/${++this.#toDeleteMade}`
    const { outcome } = await clients.send({ f: 'write', key, cas: 0, due })
    if (outcome === 'ok') this.#toDelete.push(key)
  }

  /** Returns a number from 0 to 1 that depends only on the seed and `purpose`. */
  #random = (purpose: string): number => randomNumber(this.#setup.seed, purpose) / 2 ** 32

  #status(): ClientsStatus {
    const at = this.#clock.now()
    this.#acknowledged = this.#acknowledged.filter((time) => time > at - 1000)
    // The service was not observed during a stall, so each lane's streak of successes restarts.
    if (at - this.#reported > STALL_MS) this.#resumed = at
    this.#reported = at
    const lanes = this.#lanes
      .map((clients) => clients.status(at))
      .filter(({ lane }) => lane !== 'register' || this.#rates.register > 0)
      .map((lane) => ({ ...lane, since: Math.max(lane.since, this.#resumed) }))
    return { at, lanes, recentWrites: this.#acknowledged.length }
  }
}

export type ClientsSetup = {
  /** How old a write must be before readers expect it, if a standby may serve them. */
  readonly readLagMs?: number | undefined
  /** The run's folder. */
  readonly folder: string
  /** `Clock.origin` of the run. */
  readonly origin: string
  readonly token: string
  /** The API path before each key, such as `secret/data/`. */
  readonly path: string
  readonly seed: string
  readonly rates: ClientsPlan
  readonly balancer: Endpoint
  readonly nodes: Readonly<Record<string, Endpoint>>
  /** With two regions, DNS decides which load balancer the clients use. */
  readonly dns?: Dns | undefined
}

export type ToClients =
  { readonly burst: boolean } | { readonly rates: ClientRates } | { readonly stop: true }

/** The current state of all lanes. It is used only for waiting; verdicts come from the files. */
export type ClientsStatus = {
  readonly at: number
  readonly lanes: readonly LaneStatus[]
  /** How many writes were acknowledged in the last second. */
  readonly recentWrites: number
}

/** The interval between status messages, which limits the precision of waits for the clients. */
const STATUS_EVERY_MS = 50
/** A longer pause of this process counts as a stall, as it can leave a gap in the history. */
const STALL_MS = 750
/**
 * The offset of each lane, as a share of its interval, so that requests are spread at any rate. Writes
 * and reads alternate, so that at the default rates every outage of 50 ms hits one of them.
 */
const PHASE = {
  write: 0,
  health: 0.1,
  register: 0.15,
  standby: 0.95,
  read: 0.5,
  burst: 0.5,
  fresh: 0.45,
}
/** The concurrency limit of a burst. A write takes about 10 ms, so usually one or two are active. */
const WRITES_IN_FLIGHT = 8
const REGISTER_CLIENTS = 4
const REGISTERS_IN_USE = 3
const OPERATIONS_PER_REGISTER = 200

/** What a lane sends at its rate. `end` stops that. */
type Schedule = {
  readonly lane: keyof ClientRates
  readonly phase: number
  readonly send: (due: number, slot: number) => void
  end?: () => void
}

type Register = { readonly key: string; operations: number; version: number }

// In an outage, most requests fail, and nobody reads the full stacks of their errors.
Error.stackTraceLimit = 1

process.once('message', (setup: ClientsSetup) => {
  exitIfStorageFails(setup.folder)
  const clients = new AllClients(setup)
  clients.start()
  process.on('message', async (message: ToClients) => {
    if ('burst' in message) return clients.burst(message.burst)
    if ('rates' in message) return clients.setRates(message.rates)
    await clients.stop()
    process.exit()
  })
})
process.on('disconnect', () => process.exit())
