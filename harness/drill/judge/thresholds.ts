import type { Judgement } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Facts } from './facts.ts'

/** Reports how k6 has judged a threshold over the whole run. */
export function judgeThreshold(
  { id, metric }: ObjectiveOf<'threshold'>,
  { events }: Pick<Facts, 'events'>,
): Judgement {
  const found = ofType(events, 'k6')[0]?.thresholds?.find((each) => each.id === id)
  // k6 itself passes a threshold whose metric has no samples.
  if (found?.value === undefined) {
    const because = found
      ? `k6 has no samples of ${metric}; check the name and the tags of that threshold`
      : `k6 has reported no result for ${id}`
    return { result: 'inconclusive', reason: 'few-samples', measured: '–', because }
  }
  const measured = String(Number(found.value.toPrecision(6)))
  if (found.isMet) return { result: 'met', measured }
  const because = `threshold ${id} missed: k6 measured ${measured} over the whole run`
  return { result: 'missed', reason: 'threshold', measured, because }
}
