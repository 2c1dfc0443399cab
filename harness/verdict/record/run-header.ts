import { z } from 'zod'
import { list } from '../../lib/schemas.ts'

const Names = list(z.string())
const Count = z.int().positive().max(100_000)

/** The version of vault-drill. `isChanged` is set if the work tree had uncommitted changes. */
export const Code = z.strictObject({ commit: z.string(), isChanged: z.boolean() })

const Server = z.strictObject({ product: z.string(), version: z.string() })

/** `--shard 1/3` is index 1 and count 3. */
export const Shard = z.strictObject({ index: Count, count: Count.max(999) })
export type Shard = z.infer<typeof Shard>

/** Scenarios that are skipped for the same reason. `why` follows a scenario's name in a sentence. */
const NotApplicable = z.strictObject({ why: z.string(), scenarios: Names })

export type NotApplicable = z.infer<typeof NotApplicable>

/** Returns a text such as `host-lost needs …` or `drain, host-lost: each needs …`. */
export const describeNotApplicable = ({ why, scenarios }: NotApplicable): string =>
  `${scenarios.join(', ')}${scenarios.length > 1 ? ': each' : ''} ${why}`

/**
 * The run that a scenario belongs to. It is part of each plan, so a changed `run.json`, an added
 * scenario and a removed one are all detected.
 */
export const RunHeader = z.strictObject({
  /** Name of the run's folder: `20260118T020000Z-nightly`. */
  id: z.string(),
  suite: z.string().optional(),
  /** Which shard this is. Set only if the run is split with `--shard`. */
  shard: Shard.optional(),
  /** What all shards together have to run. */
  selection: z.strictObject({ scenarios: Names, servers: list(Server) }),
  /** Scenarios of this shard whose data does not fit this host. */
  leftOut: Names.optional(),
  /**
   * Scenarios of all shards that do not apply to the project or the target. The run is complete without
   * them, and is no evidence for them.
   */
  notApplicable: list(NotApplicable).optional(),
  /** Scenarios that come from the user's files. All others are built in. */
  userScenarios: Names,
  /** The command line, as given. It is only displayed; code reads `settings`. */
  options: Names,
  /** The options that decide a result, by name: `{ nodes: '5', config: 'vault.hcl' }`. */
  settings: z.record(z.string(), z.string()),
  /** `--operator`: `Ada Lovelace <ada@example.com>`. */
  operator: z.string().optional(),
  /** The seed of each scenario. Repetitions of a scenario append a number. */
  seed: z.string(),
  code: Code,
  /** The commit of the user's repository, if the project file is in one. */
  projectCommit: z.string().optional(),
  /** SHA-256 of the built-in files and, by their paths, of the user's. */
  inputs: z.record(z.string(), z.string()),
  host: z.strictObject({
    cores: z.number(),
    memoryGiB: z.number(),
    os: z.string(),
    /** The container engine, such as `Docker 29.1.2`. */
    engine: z.string(),
  }),
  /** The scenario's 1-based position in its shard, and the shard's number of scenarios. */
  number: Count,
  of: Count,
  /** The number of the attempt, from the second on. It shows that an earlier one was removed. */
  attempt: Count.optional(),
})

export type RunHeader = z.infer<typeof RunHeader>

/** Names what a run has tested. Only results with the same subject can be compared. */
export function describeSubject({ project, on, cluster, location }: RunHeader['settings']): string {
  // The snapshots of one backup job differ only in their file names.
  const folder = location?.replace(/[^/]*\.snap\b[^/]*$/, '')
  return [project, on, cluster, folder].filter(Boolean).join(', ')
}

/** Makes the `settings` of a header from options. Those that are not set are dropped. */
export const buildHeaderSettings = (
  options: Readonly<Record<string, string | number | boolean | undefined>>,
): RunHeader['settings'] =>
  Object.fromEntries(
    Object.entries(options).flatMap(([name, value]) => (value ? [[name, String(value)]] : [])),
  )
