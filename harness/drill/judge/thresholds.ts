import type { Judgement } from '../../verdict/judge/judgement.ts'
import { wasBusy } from '../../verdict/judge/noise.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import { restateTrend } from '../record/thresholds.ts'
import type { Facts } from './facts.ts'
import { judgePart, selectLines } from './latency.ts'

/** Reports how k6 has judged a threshold over the whole run. */
export function judgeThreshold(objective: ObjectiveOf<'threshold'>, facts: Facts): Judgement {
  const { id, metric } = objective
  const found = ofType(facts.events, 'k6')[0]?.thresholds?.find((each) => each.id === id)
  // k6 itself passes a threshold whose metric has no samples.
  if (found?.value === undefined) {
    const why = found
      ? {
          because: `k6 has no samples of ${metric}`,
          explanation: ['check the name and the tags of that threshold'],
        }
      : { because: `k6 has reported no result for the threshold "${id}"` }
    return { result: 'inconclusive', reason: 'few-samples', measured: '–', ...why }
  }
  const measured = String(Number(found.value.toPrecision(6)))
  if (found.isMet) return { result: 'met', measured }
  const because = `the k6 threshold "${id}" was missed: the value for the whole run was ${measured}${found.isTime ? ' ms' : ''}`
  const missed: Judgement = { result: 'missed', reason: 'threshold', measured, because }
  return found.isTime ? weighTrend(missed, objective, facts) : missed
}

/** Applies the rule for a noisy host to a Trend of times, as to the latency of requests. */
function weighTrend(
  missed: Judgement,
  objective: ObjectiveOf<'threshold'>,
  facts: Facts,
): Judgement {
  const latency = restateTrend(objective)
  if (latency === undefined) return missed
  const lines = selectLines(latency, facts.load).filter((line) => 'ms' in line)
  const judged = judgePart(latency, facts, { lines })
  if (judged.undisturbed !== undefined || judged.reason === 'disturbed') return judged
  return wasBusy(facts.host, facts.timeline.watched) ? { ...missed, wasHostBusy: true } : missed
}
