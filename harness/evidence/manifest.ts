/** The schema of `audit.json`. That file of an archive holds all that its report needs besides the runs. */

import { z } from 'zod'
import { list, Texts } from '../lib/schemas.ts'
import { Amounts } from '../spec/amounts.ts'
import { Format } from '../verdict/record/format.ts'
import { Objective } from '../verdict/record/objectives.ts'
import { Setup } from '../verdict/record/plan.ts'
import { Code } from '../verdict/record/run-header.ts'
import { Collection } from './collection.ts'
import type { Policy } from './demands.ts'
import { Entry } from './entries.ts'

export const MANIFEST = 'audit.json'

const Text = z.string().optional()
const Amount = z.number().optional()

const Proof = z.strictObject({
  name: z.string(),
  cluster: Text,
  isUserScenario: z.boolean().exactOptional(),
  objectives: list(Objective),
  setup: Setup,
  product: Text,
  version: Text,
  size: z.strictObject({ synthetic: Amounts.optional(), bandwidth: Amount }).exactOptional(),
  rate: Amount,
  provisioningMs: Amount,
  notApplicable: Text,
})

const Demand = z.strictObject({
  title: z.string(),
  target: Text,
  source: Text,
  every: z.enum(['day', 'week', 'month', 'quarter', 'half-year', 'year']),
  proofs: list(Proof),
  shown: Texts,
  isRequirement: z.boolean(),
  general: z
    .strictObject({
      key: z.enum(['rto', 'rpo', 'failover']),
      limitMs: z.number(),
      isOverride: z.literal(true).exactOptional(),
    })
    .exactOptional(),
  isOnFirstPage: z.boolean().exactOptional(),
})

const StoredPolicy: z.ZodType<Policy> = z.strictObject({
  organization: Text,
  system: Text,
  standards: Texts,
  backupEveryMs: Amount,
  backupLocation: Text,
  hasOwnRunbook: z.boolean().optional(),
  proofs: list(Proof),
  demands: list(Demand),
  forStandards: list(Demand),
  untested: list(Texts),
})

export const Manifest = z.strictObject({
  format: Format,
  /** The author's version of vault-drill. */
  code: Code,
  period: z.strictObject({ since: z.iso.date(), until: z.iso.date() }),
  /** Who has signed the archive: `Ada Lovelace <ada@example.com>`. */
  author: z.string(),
  /** The policy is used only after the signature of the archive was verified. */
  policy: StoredPolicy,
  /** The status of each row, as the author's version derived it. */
  statuses: Texts,
  /** The folders that could not be read, and are not in the archive. */
  unreadable: list(z.strictObject({ name: z.string(), why: z.string(), mattersUntil: z.string() })),
  /** The invalid runs, which the report names and the archive does not contain. */
  invalid: list(z.strictObject({ id: z.string(), why: z.string() })),
  /** The project's corrective actions. The archive also has their file. */
  entries: list(Entry).exactOptional(),
  /** What was expected from a CI system, and what could not be collected. */
  collections: list(Collection).exactOptional(),
  /** Whether the last day of the period was over when the archive was written. */
  hasEnded: z.boolean().exactOptional(),
})
export type Manifest = z.infer<typeof Manifest>
