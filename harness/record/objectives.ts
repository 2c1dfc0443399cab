import { z } from 'zod'
import { list } from './files.ts'

/** A duration in milliseconds. */
const Limit = z.number().nonnegative()

const kind = <const Kind extends string, Shape extends z.ZodRawShape>(name: Kind, shape: Shape) =>
  z.strictObject({
    kind: z.literal(name),
    id: z.string(),
    source: z.string(),
    /** A number of the documents that is reported as held or not held, and fails no run. */
    isInformational: z.boolean().optional(),
    ...shape,
  })

/**
 * One thing that a scenario objectives, as data. `judge/` compares it with the record of the run.
 * Each has an `id`, which is what `--limit id=value` names, and a `source`: the section of the
 * runbook (RB) or of the design document (HLD) that has the number.
 */
export const Objective = z.discriminatedUnion('kind', [
  /** From the fault until clients are served again without a break. */
  kind('recovery', {
    withinMs: Limit,
    /** Whether the time that people are assumed to take is added. */
    includesManualSteps: z.boolean(),
    /** Another node takes over, without a person. Only the label depends on it. */
    isFailover: z.literal(true).optional(),
    /** Counts from the alert, where one was delivered, instead of from the fault. */
    from: z.literal('alert').optional(),
  }),
  /** From the first fault until a procedure was typed to its end. Clients may be served all the time. */
  kind('repair', { withinMs: Limit }),
  /** No acknowledged write is missing or damaged. */
  kind('no-lost-writes', {}),
  /** All answers agree with a single copy of the data. Judged in every run, objective or not. */
  kind('consistency', {}),
  /** Old answers are accepted, but no write to a shared secret is lost. */
  kind('shared-writes', {}),
  /** In the end all nodes have the same data on disk. */
  kind('same-data', {}),
  /**
   * After a restore: how far back the lost writes reach. With `backupEveryMs` a disaster just before
   * the next scheduled backup has to keep the limit too. Without a restore, no write may be lost,
   * unless most nodes have lost their disks.
   */
  kind('rpo', { withinMs: Limit, backupEveryMs: Limit.optional() }),
  /** From the change of a DNS record until no client that obeys its TTL goes to the old region. */
  kind('dns', { withinMs: Limit }),
  /** No client request fails. Outages shorter than `ignoreBelowMs` do not count. */
  kind('no-outage', { ignoreBelowMs: Limit }),
  /** Latency of k6's requests; without `operation`: of all. */
  kind('latency', {
    percentile: z.number().gt(0).max(100),
    withinMs: Limit,
    operation: z.enum(['read', 'write', 'list']).optional(),
  }),
  /** Share of k6's requests that failed. */
  kind('errors', { atMost: z.number().min(0).max(1) }),
  /** From the fault until the alert of this name is delivered, or the first one of several. */
  kind('alert', {
    alert: z.union([z.string(), list(z.string())]),
    withinMs: Limit,
    /** The part of it until a metric shows the fault. It is the same at each pace. */
    lateMs: Limit.optional(),
  }),
  /** No alert is delivered. */
  kind('no-alert', {}),
  /** The backup of a rehearsal opens with its keys. */
  kind('restore', {}),
])
export type Objective = z.infer<typeof Objective>

export type ObjectiveOf<Kind extends Objective['kind']> = Extract<
  Objective,
  { readonly kind: Kind }
>

type Source = { readonly source: string; readonly id?: string; readonly isInformational?: boolean }

/** Clients are served again within this time. */
export const recovery = (
  withinMs: number,
  {
    includesManualSteps = false,
    ...rest
  }: Source & { readonly includesManualSteps?: boolean; readonly from?: 'alert' },
): Objective => ({ id: 'recovery', kind: 'recovery', withinMs, includesManualSteps, ...rest })

/** A procedure repairs everything within this time, with that of people and new machines. */
export const repairWithin = (withinMs: number, rest: Source): Objective => ({
  id: 'repair-time',
  kind: 'repair',
  withinMs,
  ...rest,
})

export const noLostWrites = (rest: Source): Objective => ({
  id: 'lost-writes',
  kind: 'no-lost-writes',
  ...rest,
})

/** Every run objectives this. Add it with `isInformational: true` where stale reads must not fail the run. */
export const consistency = (rest: Source): Objective => ({
  id: 'consistency',
  kind: 'consistency',
  ...rest,
})

/** A restore loses writes; none of the lost ones is older than this. */
export const lossWindow = (
  withinMs: number,
  rest: Source & { readonly backupEveryMs?: number },
): Objective => ({
  id: 'rpo',
  kind: 'rpo',
  withinMs,
  ...rest,
})

/** Clients that obey the TTL of DNS go to another region within this time. */
export const dnsWithin = (withinMs: number, rest: Source): Objective => ({
  id: 'dns',
  kind: 'dns',
  withinMs,
  ...rest,
})

export const noOutage = ({
  ignoreBelowMs = 0,
  ...rest
}: Source & { readonly ignoreBelowMs?: number }): Objective => ({
  id: 'no-outage',
  kind: 'no-outage',
  ignoreBelowMs,
  ...rest,
})

/** `latency(99, 50, …)`: 99 of 100 requests are answered within 50 ms. */
export const latency = (
  percentile: number,
  withinMs: number,
  { operation, ...rest }: Source & { readonly operation?: 'read' | 'write' | 'list' },
): Objective => ({
  id: `p${String(percentile).replace('.', '')}${operation === undefined ? '' : `-${operation}`}`,
  kind: 'latency',
  percentile,
  withinMs,
  ...(operation && { operation }),
  ...rest,
})

/** `errors(0.001, …)`: at most one of 1,000 requests fails. */
export const errors = (atMost: number, rest: Source): Objective => ({
  id: 'errors',
  kind: 'errors',
  atMost,
  ...rest,
})

export const alertWithin = (
  alert: string,
  withinMs: number,
  rest: Source & { readonly lateMs?: number },
): Objective => ({
  id: `alert-${alert}`,
  kind: 'alert',
  alert,
  withinMs,
  ...rest,
})

export const noAlert = (rest: Source): Objective => ({ id: 'no-alert', kind: 'no-alert', ...rest })
