import { isBug, lastSeen } from '../../../lib/until.ts'
import type { ProcedureOptions } from '../../../runbook/operator.ts'
import { explainCheck } from '../../../verdict/judge/checks.ts'
import type { CheckResult } from '../../../verdict/record/record.ts'
import { type Check, type Condition, type Context, Unchecked } from './condition.ts'

type Prepared = { readonly context: Context; readonly condition: Condition; readonly check: Check }

/**
 * Checks that procedures have done their job. A procedure that reaches its end claims that it has.
 * One that fails, is interrupted or is told to stop early claims nothing, and is not checked. Its
 * samples are kept for its next attempt, which may have nothing left to do.
 */
export class Postconditions {
  readonly #signal: AbortSignal
  readonly #failure = new AbortController()
  readonly #unfinished = new Map<string, readonly Prepared[]>()
  readonly #running: Promise<void>[] = []
  readonly #deferred: Prepared[] = []

  /** @param signal ends all checks */
  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /** Aborted, with the error, as soon as a check has failed. */
  get failed(): AbortSignal {
    return this.#failure.signal
  }

  /**
   * Samples, runs the procedure, and checks. After a repair it returns at once, so that no check
   * delays the next procedure of an outage: call {@link settle} for the result.
   * @throws {PostconditionMissed}, and what `run` throws
   */
  async around(
    context: Context,
    conditions: readonly Condition[],
    { interrupt, lastStep }: Pick<ProcedureOptions, 'interrupt' | 'lastStep'>,
    run: () => Promise<void>,
  ): Promise<void> {
    const { procedure, values, isRepair } = context
    const job = JSON.stringify([procedure, values])
    const prepared = this.#unfinished.get(job) ?? (await prepare(context, conditions))
    this.#unfinished.set(job, prepared)
    await run()
    if (interrupt !== undefined || lastStep !== undefined) return
    this.#unfinished.delete(job)
    this.#running.push(this.#checkAll(prepared.filter(({ condition }) => !condition.isDisruptive)))
    this.#deferred.push(...prepared.filter(({ condition }) => condition.isDisruptive))
    if (!isRepair) await this.settle()
  }

  /**
   * Completes all checks. Call it before anything but a procedure changes the cluster.
   * @throws {PostconditionMissed} for the first condition that was missed
   */
  async settle(): Promise<void> {
    await Promise.all(this.#running.splice(0))
    await this.#checkAll(this.#deferred.splice(0))
    this.failed.throwIfAborted()
  }

  async #checkAll(all: readonly Prepared[]): Promise<void> {
    const signal = AbortSignal.any([this.#signal, this.failed])
    try {
      for (const each of all) await checkOne(each, signal)
    } catch (error) {
      this.#failure.abort(error)
    }
  }
}

async function prepare(context: Context, conditions: readonly Condition[]): Promise<Prepared[]> {
  const all = conditions.map(async (condition) => {
    const isAllowed = condition.worksWithoutAdmin || context.cluster.can.admin !== undefined
    const check = isAllowed ? await condition.prepare(context) : lacksRights
    return check === undefined ? [] : [{ context, condition, check }]
  })
  return (await Promise.all(all)).flat()
}

const lacksRights: Check = () =>
  Promise.reject(new Unchecked('the drill lacks the rights for that on your own cluster'))

async function checkOne({ context, condition, check }: Prepared, signal: AbortSignal) {
  const { procedure, events } = context
  const { id, title } = condition
  const about = { type: 'check', kind: 'postcondition', procedure, id, title } as const
  signal.throwIfAborted()
  try {
    events.add({ ...about, outcome: 'met', saw: await check(signal) })
  } catch (error) {
    signal.throwIfAborted()
    if (isBug(error) || context.cluster.isPlatformError(error)) throw error
    const saw = lastSeen(error)
    events.add({ ...about, outcome: error instanceof Unchecked ? 'not-checked' : 'missed', saw })
    if (!(error instanceof Unchecked)) throw new PostconditionMissed({ procedure, title, saw })
  }
}

/** A procedure has reached its end, and has not done its job. */
export class PostconditionMissed extends Error {
  override readonly name = 'PostconditionMissed'
  readonly exitCode = 1
  constructor(missed: Pick<CheckResult, 'procedure' | 'title' | 'saw'>) {
    super(explainCheck({ kind: 'postcondition', outcome: 'missed', ...missed }))
  }
}
