import chalk from 'chalk'
import { UNKNOWN_MS } from '../drill/durations.ts'
import type { Job } from '../drill/run.ts'
import { formatMs, seconds } from '../lib/time.ts'
import type { Event, Phase } from '../verdict/record/record.ts'
import type { Verdict } from '../verdict/record/verdict.ts'

const PHASE_LABELS: Readonly<Record<Phase, string>> = {
  start: 'starting the cluster',
  steady: 'waiting for steady state',
  body: 'measuring the baseline',
  heal: 'healing the fault',
  hold: 'watching the service',
  applications: 'waiting for the applications',
  'read-back': 'reading all secrets back',
  collect: 'collecting logs',
  end: 'judging',
}

const sumUsualMs = (jobs: readonly Job[]): number =>
  jobs.reduce((sum, { scenario }) => sum + (scenario.takesMs ?? UNKNOWN_MS), 0)

type Screen = Pick<NodeJS.WriteStream, 'columns' | 'write'>

/** A line at the bottom of the terminal that shows the progress, and each running scenario's phase. */
export class StatusLine {
  readonly #screen: Screen
  readonly #jobs: readonly Job[]
  readonly #from = performance.now()
  readonly #running = new Map<Job, { readonly doing: string; readonly from: number }>()
  readonly #timer: NodeJS.Timeout | undefined
  readonly #done: Job[] = []
  #notPassed = 0
  /** The estimated end of the run, from the pace of the finished scenarios. */
  #end: number | undefined

  constructor(jobs: readonly Job[], isShown: boolean, screen: Screen = process.stdout) {
    this.#jobs = jobs
    this.#screen = screen
    if (isShown) this.#timer = setInterval(() => this.#draw(), seconds(1))
  }

  follow(job: Job, event: Event): void {
    const step = event.type === 'period' && job.plan.steps[event.step - 1]
    if (step) this.#running.set(job, { doing: step.title, from: performance.now() })
    if (event.type !== 'phase') return
    this.#running.set(job, { doing: PHASE_LABELS[event.name], from: performance.now() })
  }

  /** Removes a job from the line. `result` is unset if the job will be retried. */
  finish(job: Job, result: Verdict['result'] | undefined): void {
    this.#running.delete(job)
    if (result === undefined) return
    if (result !== 'passed') this.#notPassed++
    this.#done.push(job)
    // On average, the other running scenarios are half done.
    const doneMs = sumUsualMs(this.#done) + sumUsualMs([...this.#running.keys()]) / 2
    const [usedMs, openJobs] = [
      performance.now() - this.#from,
      this.#jobs.filter((each) => !this.#done.includes(each)),
    ]
    // A load runs alone and for a fixed time, whatever the pace.
    const loadsMs = sumUsualMs(openJobs.filter(({ scenario }) => scenario.load))
    this.#end = this.#from + (usedMs * (sumUsualMs(this.#jobs) - loadsMs)) / doneMs + loadsMs
  }

  /** Lets `write` print whole lines above the status. */
  above<Result>(write: () => Result): Result {
    this.#clear()
    const result = write()
    this.#draw()
    return result
  }

  close(): void {
    clearInterval(this.#timer)
    this.#clear()
    this.#running.clear()
  }

  #clear(): void {
    if (this.#timer !== undefined) this.#screen.write('\r\u001b[K')
  }

  #draw(): void {
    if (this.#timer === undefined) return
    const now = [...this.#running].map(([{ label }, { doing, from }]) => {
      const time = formatMs(seconds(Math.floor((performance.now() - from) / 1000) + 1))
      return `${label}: ${doing}, ${time}`
    })
    const leftMinutes =
      this.#end && Math.max(1, Math.round((this.#end - performance.now()) / 60_000))
    const left = leftMinutes ? `, about ${leftMinutes} min left` : ''
    const bad = this.#notPassed > 0 ? `, ${this.#notPassed} not passed` : ''
    const text = [`${this.#done.length} of ${this.#jobs.length} done${bad}${left}`, ...now].join(
      ' · ',
    )
    // Truncate the text, because a line that wraps cannot be erased.
    this.#screen.write(`\r\u001b[K${chalk.dim(text.slice(0, this.#screen.columns - 1))}`)
  }
}
