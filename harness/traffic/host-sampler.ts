import { fsync, openSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { JsonLines } from '../lib/json-lines.ts'
import type { Clock } from '../lib/time.ts'
import type { HostSample } from '../record/record.ts'

/** Samples the load of this host once a second, into `host.jsonl`. */
export class HostSampler {
  readonly #lines: JsonLines<HostSample>
  #worstDelayMs = 0

  constructor(folder: string, clock: Clock) {
    const path = join(folder, 'host.jsonl')
    this.#lines = new JsonLines(path)
    const file = openSync(path, 'r')
    let before = cpuTimes()
    let diskMs = 0
    let syncing: number | undefined
    setInterval(() => {
      const now = cpuTimes()
      const idle = (now.idle - before.idle) / Math.max(1, now.all - before.all)
      before = now
      const from = performance.now()
      this.#lines.append({
        at: clock.now(),
        delayMs: Math.round(this.#worstDelayMs),
        idle: Math.round(idle * 100) / 100,
        diskMs: Math.round(syncing === undefined ? diskMs : from - syncing),
      })
      this.#worstDelayMs = 0
      if (syncing !== undefined) return
      syncing = from
      fsync(file, () => {
        diskMs = performance.now() - from
        syncing = undefined
      })
    }, 1000)
  }

  /** A request was sent this late, because the process was delayed. */
  sawDelay(ms: number): void {
    this.#worstDelayMs = Math.max(this.#worstDelayMs, ms)
  }

  close(): void {
    this.#lines.close()
  }
}

/** Milliseconds since boot, summed over all CPUs. */
function cpuTimes(): { readonly idle: number; readonly all: number } {
  const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0)
  const times = cpus().map((cpu) => cpu.times)
  return { idle: sum(times.map(({ idle }) => idle)), all: sum(times.flatMap(Object.values)) }
}
