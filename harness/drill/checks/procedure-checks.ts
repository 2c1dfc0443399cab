import { basename } from 'node:path'
import { ExplainedError } from '../../lib/explained-error.ts'
import { explainCheck } from '../../verdict/judge/checks.ts'
import { type Check, type CheckScope, runCheck } from './check.ts'
import type { PreparedCheck, ProcedureRun } from './postconditions/condition.ts'
import { READABLE_WITHIN_MS, type SideEffects } from './side-effects/side-effects.decide.ts'

/** One run of a procedure. `isPartial` means that it was asked to stop before its last step. */
type CheckedRun = Pick<ProcedureRun, 'procedure' | 'values' | 'isRepair'> & {
  readonly isPartial: boolean
}

/**
 * Decides when the side effects and the postconditions of procedures are checked. No check may delay
 * a recovery. A procedure that fails or stops early is not checked yet. Its samples are kept for its
 * next attempt, which may have nothing left to do.
 */
export class ProcedureChecks {
  /** Unset if side effects are not checked. */
  readonly sideEffects: SideEffects | undefined
  readonly #scope: CheckScope
  readonly #failure = new AbortController()
  /** Aborted, with the error, as soon as a postcondition has failed. */
  readonly failed: AbortSignal = this.#failure.signal
  readonly #unfinished = new Map<string, readonly PreparedCheck[]>()
  readonly #running: Promise<void>[] = []
  readonly #deferred: Check[] = []
  /** Whether the last procedure is unfinished, so that its side effects may be only temporary. */
  #isMidProcedure = false

  constructor({ cluster, events, signal }: CheckScope, sideEffects?: SideEffects) {
    this.#scope = { cluster, events, signal: AbortSignal.any([signal, this.failed]) }
    this.sideEffects = sideEffects
  }

  /**
   * Takes the samples, runs the procedure, and checks it. After a repair it returns without waiting
   * for any check: call {@link settle} for the results.
   * @param prepare returns the postconditions
   * @throws {PostconditionMissed}, and what `run` throws
   */
  async around(
    { procedure, values, isRepair, isPartial }: CheckedRun,
    run: () => Promise<void>,
    prepare?: () => Promise<readonly PreparedCheck[]>,
  ): Promise<void> {
    const job = JSON.stringify([procedure, values])
    const checks = this.#unfinished.get(job) ?? (await prepare?.()) ?? []
    this.#unfinished.set(job, checks)
    // The rules of a file must not depend on the working directory, as its path does.
    await this.sideEffects?.track(basename(procedure), isRepair)
    this.#isMidProcedure = true
    await run()
    this.#isMidProcedure = isPartial
    if (isPartial) return
    if (!isRepair) await this.compareSideEffects(this.#scope.signal, READABLE_WITHIN_MS)
    this.#unfinished.delete(job)
    this.#running.push(
      this.#runAll(checks.flatMap((each) => (each.isDisruptive ? [] : each.check))),
    )
    this.#deferred.push(...checks.flatMap((each) => (each.isDisruptive ? each.check : [])))
    if (!isRepair) await this.#finishPostconditions()
  }

  /** Whether {@link settle} will run a check that acts on the cluster, such as by a restart. */
  get willDisrupt(): boolean {
    return this.#deferred.length > 0
  }

  /**
   * Completes all checks. Call it before anything but a procedure changes the cluster.
   * @throws {PostconditionMissed} for the first postcondition that was missed
   */
  async settle(): Promise<void> {
    await this.compareSideEffects(this.#scope.signal)
    await this.#finishPostconditions()
  }

  async compareSideEffects(signal: AbortSignal, withinMs = 0): Promise<void> {
    if (!this.#isMidProcedure) await this.sideEffects?.compare(signal, withinMs)
  }

  async #finishPostconditions(): Promise<void> {
    await Promise.all(this.#running.splice(0))
    await this.#runAll(this.#deferred.splice(0))
    this.failed.throwIfAborted()
  }

  async #runAll(checks: readonly Check[]): Promise<void> {
    try {
      for (const check of checks) {
        const result = await runCheck(check, this.#scope)
        if (result.outcome === 'missed') throw new PostconditionMissed(explainCheck(result))
      }
    } catch (error) {
      this.#failure.abort(error)
    }
  }
}

/** A procedure has reached its end, and has not done its job. */
export class PostconditionMissed extends ExplainedError {
  override readonly name = 'PostconditionMissed'
  readonly exitCode = 1
}
