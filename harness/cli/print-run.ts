import chalk from 'chalk'
import { listInputCaveats } from '../drill/judge/user-inputs.ts'
import { listOrderWarnings } from '../drill/plan/check-steps.ts'
import type { Job } from '../drill/run.ts'
import { listFailureSections } from '../report/failure.ts'
import { toMoment } from '../report/moments.ts'
import type { RunKind } from '../report/run-kind.ts'
import { describeCaveat } from '../verdict/caveats.ts'
import type { Event, EventOf } from '../verdict/record/record.ts'
import type { StoredVerdict, Verdict } from '../verdict/record/verdict.ts'
import { print } from './print.ts'
import { describeVerdict } from './print-verdict.ts'
import { StatusLine } from './status-line.ts'

/** Prints what happens in a run: a line for each event, and each verdict. */
export class RunScreen {
  readonly #status: StatusLine
  readonly #nameWidth: number
  readonly #isAlone: boolean
  readonly #from = performance.now()
  readonly #alerts = new Map<string, string>()

  /** @param hasStatus whether a status line shows what each scenario is doing */
  constructor(jobs: readonly Job[], hasStatus: boolean) {
    printUserInputs(jobs)
    this.#status = new StatusLine(jobs, hasStatus)
    this.#isAlone = jobs.length <= 1
    this.#nameWidth = this.#isAlone ? 0 : Math.max(...jobs.map(({ label }) => label.length))
  }

  event = (job: Job, event: Event): void => {
    this.#status.follow(job, event)
    if (['note', 'diagnosis'].includes(event.type)) return
    if (event.type === 'alert' && this.#isRepeated(`${job.label} ${event.name}`, event)) return
    const text = event.type === 'period' ? announceStep(job, event) : describeEvent(event)
    if (text === undefined) return
    const time = formatElapsedPrefix(performance.now() - this.#from)
    const name = this.#nameWidth > 0 ? `${chalk.cyan(job.label.padEnd(this.#nameWidth))} ` : ''
    this.above(() => print(`${time}  ${name}${text}`))
  }

  /** Detects duplicates, which occur because every receiver gets the same alert. */
  #isRepeated(alert: string, { status }: { readonly status: string }): boolean {
    const before = this.#alerts.get(alert)
    this.#alerts.set(alert, status)
    return before === status
  }

  verdict = (job: Job, verdict: Verdict, isFinal: boolean, first?: StoredVerdict): void => {
    this.#status.finish(job, isFinal ? verdict.result : undefined)
    if (!isFinal) {
      const title = `${chalk.yellow.bold('AGAIN')} ${chalk.bold(job.plan.name)}`
      const next = 'The host was busy, so the scenario runs again, alone and on a new cluster.'
      this.above(() => print(title, `  ${verdict.because}`, `  ${next}`))
      return
    }
    // The totals explain each failure. After an only scenario, they follow at once.
    const failure = this.#isAlone ? [] : listFailureSections(verdict)
    // Print only the common sections. The drill-specific ones repeat events already printed.
    this.above(() => print(...describeVerdict(job.plan.name, verdict, { failure, first })))
  }

  /** Runs `write`, which prints whole lines above the status line. */
  above<Result>(write: () => Result): Result {
    return this.#status.above(write)
  }

  close(): void {
    this.#status.close()
  }
}

/** Returns the line that begins a step, if the scenario has several. */
function announceStep({ plan: { steps } }: Job, { kind, step }: EventOf<'period'>) {
  if (steps.length === 1 || (kind !== 'step' && kind !== 'fault')) return undefined
  return chalk.bold(`step ${step} of ${steps.length}: ${steps[step - 1]?.title}`)
}

/** Prints the caveats and warnings about the user's files, once for all scenarios. */
export function printUserInputs(jobs: readonly Job[]): void {
  print(...new Set(jobs.flatMap(({ plan }) => listInputCaveats(plan)).map(describeCaveat)))
  const warnings = new Set(jobs.flatMap(({ scenario, plan }) => listOrderWarnings(scenario, plan)))
  for (const text of warnings) print(`${chalk.yellow('warning')} ${text}`)
}

/** Formats the time since the start of a run, as the prefix of a line. */
export const formatElapsedPrefix = (ms: number): string =>
  chalk.dim(`${(ms / 1000).toFixed(1).padStart(6)} s`)

/** Returns the coloured line for an event, or `undefined` if the event is not printed. */
export function describeEvent(event: Event, kind?: RunKind): string | undefined {
  const moment = toMoment(event, kind)
  return moment && PAINT[moment.tone](moment.text)
}

const PAINT = { fault: chalk.red, bad: chalk.red, doubt: chalk.yellow, good: String, plain: String }
