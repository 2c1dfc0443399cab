import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

/** A secrets engine or auth method, as far as two snapshots can be compared. */
const InventoryMount = z.strictObject({
  /** Its UUID. */
  id: z.string(),
  /** With its namespace. Missing: no token could see it. */
  path: z.string().optional(),
  /** Storage entries in the snapshot file. 0 if it has only those that a new mount has. */
  entries: z.int(),
  /** Missing: it is not KV, or it is KV version 1 and no token could see it. */
  secrets: z.int().optional(),
  /** Secrets that are neither deleted nor destroyed. Missing: too few were read to tell. */
  values: z.int().optional(),
})
export type InventoryMount = z.infer<typeof InventoryMount>

/** What a snapshot holds. */
const Inventory = z.strictObject({
  clusterId: z.string(),
  /** Whether a token could list the mounts. Otherwise one without data is missing here. */
  hasAllMounts: z.boolean(),
  mounts: list(InventoryMount),
})
export type Inventory = z.infer<typeof Inventory>

/** An earlier test of the same location. The plan has a copy, so the verdict needs no other run. */
const Baseline = Inventory.extend({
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
  /** The last test, and an earlier one with more secrets if there is any. */
  baselines: list(Baseline),
  /**
   * Why the baselines say less than usual. `pipe`: it has no location. `older`: the snapshot is
   * older than all tested ones, so only its cluster is compared. `changed`: a change was accepted
   * around its time.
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
  /** `of`: the number of older backups. */
  z.strictObject({ kind: z.literal('random'), of: z.int() }),
])
export type Choice = z.infer<typeof Choice>
