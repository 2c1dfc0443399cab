import { formatBytes } from '../../lib/bytes.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { judgeChecks } from '../../verdict/judge/checks.ts'
import { listRecordedDoubts } from '../../verdict/judge/doubts.ts'
import { explainEvent, findFailure, findInterruption } from '../../verdict/judge/ending.ts'
import {
  type Assessment,
  buildVerdict,
  type Judges,
  judgeObjective,
  summarizeResults,
} from '../../verdict/judge/judge.ts'
import { duration, type Judgement, notTested, UNKNOWN_DATA } from '../../verdict/judge/judgement.ts'
import { buildTimeline } from '../../verdict/judge/timeline.ts'
import { type ClusterFacts, compareClusters } from '../../verdict/record/cluster-facts.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { LocationPlan, SnapshotPlan } from '../record/plan.ts'
import { listUncheckedKeys } from './backup-keys.ts'
import { judgeContents } from './contents.ts'
import { judgeExpectedData, judgeNewestData, leavesSecretsOpen } from './expected-data.ts'
import { listContentCaveats, requireData } from './gaps.ts'
import { findStoppedJobs, judgeLocation, listLocationCaveats } from './location.ts'
import { findRecoveryPoints } from './recovery-points.ts'
import { judgeSnapshotAge } from './snapshot-age.ts'
import { judgeUpgrade, listUpgradeCaveats } from './upgrade.ts'

/** Judges `snapshot test`: the restore, the snapshot's age, and the data that the server returned. */
export function judgeSnapshotTest(record: RunRecord<SnapshotPlan>): Verdict {
  const { plan, events } = record
  const { bytes, cluster: facts, savedAt, choice } = plan.backup
  const isCurrent = facts !== undefined && savedAt !== undefined && choice?.kind !== 'random'
  const objectives = [
    ...plan.objectives.map((each) => judgeObjective(each, JUDGES, record)),
    ...judgeChecks(events),
    ...requireData(record),
    ...ofType(events, 'contents').flatMap(judgeContents),
    ...judgeUpgrade(ofType(events, 'contents')),
  ]
  const data = bytes === undefined ? UNKNOWN_DATA : { text: `a snapshot of ${formatBytes(bytes)}` }
  return buildVerdict(record, {
    ...assessSteps(record),
    objectives,
    summary: [summarizeResults(objectives, 3)],
    caveats: [
      ...listProjectDifferences(facts, plan.drilled),
      ...listUpgradeCaveats(events),
      ...listContentCaveats(record),
      ...listUncheckedKeys(plan.backupKeys ?? [], objectives),
    ],
    details: { data, ...(isCurrent && { realCluster: { facts, savedAt: Date.parse(savedAt) } }) },
  })
}

/** Judges `snapshot rpo` from the recorded listings. */
export function judgeSnapshotRpo(record: RunRecord<LocationPlan>): Verdict {
  const objectives = record.plan.objectives.map((each) =>
    judgeObjective(each, { location: judgeLocation, 'expected-data': judgeNewestData }, record),
  )
  const judged = objectives.filter(({ id }) => id !== 'expected-data' || !leavesSecretsOpen(record))
  const newest = findRecoveryPoints(record.events, 'primary')?.newest
  const facts = newest?.file.cluster
  return buildVerdict(record, {
    ...assessSteps(record),
    objectives,
    doubts: [...listRecordedDoubts(record), ...findStoppedJobs(record)],
    summary: [summarizeResults(objectives.filter(({ target }) => target !== undefined))],
    details: facts ? { realCluster: { facts, savedAt: newest.time } } : {},
    caveats: [
      ...listProjectDifferences(facts, record.plan.drilled),
      ...listLocationCaveats(record),
      ...listUncheckedKeys(record.plan.backupKeys ?? [], judged),
    ],
  })
}

/** A difference is no fault of the backup, so it is only a caveat. The audit report judges it. */
function listProjectDifferences(real?: ClusterFacts, drilled?: ClusterFacts): readonly Caveat[] {
  const differences = real && drilled ? compareClusters(real, drilled) : []
  return differences.map(({ identity: _, ...each }) => ({ code: 'project-differs', ...each }))
}

function assessSteps(record: RunRecord): Pick<Assessment, 'timeline' | 'ending' | 'doubts'> {
  const timeline = buildTimeline(record)
  const ending = findInterruption(record) ?? findFailure(record, timeline)
  return { timeline, ending, doubts: listRecordedDoubts(record) }
}

const JUDGES: Judges<RunRecord<SnapshotPlan>> = {
  restore: judgeRestore,
  'snapshot-age': judgeSnapshotAge,
  'expected-data': judgeExpectedData,
}

/** Judges whether a server restored this exact file, and became the leader with its data. */
function judgeRestore(
  _: ObjectiveOf<'restore'>,
  { plan, events }: RunRecord<SnapshotPlan>,
): Judgement {
  const { sha256, opensWith } = plan.backup
  const restore = ofType(events, 'restore').find((event) => event.sha256 === sha256)
  if (restore === undefined) {
    const error = ofType(events, 'error').find(({ blame }) => blame === 'cluster')
    if (error !== undefined) {
      return { result: 'missed', reason: 'no-recovery', measured: 'no', ...explainEvent(error) }
    }
    return notTested('the backup was not restored', 'not tried')
  }
  const value = restore.to - restore.from
  const detail = `with ${opensWith ?? 'its keys'}`
  return { result: 'met', ...duration(value), detail }
}
