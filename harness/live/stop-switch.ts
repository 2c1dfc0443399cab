import { getErrorMessage } from '../lib/until.ts'

/**
 * Decides what a stop of a live drill means. Before the repair, each stop ends the drill. Once the
 * repair has begun, ending it would prolong the outage. An automatic stop then only rules out further
 * faults, and only a person ends the drill.
 */
export class StopSwitch {
  readonly #drill = new AbortController()
  readonly #faults = new AbortController()
  #isRepairing = false

  /** Aborts when the whole drill has to end, including a running procedure. */
  readonly signal: AbortSignal = this.#drill.signal

  /** Aborts at the first stop of any kind. Its reason is a clause that follows "because". */
  readonly noFurtherFault: AbortSignal = this.#faults.signal

  get isRepairing(): boolean {
    return this.#isRepairing
  }

  /** @throws if the drill was stopped, because the hosts are then undoing their faults */
  beginRepair(): void {
    this.signal.throwIfAborted()
    this.#isRepairing = true
  }

  /** Stops the drill for a limit or a condition. */
  automatically(why: string): void {
    if (this.#isRepairing) this.#faults.abort(why)
    else this.byPerson(why)
  }

  /** Ends the drill at once. */
  byPerson(why: string): void {
    this.#drill.abort(new Error(`stopped because ${why}`))
    this.#faults.abort(why)
  }

  /** Makes `limit` an automatic stop, and returns the signal to use in its place. */
  follow(limit: AbortSignal): AbortSignal {
    onAbort(limit, () => this.automatically(getErrorMessage(limit.reason)))
    return this.signal
  }

  /** Stops on process signals. A lost terminal or a closed output counts as an automatic stop. */
  followProcess(interrupt: AbortSignal): void {
    onAbort(interrupt, () => {
      const { exitCode } = interrupt.reason
      if (exitCode === 130) this.byPerson('you have pressed Ctrl-C')
      else if (exitCode === 143) this.byPerson('the process has received SIGTERM')
      else this.automatically('the terminal or the output was closed')
    })
  }
}

/** Calls `listener` when `signal` aborts, or at once if it has. */
export function onAbort(signal: AbortSignal, listener: () => void): void {
  if (signal.aborted) listener()
  else signal.addEventListener('abort', listener)
}
