import { z } from 'zod'
import { Plan } from '../../drill/record/plan.ts'
import { NOT_RECORDED } from '../../lib/foreign-text.ts'
import { mapFields, names, PLAN_RULES, type Rules } from '../../verdict/record/allow-list.ts'
import { AnyPlan, ClusterOptions, Texts } from '../../verdict/record/plan.ts'

/** The plan of a scenario that runs on one of the user's clusters. */
export const LivePlan = Plan.extend({
  kind: z.literal('live-drill'),
  cluster: ClusterOptions.required({ live: true }),
})

/** The plan of `watch`. */
export const WatchPlan = AnyPlan.extend({
  kind: z.literal('watch'),
  watch: z.strictObject({
    /** The cluster's key under `clusters` in the project file. */
    cluster: z.string(),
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

export const LIVE_DRILL_RULES: Rules<Plan> = {
  ...PLAN_RULES,
  ...names('upgradeTo', 'seed', 'alert'),
  clients: {},
  load: {},
  standbyReads: {},
  cluster: {
    ...names('target', 'seal', 'monitoring'),
    caveats: 'sentence',
    live: names('cluster', 'address', 'clusterId', 'consent'),
    keyShares: {},
    kubernetes: 'omit',
    names: 'omit',
    secrets: 'omit',
    synthetic: 'omit',
    tools: 'omit',
    alerts: 'omit',
    settings: 'omit',
    config: 'omit',
    policies: 'omit',
  },
  applications: 'omit',
  applicationsLeftOut: { name: 'name', why: 'sentence' },
  runbook: {
    ...names('project', 'folder', 'builtIn'),
    procedures: (all) => mapFields(all, ({ path }: { path: string }) => ({ path })),
    substitutions: (texts) => texts.map(() => NOT_RECORDED),
  },
  sideEffects: 'omit',
  site: names('commander', 'operator'),
  replacements: {
    ...names('file', 'setting', 'reason', 'untested'),
    written: 'omit',
    used: 'omit',
  },
}

export const WATCH_RULES: Rules<WatchPlan> = {
  ...PLAN_RULES,
  watch: names('cluster', 'address', 'clusterId', 'nodes', 'path', 'expects'),
}
