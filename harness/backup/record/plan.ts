import { z } from 'zod'
import { names, PLAN_RULES, type Rules } from '../../verdict/record/allow-list.ts'
import { list } from '../../verdict/record/files.ts'
import { AnyPlan, Texts } from '../../verdict/record/plan.ts'
import { Choice, Expectations } from './expectations.ts'

/** The user's backup. */
const BackupFacts = z.strictObject({
  /** The path or address where it was found. */
  name: z.string(),
  bytes: z.number().optional(),
  sha256: z.string().optional(),
  /** ISO 8601. */
  savedAt: z.iso.datetime({ offset: true }).optional(),
  /** Why no server can restore it, as the end of "it is …". */
  problem: z.string().optional(),
  warning: z.string().optional(),
  /** `3 of 5 unseal keys`. */
  opensWith: z.string().optional(),
  peers: Texts,
  policies: Texts,
  /** Newer files that are no backup, and what they are. */
  skipped: list(z.strictObject({ name: z.string(), is: z.string() })),
  /** Newer backups that are damaged, and how. */
  damaged: list(z.strictObject({ name: z.string(), is: z.string() })).optional(),
  choice: Choice.optional(),
  /** The UUIDs of the mounts that have more entries than a new one. */
  mountsWithData: Texts.optional(),
  /** Equal in all tests of one location. */
  location: z.string().optional(),
  expected: Expectations.optional(),
  /** Who tested it: `ada@laptop`. */
  by: z.string(),
})

/** The plan of `snapshot test`. */
export const SnapshotPlan = AnyPlan.extend({
  kind: z.literal('snapshot-test'),
  /** What it restores. */
  backup: BackupFacts,
})
export type SnapshotPlan = z.infer<typeof SnapshotPlan>

/** The plan of `snapshot rpo`. No server runs, so it is no drill. */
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
