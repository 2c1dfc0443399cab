import type { RunKind } from '../report/run-kind.ts'
import { judgeSnapshotRpo, judgeSnapshotTest } from './judge/judge.ts'
import { BACKUP_EVENTS } from './record/events.ts'
import {
  LocationPlan,
  SNAPSHOT_RPO_RULES,
  SNAPSHOT_TEST_RULES,
  SnapshotPlan,
} from './record/plan.ts'

/** `snapshot test`: restores one of the user's snapshots into an isolated server. */
export const SNAPSHOT_TEST: RunKind<SnapshotPlan> = {
  name: 'snapshot-test',
  schema: SnapshotPlan,
  planRules: SNAPSHOT_TEST_RULES,
  events: BACKUP_EVENTS,
  judge: judgeSnapshotTest,
  resumeRefusal: 'has no scenario; repeat its command',
}

/** `snapshot rpo`: measures the RPO of a backup location from its files. */
export const SNAPSHOT_RPO: RunKind<LocationPlan> = {
  name: 'snapshot-rpo',
  schema: LocationPlan,
  planRules: SNAPSHOT_RPO_RULES,
  events: BACKUP_EVENTS,
  judge: judgeSnapshotRpo,
  resumeRefusal: 'has no scenario; repeat its command',
  hasNoServer: true,
}
