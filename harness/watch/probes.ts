import { type Endpoint, HttpClient } from '../lib/http.ts'
import type { Clock } from '../lib/time.ts'
import { pause } from '../lib/until.ts'
import { isServed, type Recorder } from '../runner/recorder.ts'
import type { Lane, Operation } from '../verdict/record/record.ts'

/** The number of secrets in the ring. At two probes a second, each write is read 16 s later. */
export const KEYS = 32
const TIMEOUT_MS = 2000

type Slot = { readonly key: string; writtenAt?: number; isBusy: boolean }
type Lanes = readonly [read: Lane, write: Lane]

export type ProbeResult = {
  /** The probe's last request: its read if that failed, and otherwise its write. */
  readonly last: Operation
  /** When the secret was last written. Set only if it has vanished, as after a restore. */
  readonly lostAt: number | undefined
}

/**
 * The clients of a watch. They use a fixed ring of secrets. A probe reads the next one, and overwrites
 * it with check-and-set. So each write is verified before it is replaced, a late write cannot replace
 * a newer one, and a stale read shows as a conflict. `judge/ring.ts` reads their history.
 */
export class Probes {
  readonly #slots: readonly Slot[]
  readonly #endpoint: Endpoint
  readonly #recorder: Recorder
  readonly #clock: Clock
  /** One connection for each probe in flight. */
  readonly #idle: HttpClient[] = []
  #next = 0
  #closedAt = 0

  /** @param folder the folder of the secrets, below the path of the recorder */
  constructor(folder: string, endpoint: Endpoint, recorder: Recorder, clock: Clock) {
    this.#slots = Array.from({ length: KEYS }, (_, i) => ({ key: `${folder}/${i}`, isBusy: false }))
    this.#endpoint = endpoint
    this.#recorder = recorder
    this.#clock = clock
  }

  get keys(): readonly string[] {
    return this.#slots.map(({ key }) => key)
  }

  /** Sends the next probe. Returns `undefined` if the previous probe of that secret is in flight. */
  async send(due: number): Promise<ProbeResult | undefined> {
    const slot = this.#slots[this.#next] as Slot
    if (slot.isBusy) return undefined
    this.#next = (this.#next + 1) % KEYS
    return this.#probe(slot, ['read', 'write'], due)
  }

  /** Verifies the last write of each secret, until `signal` aborts. No probe may be in flight. */
  async readBack(signal: AbortSignal, onResult: (result: ProbeResult) => void): Promise<void> {
    for (const slot of this.#slots.filter(({ writtenAt }) => writtenAt !== undefined)) {
      while (!signal.aborted) {
        const result = await this.#probe(slot, ['read-back', 'read-back'], this.#clock.now())
        onResult(result)
        if (result.last.outcome === 'ok') break
        await pause(1000, signal).catch(() => {})
      }
    }
  }

  /** Sends one more probe of the read-back. Each secret must have been read back before. */
  confirm(): Promise<ProbeResult> {
    return this.#probe(this.#slots[0] as Slot, ['read-back', 'read-back'], this.#clock.now())
  }

  close(): void {
    for (const http of this.#idle.splice(0)) http.close()
  }

  async #probe(slot: Slot, [readLane, writeLane]: Lanes, due: number): Promise<ProbeResult> {
    // Reconnect each second, so that the probes follow DNS and load balancer changes.
    if (due - this.#closedAt >= 1000) {
      this.close()
      this.#closedAt = due
    }
    const http = this.#idle.pop() ?? new HttpClient(this.#endpoint)
    const about = { client: 'watch', key: slot.key, via: 'balancer', due }
    slot.isBusy = true
    const request = { ...about, lane: readLane, f: 'read' } as const
    const read = await this.#recorder.send(http, request, TIMEOUT_MS)
    const write = { ...about, lane: writeLane, f: 'write', cas: read.version ?? 0 } as const
    const last = isServed(read) ? await this.#recorder.send(http, write, TIMEOUT_MS) : read
    const lostAt = read.value === null && last.outcome !== 'conflict' ? slot.writtenAt : undefined
    if (last.outcome === 'ok') slot.writtenAt = last.call
    slot.isBusy = false
    // Idle connections may lead to the same dead node.
    if (!isServed(last)) this.close()
    this.#idle.push(http)
    return { last, lostAt }
  }
}
