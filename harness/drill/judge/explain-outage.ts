/** Says what an outage was, and what the record knows about its cause. */

import { isSingleCall } from '../../verdict/availability/outages.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { LaneOutage } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'

/** Whether an outage is one failed request, while the requests before and after it succeeded. */
function isSingleRequest(outage: LaneOutage, { timeline }: Facts): boolean {
  const { lane, from, to } = outage
  const hasNeighbour = timeline.outages.some((other) => {
    return other.lane === lane ? other.to === from : other.from <= to && other.to >= from
  })
  return isSingleCall(outage) && !hasNeighbour
}

/** Returns a text such as `1 request timed out`, or `undefined` unless all are single requests. */
export function describeSingleRequests(outages: readonly LaneOutage[], facts: Facts) {
  const { length } = outages
  if (length === 0 || !outages.every((each) => isSingleRequest(each, facts))) return undefined
  const how = outages.some(({ hasErrors }) => hasErrors) ? 'failed' : 'timed out'
  return `${length} request${length === 1 ? '' : 's'} ${how}`
}

/**
 * Returns clauses with the target's last diagnosis of an outage, and with the first error that a
 * server has logged during it. The list is empty if the record has neither.
 */
export function quoteDiagnosis({ from, to }: Span, { events }: Facts): readonly string[] {
  const diagnosis = ofType(events, 'diagnosis').findLast(({ at }) => at >= from && at <= to)
  const errors = ofType(events, 'server-error').filter(
    (each) => !each.isSymptom && each.from <= to && each.to >= from,
  )
  const text = errors.toSorted((a, b) => a.from - b.from)[0]?.text
  const nodes = new Set(errors.filter((each) => each.text === text).map(({ node }) => node))
  const logged = text && `${[...nodes].sort().join(' and ')} logged "${text}"`
  return [diagnosis?.text, logged].flatMap((clause) => clause || [])
}
