import chalk from 'chalk'
import type { Job } from '../drill/run.ts'
import { formatMs, seconds } from '../lib/time.ts'
import type { Event, Phase } from '../verdict/record/record.ts'

const PHASE_LABELS: Readonly<Record<Phase, string>> = {
  start: 'starting the cluster',
  steady: 'waiting for steady state',
  body: 'fault and recovery',
  heal: 'healing the fault',
  hold: 'watching the service',
  return: 'waiting for all nodes',
  applications: 'waiting for the applications',
  'read-back': 'reading all secrets back',
  collect: 'collecting logs',
  end: 'judging',
}

type Screen = Pick<NodeJS.WriteStream, 'columns' | 'write'>

/** A line at the bottom of the terminal that shows the phase of each running scenario. */
export class StatusLine {
  readonly #screen: Screen
  readonly #total: number
  readonly #running = new Map<Job, { readonly doing: string; readonly from: number }>()
  readonly #timer: NodeJS.Timeout | undefined
  #done = 0

  constructor(total: number, isShown: boolean, screen: Screen = process.stdout) {
    this.#total = total
    this.#screen = screen
    if (isShown) this.#timer = setInterval(() => this.#draw(), seconds(1))
  }

  follow(job: Job, event: Event): void {
    if (event.type !== 'phase') return
    this.#running.set(job, { doing: PHASE_LABELS[event.name], from: performance.now() })
  }

  /** Removes a job from the line. `isFinal` is false if the job will be retried. */
  finish(job: Job, isFinal: boolean): void {
    this.#running.delete(job)
    if (isFinal) this.#done++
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
    const text = [`${this.#done} of ${this.#total} done`, ...now].join(' · ')
    // Truncate the text, because a line that wraps cannot be erased.
    this.#screen.write(`\r\u001b[K${chalk.dim(text.slice(0, this.#screen.columns - 1))}`)
  }
}
