import type { EventLog } from '../../verdict/record/event-log.ts'

/**
 * Records the time in which vault-drill only prepares, checks or waits, and no step of the scenario
 * does its work. A real disaster has no such time, so the RPO leaves it out.
 */
export class Overhead {
  readonly #events: Pick<EventLog, 'add' | 'clock'>
  /** The running work of the scenario, less the part of it that waits for vault-drill. */
  #working = 0
  #since: number

  constructor(events: Pick<EventLog, 'add' | 'clock'>) {
    this.#events = events
    this.#since = events.clock.now()
  }

  /** Whether the present time is overhead. */
  get isRunning(): boolean {
    return this.#working <= 0
  }

  /** Runs what the scenario asks for: its code, a procedure's commands, a wait or an incident. */
  exclude<T>(work: () => Promise<T>): Promise<T> {
    return this.#count(1, work)
  }

  /** Runs vault-drill's own part of such work, such as the preparation of a fault. */
  include<T>(work: () => Promise<T>): Promise<T> {
    return this.#count(-1, work)
  }

  async #count<T>(by: number, work: () => Promise<T>): Promise<T> {
    this.#change(by)
    try {
      return await work()
    } finally {
      this.#change(-by)
    }
  }

  #change(by: number): void {
    const wasRunning = this.isRunning
    this.#working += by
    if (this.isRunning === wasRunning) return
    const [from, to] = [this.#since, this.#events.clock.now()]
    this.#since = to
    if (wasRunning && to - from >= 1) this.#events.add({ type: 'overhead', from, to })
  }
}
