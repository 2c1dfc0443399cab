import { ofType } from '../judge/timeline.ts'
import { seconds } from '../lib/time.ts'
import type { Event, EventOf } from '../record/record.ts'

/** Each restore is one such line of the leader, on both products. */
const RESTORED = /^.*\brestored user snapshot\b.*$/gm
const TIME = /\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:?\d\d)/

/**
 * Restores that the record lacks. Any API client can restore a snapshot, but only the CLI and `curl`
 * report it. The file is unknown, so `sha256` is empty.
 * @param logs of the servers: name → text
 */
export function findUnseenRestores(
  logs: Readonly<Record<string, string>>,
  events: readonly Event[],
): readonly Omit<EventOf<'restore'>, 'at'>[] {
  const [clock] = ofType(events, 'clock')
  const reported = ofType(events, 'restore').map(({ from }) => from)
  const interrupted = ofType(events, 'step').filter(({ outcome }) => outcome === 'interrupted')
  return (
    Object.values(logs)
      .flatMap((log) => log.match(RESTORED) ?? [])
      .map((line) => Date.parse(TIME.exec(line)?.[0] ?? '') - Date.parse(clock?.utc ?? ''))
      .filter((at) => at > 0) // an earlier run may have restored a backup on this cluster
      .sort((a, b) => a - b)
      .filter((at) => {
        // The command may return before the server has done it.
        const isReported = (reported[0] ?? at) < at
        if (isReported) reported.shift()
        return !isReported
      })
      // An interrupted step may have no time to report it.
      .filter((at) => !interrupted.some(({ from, to }) => from <= at && at <= to + seconds(5)))
      .map((at) => ({ type: 'restore', from: at, to: at, sha256: '' }) as const)
  )
}
