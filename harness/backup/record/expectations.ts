import { z } from 'zod'
import { Inventory } from '../../cluster/snapshot/inventory.ts'
import { list } from '../../lib/schemas.ts'

/** The type of a snapshot's seal, and the IDs of its keys. */
export const RecordedSeal = z.strictObject({ type: z.string(), keyIds: list(z.string()) })

/** The inventory from an earlier test, copied into the plan. `run` is the name of its folder. */
const Baseline = Inventory.extend({ run: z.string(), seal: RecordedSeal.optional() })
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
   * - `older`: the snapshot predates all tested ones, so only its cluster ID is compared
   * - `changed`: a change was accepted around the snapshot's time
   */
  exception: z.enum(['older', 'changed']).optional(),
  /** The run that `--accept` named. */
  accepted: z.string().optional(),
  /** When the last accepted snapshot was saved, in milliseconds since 1970. */
  acceptedAt: z.number().optional(),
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
