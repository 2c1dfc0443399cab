import type { LocationPlan, SnapshotPlan } from '../../harness/backup/record/plan.ts'
import { KINDS } from '../../harness/cli/kinds.ts'
import type { Plan } from '../../harness/drill/record/plan.ts'
import type { RunKind } from '../../harness/report/run-kind.ts'
import type { AnyPlan } from '../../harness/verdict/record/plan.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import { CommonEvent } from '../../harness/verdict/record/record.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import type { WatchPlan } from '../../harness/watch/record/plan.ts'

/** Returns the kind of run that a plan names. */
export const findKind = ({ kind }: AnyPlan): RunKind =>
  KINDS.find(({ name }) => name === kind) as RunKind

/** Judges a record of any kind. */
export const judgeRun = (
  record: RunRecord<AnyPlan | Plan | SnapshotPlan | LocationPlan | WatchPlan>,
): Verdict => findKind(record.plan).judge(record)

/** The schema of each type of event, of all kinds of run. */
export const EVENT_SCHEMAS = [
  ...CommonEvent.options,
  ...new Set(KINDS.flatMap(({ events }) => events?.schemas ?? [])),
]
