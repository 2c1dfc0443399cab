import { z } from 'zod'
import { Inventory, type KeyVersions } from '../../cluster/snapshot/inventory.ts'
import { list, Texts } from '../../lib/schemas.ts'
import { names, PLAN_RULES, type Rules } from '../../verdict/record/allow-list.ts'
import { ClusterFacts } from '../../verdict/record/cluster-facts.ts'
import { AnyPlan } from '../../verdict/record/plan.ts'
import { Choice, Expectations, RecordedSeal } from './expectations.ts'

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
  seal: RecordedSeal.optional(),
  peers: Texts,
  policies: Texts,
  /** Newer files that are not backups. `is` describes each file. */
  skipped: list(z.strictObject({ name: z.string(), is: z.string() })),
  /** Newer backups that are damaged. `is` describes the damage. */
  damaged: list(z.strictObject({ name: z.string(), is: z.string() })).optional(),
  choice: Choice.optional(),
  inventory: Inventory.optional(),
  cluster: ClusterFacts.optional(),
  /** Identifies the backup location, so that later tests can find their baseline. */
  location: z.string().optional(),
  expected: Expectations.optional(),
  /** The project states that its tests get no token and no recovery keys. */
  isUnsealingOnly: z.literal(true).optional(),
  /** Who ran the test, such as `ada@laptop`. */
  by: z.string(),
})

const BackupPlan = AnyPlan.extend({
  /** The keys below `backups` that the project sets, such as `expect.secrets`. */
  backupKeys: Texts.optional(),
  /** The cluster of the project's drills. Unset without a project, and for a location of another cluster. */
  drilled: ClusterFacts.optional(),
})

/** The plan of `snapshot test`. */
export const SnapshotPlan = BackupPlan.extend({
  kind: z.literal('snapshot-test'),
  backup: BackupFacts,
})
export type SnapshotPlan = z.infer<typeof SnapshotPlan>

/** The plan of `snapshot rpo`. */
export const LocationPlan = BackupPlan.extend({
  kind: z.literal('snapshot-rpo'),
  /** The backup location whose RPO is measured. */
  location: z.string(),
})
export type LocationPlan = z.infer<typeof LocationPlan>

export const VERSION_RULES: Rules<KeyVersions> = { createdAt: (times) => times }

export const INVENTORY_RULES: Rules<Inventory> = {
  clusterId: 'name',
  mounts: {
    ...names('id', 'path', 'keyIds'),
    items: {},
    working: { id: 'name', versions: VERSION_RULES },
    unusedIssuers: names('id'),
    expiries: names('kind'),
  },
  others: {},
}

export const CLUSTER_RULES: Rules<ClusterFacts> = {
  ...names('product', 'version', 'seal'),
  keyShares: {},
  amounts: {},
}

export const EXPECTED_RULES: Rules<Expectations> = {
  ...names('clusterId', 'mounts', 'exception', 'accepted', 'unreadable'),
  baselines: { ...INVENTORY_RULES, run: 'name', seal: names('type', 'keyIds') },
}

export const SNAPSHOT_TEST_RULES: Rules<SnapshotPlan> = {
  ...PLAN_RULES,
  drilled: CLUSTER_RULES,
  backupKeys: 'name',
  backup: {
    ...names('name', 'sha256', 'savedAt', 'peers', 'policies', 'location', 'by'),
    problem: 'sentence',
    warning: 'sentence',
    opensWith: 'sentence',
    seal: names('type', 'keyIds'),
    skipped: { name: 'name', is: 'sentence' },
    damaged: { name: 'name', is: 'sentence' },
    choice: names('kind'),
    inventory: INVENTORY_RULES,
    cluster: CLUSTER_RULES,
    expected: EXPECTED_RULES,
  },
}

export const SNAPSHOT_RPO_RULES: Rules<LocationPlan> = {
  ...PLAN_RULES,
  drilled: CLUSTER_RULES,
  ...names('location', 'backupKeys'),
}
