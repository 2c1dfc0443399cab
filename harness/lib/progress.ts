import { say } from './say.ts'
import { formatMs, seconds } from './time.ts'

/** Registers a callback that describes the current progress, such as `uploaded 40 MB of 1 GB`. */
export type Progress = (describe: () => string) => void

/**
 * Runs `work`, and prints a line at each interval until it ends, so short work prints nothing.
 * Lines are whole and never redrawn: a CI log shows them as a terminal does.
 */
export async function withProgress<T>(
  title: string,
  work: (progress: Progress) => Promise<T>,
  { everyMs = seconds(10), print = say } = {},
): Promise<T> {
  const from = performance.now()
  let state: (() => string) | undefined
  const timer = setInterval(() => {
    const elapsed = formatMs(Math.round((performance.now() - from) / 1000) * 1000)
    print(`${title}: ${state?.() ?? 'still running'} (${elapsed})`)
  }, everyMs)
  try {
    return await work((describe) => {
      state = describe
    })
  } finally {
    clearInterval(timer)
  }
}
