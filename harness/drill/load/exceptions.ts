/** Reads the exceptions of a k6 script. The main module in `container.ts` catches most of them. */

import { findMin } from '../../lib/extremes.ts'
import type { LoadLine, LoadProblem } from '../../verdict/record/record.ts'
import { FILES, TEARDOWN_THREW } from './container.ts'

const MAX_MESSAGE_CHARS = 200

/** Shortens an exception to its message and the script's line. Mask it first, or a secret may be cut. */
export function shortenException(stack: string): string {
  const [message = '', ...frames] = stack.split(/\s{2}at /)
  const [, place] = new RegExp(`${FILES}(.+?:\\d+)`).exec(frames.join('\n')) ?? []
  const short = message.replaceAll(/\s+/g, ' ').trim().slice(0, MAX_MESSAGE_CHARS)
  return place === undefined ? short : `${short} (${place})`
}

/** Returns the exception of the script's `teardown()` in k6's log, if there is one. */
export function findTeardownException(log: string): string | undefined {
  const [, after] = log.split(`level=error msg="${TEARDOWN_THREW}`)
  return after && shortenException(after.split('" source=console')[0] ?? '')
}

const UNCAUGHT =
  /^time="(.*?)" level=error msg="(?:(Uncaught \(in promise\) .*)" executor=|(.*)" executor=.* source=stacktrace)/gm

/**
 * Lists the exceptions that only k6's log has: those of a timer, or of a promise that the script
 * does not await. `utc` is the start of the second in which k6 logged one, in milliseconds.
 */
export const listUncaught = (log: string) =>
  [...log.matchAll(UNCAUGHT)].map(([, time = '', ofPromise, ofTimer = '']) => ({
    utc: Date.parse(time),
    text: shortenException(ofPromise ?? ofTimer),
  }))

/**
 * Converts the uncaught exceptions in k6's log to lines of the load. Their iterations are unknown,
 * so each begins with the oldest request that was pending in its second.
 */
export function dateUncaught(
  log: string,
  lines: readonly LoadLine[],
  onRunClock: (utc: number) => number,
): readonly LoadProblem[] {
  const requests = lines.filter((line) => 'ms' in line)
  return [...Map.groupBy(listUncaught(log), ({ utc }) => utc)].flatMap(([utc, all]) => {
    const second = onRunClock(utc)
    const sent = requests.filter(({ at, ms }) => at + ms >= second).map(({ at }) => at)
    const span = { at: findMin([second, ...sent]), to: second + 1000 }
    return all.map(({ text }) => ({ ...span, problem: 'exception', text }) as const)
  })
}
