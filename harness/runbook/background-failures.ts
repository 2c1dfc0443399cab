import type { Failure, StackFrame } from './failures.ts'

/** A frame as `strict.sh` reports it, with the file, the process and the start time of its command. */
export type Call = StackFrame & {
  readonly path: string
  readonly pid: string | undefined
  readonly begun: string | undefined
}

/** A failure with the stack of its command. `place` is where a script file has noted its end. */
export type PlacedFailure = {
  readonly failure: Failure
  readonly calls: readonly Call[]
  readonly place?: string | undefined
}

/** Keeps the failures inside background jobs, until `wait` collects their job. */
export class BackgroundFailures {
  #kept: { readonly stack: readonly Call[]; readonly failures: readonly PlacedFailure[] }[] = []

  /** @param stack the stack of the command that has shown the failures */
  add(failures: readonly PlacedFailure[], stack: readonly Call[]): void {
    this.#kept.push({ stack, failures })
  }

  /**
   * Removes and returns the failures of one job. The commands of `{ …; } &` run in its process, and
   * those of a function or of `ssh` have its start in their stack.
   * @param start the stack of the command that has started the job
   */
  take(pid: string | undefined, start: readonly Call[]): readonly PlacedFailure[] {
    const isOfJob = (call: Call) => call.pid === pid || call.begun === start.at(-1)?.begun
    const { taken = [], left = [] } = Object.groupBy(this.#kept, ({ stack }) =>
      stack.some(isOfJob) ? 'taken' : 'left',
    )
    this.#kept = left
    return taken.flatMap(({ failures }) => failures)
  }
}
