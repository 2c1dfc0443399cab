import { findMax, findMin } from '../../lib/extremes.ts'
import { sum } from '../../lib/sum.ts'
import { formatMs } from '../../lib/time.ts'
import {
  compareWithLimit,
  duration,
  formatFaultName,
  type Judgement,
  notTested,
  type Objection,
  pickWorst,
} from '../../verdict/judge/judgement.ts'
import { countLost, getEndTime } from '../../verdict/judge/writes.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { isAboutData, type Timeline } from '../../verdict/record/verdict.ts'
import type { Deletion } from './deletions.ts'
import { findUnverifiedData } from './doubts.ts'
import type { Facts } from './facts.ts'
import { findPeriod, isInside } from './periods.ts'
import type { DataLoss } from './timeline.ts'
import { whyRpoIsUnseen } from './unseen.ts'

/** Judges lost writes or the RPO. A lost acknowledged write fails even on a disturbed run. */
export function judgeWrites(
  objective: ObjectiveOf<'no-lost-writes' | 'rpo'>,
  facts: Facts,
): Judgement {
  const { acknowledged, lost, damaged, refusedButThere, unread } = facts.writes
  const measured = countLost(facts.writes)
  const isKnown = lost.length > 0 || unread.length === 0
  const about = { measured, ...(isKnown && ({ unit: 'count', value: lost.length } as const)) }
  if (damaged[0] !== undefined) {
    const because = `${formatItemCount(damaged, 'secret')}, such as ${damaged[0]}, had a value that no client wrote`
    return { result: 'missed', reason: 'damaged-write', ...about, because }
  }
  if (refusedButThere[0] !== undefined) {
    const because = `${formatItemCount(refusedButThere, 'write')} had been refused but took effect, such as ${refusedButThere[0]}`
    return { result: 'missed', reason: 'refused-write', ...about, because }
  }
  const mayLose = objective.kind === 'rpo' && facts.dataLosses.length > 0
  if (!mayLose && lost[0] !== undefined) {
    const because = `${lost.length} of ${acknowledged.length} acknowledged writes are lost, such as ${lost[0].key}`
    return { result: 'missed', reason: 'lost-write', ...about, because }
  }
  const kept: Judgement = { result: 'met', ...about }
  const ofCluster = mayLose ? judgeLosses(objective, kept, facts) : kept
  if (ofCluster.result === 'missed') return ofCluster
  const ofFolders = objective.kind === 'rpo' ? judgeDeletions(objective, facts) : []
  // A deletion is measured by its own client, whatever other steps restore.
  const isMeasured = ofCluster.reason !== 'not-tested' || ofFolders.length === 0
  const judged = pickWorst([...ofFolders, ...(isMeasured ? [ofCluster] : [])]) as Judgement
  if (judged.result !== 'met') return judged
  if (unread.length > 0) {
    const because = `${unread.length} of ${formatItemCount(acknowledged, 'acknowledged write')} could not be read back, so data loss cannot be ruled out`
    return { result: 'inconclusive', reason: 'not-read-back', ...about, because }
  }
  const hasRestored = mayLose || ofFolders.length > 0
  if (objective.kind === 'rpo' && !hasRestored && ofType(facts.events, 'error').length > 0) {
    const because = 'the run ended with an error before any restore, so the RPO was not measured'
    return { result: 'inconclusive', reason: 'not-tested', ...about, because }
  }
  const unknown = findUnverifiedData(facts).find(({ reason }) => reason === 'foreign-snapshot')
  if (objective.kind === 'rpo' && unknown !== undefined) {
    return { result: 'inconclusive', reason: unknown.reason, ...about, because: unknown.because }
  }
  const isRpo = objective.kind === 'rpo' && Number.isFinite(objective.withinMs)
  const unseen = isRpo ? whyRpoIsUnseen(facts) : undefined
  if (unseen !== undefined) return notTested(unseen, 'not measured')
  const few = checkWriteCount(facts)
  if (few !== undefined) return { result: 'inconclusive', ...about, ...few }
  return objective.kind === 'rpo' ? requireSchedule(objective, judged) : judged
}

/** An RPO needs `backups.every` to pass, because the drill's own backup is only seconds old. */
function requireSchedule(objective: ObjectiveOf<'rpo'>, judged: Judgement): Judgement {
  const hasLimit = Number.isFinite(objective.withinMs)
  if (!hasLimit || objective.backupEveryMs !== undefined) return judged
  return {
    result: 'inconclusive',
    reason: 'no-schedule',
    measured: 'unknown',
    detail: `backups.every is not set; ${describeMeasuredLoss(judged)}`,
    because:
      'the RPO depends on the time between two backups, and backups.every is not set in vault-drill.yaml',
  }
}

const describeMeasuredLoss = ({ measured, detail }: Judgement): string =>
  `in this run: ${[measured, detail ?? []].flat().join(', ')}`

const formatItemCount = ({ length }: readonly unknown[], what: string): string =>
  `${length} ${what}${length === 1 ? '' : 's'}`

/**
 * Judges each data loss by the writes since the previous loss, and returns the worst result.
 * @param noLoss the judgement of a rollback that has lost no write
 */
function judgeLosses(objective: ObjectiveOf<'rpo'>, noLoss: Judgement, facts: Facts): Judgement {
  const { timeline, writes, dataLosses, events } = facts
  const isKept = new Set(writes.acknowledged)
  for (const write of [...writes.lost, ...writes.unread]) isKept.delete(write)
  const judged = dataLosses.map((loss, i): Judgement => {
    const since = dataLosses[i - 1]?.to ?? Number.NEGATIVE_INFINITY
    const until = dataLosses[i + 1] === undefined ? Number.POSITIVE_INFINITY : loss.to
    const isOwn = ({ call }: Operation) => call > since && call <= until
    const own = { kept: [...isKept].filter(isOwn), lost: writes.lost.filter(isOwn) }
    const stepOf = (at: number) => findPeriod(timeline, at)?.step
    const faults = timeline.faults.filter(
      ({ issued }) => issued > since && issued <= loss.from && stepOf(issued) === stepOf(loss.from),
    )
    const measured = own.lost.length > 0 ? measureLoss(own, faults, loss, facts) : noLoss
    if (measured.result !== 'met') return measured
    // The first lost write dates even a snapshot whose file is unknown.
    const saved = ofType(events, 'snapshot').filter(({ sha256 }) => sha256 === loss.sha256)
    const savedBy = findMin([...saved.map(({ to }) => to), ...own.lost.map(getEndTime)])
    const olderMs = sumAging(facts, savedBy, loss.from)
    const everyMs = loss.needsBackup ? (objective.backupEveryMs ?? 0) : 0
    return compareLoss(objective.withinMs, measured, { everyMs, olderMs })
  })
  const ofData = judged.find(({ reason }) => reason !== undefined && isAboutData(reason))
  const own = dataLosses.flatMap(({ from }, i) => (isInside(facts.scope, from) && judged[i]) || [])
  return (
    ofData ??
    pickWorst(objective.step ? own : judged) ??
    (writes.lost.some(({ call }) => isInside(facts.scope, call))
      ? notTested('a restore in another step hides what this step has lost')
      : { ...noLoss, value: 0, measured: 'no write of this step is lost' })
  )
}

/** Judges the writes that each deleted folder has lost. */
function judgeDeletions(objective: ObjectiveOf<'rpo'>, facts: Facts): readonly Judgement[] {
  // The rollback of the whole cluster is measured more precisely by the other clients.
  const isRolledBack = ({ from, to, problem }: Deletion) =>
    problem === undefined &&
    facts.dataLosses.some((loss) => loss.needsBackup && from <= loss.from && loss.from <= to)
  return facts.deletions
    .filter((deletion) => !isRolledBack(deletion))
    .map(({ path, from, effective, problem, recoveryPoint }): Judgement => {
      if (problem !== undefined) {
        return {
          result: 'missed',
          reason: 'not-repaired',
          measured: 'not recovered',
          because: problem,
        }
      }
      if (recoveryPoint === undefined) {
        const explanation = [
          `add secretsDeleted('${path}') to the option "uses" of the code that deletes it`,
        ]
        return notTested({ because: `no client wrote below ${path}`, explanation })
      }
      const savedBy = recoveryPoint.firstLost?.at ?? from
      const measured = describeLoss(
        [from - savedBy, effective - recoveryPoint.lastKept.from],
        sumOverhead(facts.events, savedBy, effective),
        `for the secrets below ${path}`,
      )
      const everyMs = objective.backupEveryMs ?? 0
      const olderMs = sumAging(facts, savedBy, from)
      return compareLoss(objective.withinMs, measured, { everyMs, olderMs })
    })
}

/** Returns how much older a backup counts than the newest one at the time of a loss. */
const sumAging = ({ events }: Facts, savedBy: number, lostAt: number): number =>
  ofType(events, 'backups-aged')
    .filter(({ from }) => savedBy <= from && from < lostAt)
    .reduce((total, { byMs }) => total + byMs, 0)

/** `olderMs` is how much older than the newest backup the restored one is. */
type Schedule = { everyMs: number; olderMs: number }

/** Compares the worst case of a loss with the RPO: a disaster just before the next backup. */
function compareLoss(withinMs: number, measured: Judgement, schedule: Schedule): Judgement {
  const { everyMs, olderMs } = schedule
  // Only a rollback that has lost no write is measured as a count.
  const { value, low = value } = measured.unit === 'ms' ? measured : duration(0)
  if (value === undefined || low === undefined) return notTested('the loss was not measured')
  const assumedMs = everyMs + olderMs
  const [least, most] = [low + assumedMs, value + assumedMs]
  const compare = (because: string) =>
    compareWithLimit([least, most], withinMs, { reason: 'old-loss', because })
  if (assumedMs === 0)
    return { ...measured, ...compare('the lost writes reach that far back from the fault') }
  const parts = [
    `${formatMs(value)} measured`,
    olderMs > 0 && `${formatMs(olderMs)} assumed because the restored backup is not the newest`,
    everyMs > 0 && `${formatMs(everyMs)} assumed for the backup interval`,
  ]
    .filter(Boolean)
    .join(' + ')
  return {
    ...duration(most, least),
    assumedMs,
    measured: formatMs(most),
    detail: [parts, measured.detail ?? []].flat().join('; '),
    ...compare(parts),
  }
}

/**
 * Measures one data loss. A snapshot holds the data of one instant during its save. After a restore,
 * writes acknowledged before that instant must exist, and writes sent after it must not. If only
 * disks were lost, only the first rule applies.
 * @param faults the faults of this step, between the previous loss and this one
 */
function measureLoss(
  { kept, lost }: { readonly kept: readonly Operation[]; readonly lost: readonly Operation[] },
  faults: Timeline['faults'],
  { from, ...loss }: DataLoss,
  { events }: Facts,
): Judgement {
  const count = `${lost.length} of ${kept.length + lost.length} writes`
  const snapshot = ofType(events, 'snapshot').findLast(({ sha256 }) => sha256 === loss.sha256)
  const effective = faults.length > 0 ? findMax(faults.map((fault) => fault.effective)) : from
  // Without a restore, only writes from before the last fault may be lost.
  const to = loss.sha256 === undefined ? effective : loss.to
  const old = kept.filter((write) => getEndTime(write) < from)
  // A second restore of a backup keeps no write since the first one, so only the snapshot dates it.
  const saved = old.length === 0 ? snapshot : undefined
  const lastKept = findMax([
    saved?.from ?? Number.NEGATIVE_INFINITY,
    ...old.map(({ call }) => call),
  ])
  const firstLost = findMin([saved?.to ?? Number.POSITIVE_INFINITY, ...lost.map(getEndTime)])
  const about = { measured: count }
  const inexcusable = lost.filter(
    (write) => (snapshot && getEndTime(write) < snapshot.from) || write.call > to,
  )
  if (inexcusable[0] !== undefined) {
    const rule =
      loss.sha256 === undefined
        ? 'the loss of disks cannot explain a missing write that was made afterwards'
        : 'a restore may lose only the writes made between the snapshot and the restore'
    const because = `${formatItemCount(inexcusable, 'lost write')} should have survived, such as ${inexcusable[0].key}`
    return { result: 'missed', reason: 'lost-write', ...about, because, explanation: [rule] }
  }
  if (old.length === 0 && snapshot === undefined) {
    const rule = loss.needsBackup
      ? 'a restore should lose only the writes made after its backup'
      : 'at least one node kept its disk, and a recovery from that node should lose at most the newest writes'
    const because = `all ${lost.length} writes from before the fault are lost`
    return { result: 'missed', reason: 'lost-write', ...about, because, explanation: [rule] }
  }
  if (lastKept > Math.min(firstLost, snapshot?.to ?? Number.POSITIVE_INFINITY)) {
    const because = `${count} are lost, but later writes survived, so the data is not from a single point in time`
    return { result: 'missed', reason: 'mixed-data', ...about, because }
  }
  const savedBy = Math.min(firstLost, snapshot?.to ?? Number.POSITIVE_INFINITY)
  const lagMs = findMax([0, ...faults.map(({ backupLagMs = 0 }) => backupLagMs)])
  // The drill's wait has given the backup the time for its replication, so that part counts.
  const overheadMs = loss.needsBackup ? sumOverhead(events, savedBy, effective) - lagMs : 0
  const low = findMin([from, ...faults.map(({ issued }) => issued)]) - firstLost
  return describeLoss([low, effective - lastKept], overheadMs, `${count} rolled back`)
}

/** Returns how long vault-drill has only prepared, checked or waited between a backup and its use. */
const sumOverhead = (events: Facts['events'], savedBy: number, lostAt: number): number =>
  sum(
    ofType(events, 'overhead').map(({ from, to }) =>
      Math.max(0, Math.min(to, lostAt) - Math.max(from, savedBy)),
    ),
  )

/** Describes how far a loss reaches back, without the overhead, which a real disaster does not have. */
function describeLoss(
  [low, high]: readonly [number, number],
  overheadMs: number,
  what: string,
): Judgement {
  const shorten = (ms: number) => Math.max(0, ms - Math.max(0, overheadMs))
  const without = `the drill's own wait of ${formatMs(overheadMs)} is not counted`
  const detail = overheadMs > 0 ? `${what}; ${without}` : what
  return { result: 'met', ...duration(shorten(high), shorten(low)), detail }
}

/**
 * Requires enough writes just before each fault, because a crash would lose exactly those. Half of
 * the writes planned for the last second suffice, normally one every 33 ms. No writes are required
 * for time spent in an outage.
 */
function checkWriteCount(facts: Facts): Objection | undefined {
  const { plan, timeline, writes } = facts
  const { acknowledged } = writes
  if (acknowledged.length < 10) {
    const because = `only ${formatItemCount(acknowledged, 'write')} had been acknowledged`
    return { reason: 'few-writes', because }
  }
  const perSecond = Math.max(plan.clients.write, plan.clients.burst)
  for (const { issued, effective, keepsWrites, ...fault } of timeline.faults) {
    if (keepsWrites) continue
    const from = issued - 1000
    const near = acknowledged.filter(
      (write) => getEndTime(write) > from && getEndTime(write) <= effective,
    )
    const outage = timeline.outages.findLast(({ lane, noticed, isHole }) => {
      return lane === 'write' && noticed < issued && !isHole
    })
    const servedMs = issued - Math.min(issued, Math.max(from, outage?.to ?? from))
    if (near.length >= ((perSecond / 2) * servedMs) / 1000) continue
    const because = `only ${formatItemCount(near, 'write')} had been acknowledged in the last second before the fault "${formatFaultName(fault)}", which is too few to rule out data loss`
    return { reason: 'few-writes', because }
  }
  return undefined
}
