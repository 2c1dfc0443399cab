import { type RunKind, repeatCommand } from '../report/run-kind.ts'
import { judgeSnapshotRpo, judgeSnapshotTest } from './judge/judge.ts'
import { BACKUP_EVENTS } from './record/events.ts'
import {
  LocationPlan,
  SNAPSHOT_RPO_RULES,
  SNAPSHOT_TEST_RULES,
  SnapshotPlan,
} from './record/plan.ts'
import { listRpoSections, RPO_METRICS } from './report/snapshot-rpo.ts'
import { listSnapshotSections, SNAPSHOT_METRICS } from './report/snapshot-test.ts'

/** `snapshot test`: restores one of the user's snapshots into an isolated server. */
export const SNAPSHOT_TEST: RunKind<SnapshotPlan> = {
  name: 'snapshot-test',
  schema: SnapshotPlan,
  planRules: SNAPSHOT_TEST_RULES,
  events: BACKUP_EVENTS,
  judge: judgeSnapshotTest,
  listInputLines: ({ backup: { name, sha256 } }) => [
    { place: 'backup', text: sha256 ? `${name} (SHA-256 ${sha256.slice(0, 12)})` : name },
  ],
  resumeRefusal: 'has no scenario; repeat its command',
  describeSubject: ({ backup }) => `Real backup ${backup.name}`,
  listArguments: repeatCommand('snapshot', 'test'),
  listSections: listSnapshotSections,
  describeTested: ({ name, backup }) => ({ name, isNewest: backup.choice?.kind === 'newest' }),
  metrics: SNAPSHOT_METRICS,
  labelMetrics: ({ name, backup }) => ({ scenario: name, location: backup.location ?? '' }),
  limitations: {
    title: 'Snapshot tests',
    items: [
      'One server was started, not a cluster. It could reach the service of its seal, where there is one, and nothing else.',
      'Only what the report of a test shows as met was checked. Its result names what was not read or not checked. A test is evidence that secrets can be read only if it has read all of them, or a random sample of all. Only a test with a root token reads every stored entry.',
      'Values were not compared with production. No engine created credentials in another system, and nobody logged in.',
    ],
  },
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
  describeSubject: ({ location }) => `Real backups in ${location}`,
  listArguments: repeatCommand('snapshot', 'rpo'),
  listSections: listRpoSections,
  metrics: RPO_METRICS,
  labelMetrics: ({ location }) => ({ location }),
  limitations: {
    title: 'RPO measurements',
    items: [
      'No snapshot was restored. Those that were read in full have correct checksums; that does not show that their keys still exist.',
      'In a folder, a file counts from its modification time, so a late transfer that keeps this time is not seen.',
      'The other files were judged by their header, or by their size, digest and time in the listing.',
    ],
  },
}
