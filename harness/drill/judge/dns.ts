import { formatMs } from '../../lib/time.ts'
import { duration, type Judgement, pickWorst } from '../../verdict/judge/judgement.ts'
import { isService, ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Facts } from './facts.ts'

/** Judges how long clients kept using the old region after each DNS change. */
export function judgeDns({ withinMs }: ObjectiveOf<'dns'>, { events, history }: Facts): Judgement {
  const changes = ofType(events, 'dns')
  const judged = changes.map(({ at, region }, i): Judgement => {
    const until = changes[i + 1]?.at ?? Number.POSITIVE_INFINITY
    const asked = history.filter((each) => isService(each) && each.call > at && each.call < until)
    const old = asked.findLast((each) => each.region !== region)
    const took = Math.max(0, (old?.call ?? at) - at)
    const about = duration(took)
    const isOver = asked.length > 0 && asked.at(-1) !== old
    if (isOver && took <= withinMs) return { result: 'met', ...about }
    const because = `clients still went to ${old?.region ?? 'nowhere'} ${formatMs(took)} after DNS had named ${region}`
    return took > withinMs
      ? { result: 'missed', reason: 'slow-dns', because, ...about }
      : { result: 'inconclusive', reason: 'short-watch', because, ...about }
  })
  const because = 'the DNS record was not changed'
  return pickWorst(judged) ?? { result: 'inconclusive', reason: 'no-fault', measured: '–', because }
}
