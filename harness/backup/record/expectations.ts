import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

/** The facts about a secrets engine or auth method that are compared between snapshots. */
const InventoryMount = z.strictObject({
  /** The mount's UUID. */
  id: z.string(),
  /** The path including the namespace. Unset if no token could see the mount. */
  path: z.string().optional(),
  /** The storage entries in the snapshot file, or 0 if the mount holds no user data. */
  entries: z.int(),
  /** The number of KV secrets. Unset for other engines, and for KV version 1 without access. */
  secrets: z.int().optional(),
  /** The secrets that are neither deleted nor destroyed. Unset if too few were read. */
  values: z.int().optional(),
})
export type InventoryMount = z.infer<typeof InventoryMount>

/** A summary of a snapshot's data, for comparison with other snapshots. */
const SnapshotInventory = z.strictObject({
  clusterId: z.string(),
  /** Whether a token could list the mounts. If not, `mounts` lacks the empty ones. */
  hasAllMounts: z.boolean(),
  mounts: list(InventoryMount),
})
export type SnapshotInventory = z.infer<typeof SnapshotInventory>

/** The inventory from an earlier test of the same location, copied into the plan. */
const Baseline = SnapshotInventory.extend({
  /** Name of the run's folder. */
  run: z.string(),
})
export type Baseline = z.infer<typeof Baseline>

/** What the contents of a snapshot are compared with. */
export const Expectations = z.strictObject({
  /** `backups.expect` of the project file. */
  clusterId: z.string().optional(),
  mounts: list(z.string()).optional(),
  secrets: z.int().optional(),
  /** Earlier tests to compare with to detect data loss: the latest, and the recent largest. */
  baselines: list(Baseline),
  /**
   * Why the comparison with earlier tests is limited:
   * - `pipe`: the snapshot came from a pipe, which has no location
   * - `older`: the snapshot predates all tested ones, so only its cluster ID is compared
   * - `changed`: a change was accepted around the snapshot's time
   */
  exception: z.enum(['pipe', 'older', 'changed']).optional(),
  /** The run that `--accept` named. */
  accepted: z.string().optional(),
  /** Earlier runs whose record is invalid. One of them may have been the baseline. */
  unreadable: list(z.string()).optional(),
})
export type Expectations = z.infer<typeof Expectations>

/** How a snapshot was chosen. */
export const Choice = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.enum(['newest', 'named']) }),
  /** `--random` chose the snapshot. `of` is the number of older backups to choose from. */
  z.strictObject({ kind: z.literal('random'), of: z.int() }),
])
export type Choice = z.infer<typeof Choice>
