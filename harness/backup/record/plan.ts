import { z } from 'zod'
import { names, PLAN_RULES, type Rules } from '../../verdict/record/allow-list.ts'
import { list } from '../../verdict/record/files.ts'
import { AnyPlan, Texts } from '../../verdict/record/plan.ts'
import { Choice, Expectations } from './expectations.ts'

/** What is known about the tested backup before it is restored. */
const BackupFacts = z.strictObject({
  /** The backup's path or URL. */
  name: z.string(),
  bytes: z.number().optional(),
  sha256: z.string().optional(),
  savedAt: z.iso.datetime({ offset: true }).optional(),
  /** Why the file cannot be restored. The text completes "the file is …". */
  problem: z.string().optional(),
  warning: z.string().optional(),
  /** The keys that unseal the snapshot, such as `3 of 5 unseal keys`. */
  opensWith: z.string().optional(),
  peers: Texts,
  policies: Texts,
  /** Newer files that are not backups. `is` describes each file. */
  skipped: list(z.strictObject({ name: z.string(), is: z.string() })),
  /** Newer backups that are damaged. `is` describes the damage. */
  damaged: list(z.strictObject({ name: z.string(), is: z.string() })).optional(),
  choice: Choice.optional(),
  /** The UUIDs of the mounts that have more entries than an empty mount. */
  mountsWithData: Texts.optional(),
  /** Identifies the backup location, so that later tests can find their baseline. */
  location: z.string().optional(),
  expected: Expectations.optional(),
  /** Who ran the test, such as `ada@laptop`. */
  by: z.string(),
})

/** The plan of `snapshot test`. */
export const SnapshotPlan = AnyPlan.extend({
  kind: z.literal('snapshot-test'),
  backup: BackupFacts,
})
export type SnapshotPlan = z.infer<typeof SnapshotPlan>

/** The plan of `snapshot rpo`. */
export const LocationPlan = AnyPlan.extend({
  kind: z.literal('snapshot-rpo'),
  /** The backup location whose RPO is measured. */
  location: z.string(),
})
export type LocationPlan = z.infer<typeof LocationPlan>

export const SNAPSHOT_TEST_RULES: Rules<SnapshotPlan> = {
  ...PLAN_RULES,
  backup: {
    ...names('name', 'sha256', 'savedAt', 'peers', 'policies', 'mountsWithData', 'location', 'by'),
    problem: 'sentence',
    warning: 'sentence',
    opensWith: 'sentence',
    skipped: { name: 'name', is: 'sentence' },
    damaged: { name: 'name', is: 'sentence' },
    choice: names('kind'),
    expected: {
      ...names('clusterId', 'mounts', 'exception', 'accepted', 'unreadable'),
      baselines: { ...names('clusterId', 'run'), mounts: names('id', 'path') },
    },
  },
}

export const SNAPSHOT_RPO_RULES: Rules<LocationPlan> = { ...PLAN_RULES, location: 'name' }
