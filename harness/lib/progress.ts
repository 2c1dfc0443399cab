import { isLive, showLive } from './live.ts'
import { say } from './say.ts'
import { formatMs, seconds } from './time.ts'

/** Registers a callback that describes the current progress, such as `uploaded 40 MB of 1 GB`. */
export type Progress = (describe: () => string) => void

/**
 * Runs `work`, and shows its state in the live area of a terminal. A log gets a line at each interval
 * instead, so short work prints nothing.
 */
export async function withProgress<T>(
  title: string,
  work: (progress: Progress) => Promise<T>,
  { everyMs = seconds(10), print = say } = {},
): Promise<T> {
  const from = performance.now()
  let state = () => 'running'
  const describe = () => `${title}: ${state()} (${formatElapsed(from)})`
  using _ = showLive(() => [describe()])
  const timer = isLive() ? undefined : setInterval(() => print(describe()), everyMs)
  try {
    return await work((describeState) => {
      state = describeState
    })
  } finally {
    clearInterval(timer)
  }
}

/** Formats the time since an instant of `performance.now()`, in whole seconds and as at least 1 s. */
export const formatElapsed = (from: number): string =>
  formatMs(seconds(Math.max(1, Math.round((performance.now() - from) / 1000))))
