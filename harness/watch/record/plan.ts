import { z } from 'zod'
import { Texts } from '../../lib/schemas.ts'
import { names, PLAN_RULES, type Rules } from '../../verdict/record/allow-list.ts'
import { AnyPlan } from '../../verdict/record/plan.ts'

/** The plan of `watch`. */
export const WatchPlan = AnyPlan.extend({
  kind: z.literal('watch'),
  watch: z.strictObject({
    /** The cluster's key under `clusters` in the project file. */
    cluster: z.string(),
    /** The watch is of the sandbox of `up`, whatever `cluster` says. */
    isSandbox: z.literal(true).optional(),
    address: z.string(),
    /** The ID that the cluster reported at the start. */
    clusterId: z.string(),
    nodes: Texts,
    /** The folder of the watch's secrets, with its mount. */
    path: z.string(),
    /** Probes per second. Each probe is a read and a write. */
    perSecond: z.number().positive(),
    expects: z.enum(['failover', 'restore']).optional(),
  }),
})
export type WatchPlan = z.infer<typeof WatchPlan>

export const WATCH_RULES: Rules<WatchPlan> = {
  ...PLAN_RULES,
  watch: names('cluster', 'address', 'clusterId', 'nodes', 'path', 'expects'),
}

export const nameWatch = (expects?: string): string => (expects ? `watch:${expects}` : 'watch')
