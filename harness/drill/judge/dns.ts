import { duration, type Judgement, NO_FAULT, pickWorst } from '../../verdict/judge/judgement.ts'
import { weighMiss } from '../../verdict/judge/noise.ts'
import { isService } from '../../verdict/judge/timeline.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Facts } from './facts.ts'
import { isInside } from './periods.ts'

/** Judges how long clients kept using the old region after each DNS change. */
export function judgeDns({ withinMs }: ObjectiveOf<'dns'>, facts: Facts): Judgement {
  const { events, history, host } = facts
  const changes = ofType(events, 'dns')
  const judged = changes.map(({ at, region }, i): Judgement => {
    const until = changes[i + 1]?.at ?? Number.POSITIVE_INFINITY
    const asked = history.filter((each) => isService(each) && each.call > at && each.call < until)
    const old = asked.findLast((each) => each.region !== region)
    const took = Math.max(0, (old?.call ?? at) - at)
    const about = duration(took)
    const isOver = asked.length > 0 && asked.at(-1) !== old
    if (isOver && took <= withinMs) return { result: 'met', ...about }
    const because = `${old?.region ? `clients still sent requests to ${old.region}` : 'the drill saw no client switch regions'} after the DNS record had been changed to ${region}`
    if (took <= withinMs)
      return { result: 'inconclusive', reason: 'short-watch', because, ...about }
    const missed: Judgement = { result: 'missed', reason: 'slow-dns', because, ...about }
    return weighMiss(missed, host, { from: at, to: at + took }, took - withinMs)
  })
  const own = changes.flatMap(({ at }, i) => (isInside(facts.scope, at) && judged[i]) || [])
  return (
    pickWorst(own) ?? {
      ...NO_FAULT,
      because: 'the DNS record was not changed, so there was no DNS failover to measure',
    }
  )
}
