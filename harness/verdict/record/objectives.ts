import { z } from 'zod'

/** A duration in milliseconds. */
const Limit = z.number().nonnegative()

const kind = <const Kind extends string, Shape extends z.ZodRawShape>(name: Kind, shape: Shape) =>
  z.strictObject({
    kind: z.literal(name),
    id: z.string(),
    source: z.string().optional(),
    /** It is measured and reported, and fails no run. */
    isInformational: z.boolean().optional(),
    ...shape,
  })

/**
 * One objective of a scenario, as data. `judge/` compares it with the record of the run.
 * Each has an `id`, which is what `--limit id=value` names, and a `source`: where the number
 * comes from.
 */
export const Objective = z.discriminatedUnion('kind', [
  /** From the fault until clients are served again without a break. */
  kind('recovery', {
    withinMs: Limit,
    /** Whether the time assumed for manual steps is added. */
    includesManualSteps: z.boolean(),
    /** Another node takes over, without a person. Only the label depends on it. */
    isFailover: z.literal(true).optional(),
    /** Counts from the alert, where one was delivered, instead of from the fault. */
    from: z.literal('alert').optional(),
  }),
  /** From the first fault until a procedure has ended. Clients may be served all the time. */
  kind('repair', { withinMs: Limit }),
  /**
   * Each instance of each application works again this soon after Vault, or after the last step that
   * began before that. The objective `rto` applies to each instance too.
   */
  kind('application', { withinMs: Limit }),
  /** No acknowledged write is missing or damaged. */
  kind('no-lost-writes', {}),
  /** All responses agree with a single copy of the data. Judged in every run, listed or not. */
  kind('consistency', {}),
  /** Stale reads are accepted, but no write to a shared secret is lost. */
  kind('shared-writes', {}),
  /** In the end all nodes have the same data on disk. */
  kind('same-data', {}),
  /**
   * After a restore: how far back the lost writes reach. With `backupEveryMs` a disaster just before
   * the next scheduled backup must meet the limit too. Without a restore, no write may be lost,
   * unless most nodes have lost their disks.
   */
  kind('rpo', { withinMs: Limit, backupEveryMs: Limit.optional() }),
  /** From the change of a DNS record until no client that obeys its TTL goes to the old region. */
  kind('dns', { withinMs: Limit }),
  /** No client request fails. Outages shorter than `ignoreBelowMs` do not count. */
  kind('no-outage', { ignoreBelowMs: Limit }),
  /** Between the loss of all data and its restore, no client is answered by an empty Vault. */
  kind('no-empty-vault', {}),
  /** Latency of k6's requests; without `operation`: of all. */
  kind('latency', {
    percentile: z.number().gt(0).max(100),
    withinMs: Limit,
    operation: z.enum(['read', 'write', 'list']).optional(),
  }),
  /** Share of k6's requests that failed. */
  kind('errors', { atMost: z.number().min(0).max(1) }),
  /** From the fault until the alert of this name is delivered. */
  kind('alert', {
    alert: z.string(),
    withinMs: Limit,
    /** The part of it until a metric shows the fault. It is the same at each pace. */
    lateMs: Limit.optional(),
  }),
  /** No alert is delivered. */
  kind('no-alert', {}),
  /** The snapshot of a snapshot test is restored and unsealed. */
  kind('restore', {}),
  /** It is not older than this, nor dated in the future, and no newer backup is damaged. */
  kind('snapshot-age', { maxAgeMs: Limit.optional() }),
  /** It is not empty, and its cluster, mounts and secrets are as `plan.backup.expected` says. */
  kind('expected-data', {}),
  /** One measure of a real backup location, by `snapshot rpo`. */
  kind('location', {
    measure: z.enum(['files', 'age', 'gap', 'copy-lag', 'retention']),
    /** The least for `retention`, and else the most. For `files`, the RPO. */
    limitMs: Limit,
    /** How far back gaps and bad files count. */
    periodMs: Limit,
    /** The snapshots must reach back to the start of the period. */
    isWholePeriod: z.boolean().optional(),
    /** For `retention` and `copy-lag`: how far apart snapshots may always be. */
    rpoMs: Limit.optional(),
  }),
])
export type Objective = z.infer<typeof Objective>

export type ObjectiveOf<Kind extends Objective['kind']> = Extract<
  Objective,
  { readonly kind: Kind }
>
