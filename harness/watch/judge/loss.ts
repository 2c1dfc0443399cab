/** Judges the writes that a watched cluster has lost. */

import { count } from '../../lib/count.ts'
import { formatMs } from '../../lib/time.ts'
import {
  compareWithLimit,
  duration,
  type Judgement,
  notTested,
  pickWorst,
  unended,
} from '../../verdict/judge/judgement.ts'
import { countLost, getEndTime } from '../../verdict/judge/writes.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Rollback, WatchFacts } from './ring.ts'

/** Judges lost writes, or else the RPO of each restore. */
export function judgeLoss(
  objective: ObjectiveOf<'no-lost-writes' | 'rpo'>,
  facts: WatchFacts,
): Judgement {
  const { writes } = facts
  const { acknowledged, lost, damaged, refusedButThere, unread, rollbacks } = writes
  const about = { measured: countLost(writes), unit: 'count', value: lost.length } as const
  if (damaged[0] !== undefined) {
    const because = `${damaged[0]} had a value that the watch did not write there`
    return { result: 'missed', reason: 'damaged-write', ...about, because }
  }
  if (refusedButThere[0] !== undefined) {
    const because = `a write to ${refusedButThere[0]} was refused but took effect`
    return { result: 'missed', reason: 'refused-write', ...about, because }
  }
  if (objective.kind === 'no-lost-writes' && lost.length > 0) {
    const because = `${lost.length} of ${acknowledged.length} acknowledged writes are lost`
    const explanation = [
      'If you restore a backup on purpose, start the watch with --expect restore',
    ]
    return { result: 'missed', reason: 'lost-write', ...about, because, explanation }
  }
  const judged =
    objective.kind === 'rpo'
      ? pickWorst(rollbacks.map((each) => judgeRollback(each, objective.withinMs, facts)))
      : ({ result: 'met', ...about } as const)
  if (judged !== undefined && judged.result !== 'met') return judged
  if (unread.length > 0 || acknowledged.length === 0) {
    const because =
      acknowledged.length === 0
        ? 'Vault acknowledged no write during the watch, so data loss was not tested'
        : `${unread.length} of ${count(acknowledged.length, 'acknowledged write')} could not be read back, so data loss cannot be ruled out`
    return { result: 'inconclusive', reason: 'not-read-back', measured: about.measured, because }
  }
  return judged ?? notTested('a restore was expected, but no write was lost', 'not observed')
}

/** The RPO is the time between the snapshot and the last instant at which a write was possible. */
function judgeRollback(
  rollback: Rollback,
  withinMs: number,
  { plan, events, writes, probes }: WatchFacts,
): Judgement {
  const { lost, lastKept, seenAt } = rollback
  const [first] = lost
  const lastLost = getEndTime(lost.at(-1) ?? first)
  const detail = `${lost.length} of ${writes.acknowledged.length} writes lost`
  if (lastKept !== undefined && lastKept.call > getEndTime(first)) {
    const because = `${lost.length} of ${writes.acknowledged.length} writes are lost, but later writes survived, so the data is not from a single point in time`
    return { result: 'missed', reason: 'mixed-data', measured: detail, because }
  }
  const failure = probes.outages.flatMap(({ failed }) => failed).find(({ call }) => call > lastLost)
  const stoppedAt = Math.min(failure?.call ?? seenAt, seenAt)
  const canary = ofType(events, 'canary').find(({ at }) => at >= seenAt)
  const keptAt = lastKept?.call ?? canary?.writtenAt
  const takenBy = (lastKept ? undefined : canary?.nextBy) ?? Infinity
  const low = lastLost - Math.min(getEndTime(first), takenBy)
  const missed = {
    result: 'missed',
    reason: 'old-loss',
    because: `the restore has lost at least ${formatMs(low)} of writes`,
  } as const
  if (keptAt === undefined) {
    const about = { ...unended(low), measured: `at least ${formatMs(low)}`, detail }
    const other = plan.watch.isSandbox ? '' : ', or use a "canary" that is older than the backup'
    const why = {
      because:
        'no data of known age came back: the backup is older than the watch, or was not restored',
      explanation: [`Start the watch before the backup${other}`],
    }
    return low > withinMs ? { ...missed, ...about } : { ...notTested(why), ...about }
  }
  const source = lastKept ? '' : '; older than the watch, dated by the canary'
  const about = { ...duration(stoppedAt - keptAt, low), detail: `${detail}${source}` }
  const because = 'the measurement is not precise enough to tell whether the limit was met'
  return { ...about, ...compareWithLimit([low, about.value], withinMs, missed, { because }) }
}
