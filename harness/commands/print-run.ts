import chalk from 'chalk'
import { describeFault } from '../faults/fault.ts'
import { describeObjective, nameOfObjective } from '../judge/describe-objective.ts'
import { describeMeasurement } from '../judge/judgement.ts'
import { describeUserInputs } from '../judge/user-inputs.ts'
import type { Event } from '../record/record.ts'
import type { Verdict } from '../record/verdict.ts'
import { adviceFor } from '../report/advice.ts'
import { momentOf } from '../report/moments.ts'
import { readProcedures } from '../run/procedures.ts'
import type { Job } from '../run/run.ts'
import { describeStep } from '../runbook/describe-procedure.ts'
import type { Procedure } from '../runbook/procedure.ts'
import { loadRunbook } from '../runbook/user-runbook.ts'
import { StatusLine } from './status-line.ts'

/** Prints what happens in a run: a line for each event, and each verdict. */
export class RunScreen {
  readonly #status: StatusLine
  readonly #nameWidth: number
  readonly #from = performance.now()
  readonly #alerts = new Map<string, string>()

  /** `hasStatus`: the last line says what each scenario does now. */
  constructor(jobs: readonly Job[], hasStatus: boolean) {
    printUserInputs(jobs)
    this.#status = new StatusLine(jobs.length, hasStatus)
    this.#nameWidth = jobs.length > 1 ? Math.max(...jobs.map(({ label }) => label.length)) : 0
  }

  event = (job: Job, event: Event): void => {
    this.#status.follow(job, event)
    if (job.plan.isGameDay && !isTold(event)) return
    if (['note', 'diagnosis', 'skipped'].includes(event.type)) return
    if (event.type === 'alert' && this.#isRepeated(`${job.label} ${event.name}`, event)) return
    const text = describeEvent(event)
    if (text === undefined) return
    const time = timeOf(performance.now() - this.#from)
    const name = this.#nameWidth > 0 ? `${chalk.cyan(job.label.padEnd(this.#nameWidth))} ` : ''
    const line = job.plan.isGameDay ? '\n' : '' // below what the person types
    this.above(() => process.stdout.write(`${line}${time}  ${name}${text}\n`))
  }

  /** The pager and the chat get the same alert. */
  #isRepeated(alert: string, { status }: { readonly status: string }): boolean {
    const before = this.#alerts.get(alert)
    this.#alerts.set(alert, status)
    return before === status
  }

  verdict = (job: Job, verdict: Verdict, isFinal: boolean): void => {
    this.#status.finish(job, isFinal)
    this.above(() => printVerdict(job.plan.name, verdict, isFinal))
  }

  /** Lets `write` print whole lines. */
  above<Result>(write: () => Result): Result {
    return this.#status.above(write)
  }

  close(): void {
    this.#status.close()
  }
}

/** Prints what is not tested of a user's files, once for all scenarios. */
export function printUserInputs(jobs: readonly Job[]): void {
  for (const line of new Set(jobs.flatMap(({ plan }) => describeUserInputs(plan)))) {
    process.stdout.write(`${line}\n`)
  }
}

/** Whether somebody may see it who is to find out what is broken. */
const isTold = (event: Event): boolean =>
  ['alert', 'cluster'].includes(event.type) || (event.type === 'step' && event.origin !== 'shell')

/** Describes the plan and the objectives of a job, for `--dry`. */
export const describeJob = ({ plan, scenario }: Job): string =>
  [
    `${chalk.bold(plan.name)}  ${plan.title}${plan.source === undefined ? '' : ` (${plan.source})`}`,
    ...[scenario.fault ?? []].flat().map((fault) => `  breaks: ${describeFault(fault)}`),
    ...readProcedures(scenario, plan.runbook && loadRunbook(plan.runbook)).map(describeProcedure),
    ...(plan.upgradeTo ? [`  upgrades: ${plan.version} → ${plan.upgradeTo}`] : []),
    ...(plan.cluster.seal === 'shamir' ? ['  seal: people unseal each node with key shares'] : []),
    ...plan.objectives.map((each) => `  ${each.id}: ${nameOfObjective(describeObjective(each))}`),
    ...plan.changes.map((line) => `  ${line}`),
    '',
  ].join('\n')

/** A free-form procedure is shown with its steps, because they were inferred from its text. */
function describeProcedure(procedure: Procedure): string {
  const steps = procedure.isFreeForm ? procedure.steps : []
  const lines = steps.flatMap((step) => describeStep(step, procedure))
  return [`  runs: ${procedure.name}`, ...lines.map((line) => `    ${line}`)].join('\n')
}

/** The time since the start of a run, in front of a line. */
export const timeOf = (ms: number): string => chalk.dim(`${(ms / 1000).toFixed(1).padStart(6)} s`)

/** What people read of an event, in its colour. `undefined`: nothing. */
export function describeEvent(event: Event): string | undefined {
  const moment = momentOf(event)
  return moment && PAINT[moment.tone](moment.text)
}

const PAINT = { fault: chalk.red, bad: chalk.red, doubt: chalk.yellow, good: String, plain: String }

const MARKS = { met: chalk.green('✓'), missed: chalk.red('✗'), inconclusive: chalk.yellow('?') }

const COLORS = {
  passed: chalk.green,
  failed: chalk.red,
  inconclusive: chalk.yellow,
  error: chalk.magenta,
}

/**
 * The result of a scenario, and of each thing that it objectives.
 * @param name of what was tried
 */
export function printVerdict(name: string, verdict: Verdict, isFinal = true): void {
  const word = COLORS[verdict.result].bold(verdict.result.toUpperCase())
  const again = isFinal ? '' : ' The machine was busy, so it is run again alone.'
  const server = verdict.version && ` on ${verdict.product} ${verdict.version}`
  const lines = [`${word} ${chalk.bold(name)}${server}: ${verdict.because}${again}`]
  const advice = isFinal && adviceFor(verdict)
  if (advice) lines.push(`  what now? ${advice}`)
  if (verdict.procedures !== undefined)
    lines.push(`  typed: ${verdict.procedures || 'no procedure'}`)
  for (const objective of verdict.objectives) {
    const { result, isInformational, source } = objective
    const mark = isInformational && result === 'missed' ? '·' : MARKS[result]
    lines.push(
      `  ${mark} ${nameOfObjective(objective)}: ${describeMeasurement(objective)}${isInformational ? ` (a number from ${source}; it cannot fail the run)` : ''}`,
    )
  }
  process.stdout.write(`${lines.join('\n')}\n`)
}
