/**
 * The only code that knows the earlier shapes of stored files. It converts a value in memory before
 * it is validated, so the signed bytes stay as they are, and the value keeps its `format`.
 */

import { z } from 'zod'
import type { AnyPlan } from './plan.ts'

/**
 * Returns today's shape of a stored file, or of one of its lines. For a line that says nothing any
 * more, that is `undefined`.
 * @param name the file's name, such as `plan.json`
 */
export const migrate = (name: string, stored: unknown): unknown =>
  MIGRATIONS.reduce((value, step) => (step.file === name ? step.apply(value) : value), stored)

/** Converts each value that has the earlier shape. Any other is left to today's schema. */
const defineMigration = <Earlier>(
  file: string,
  earlier: z.ZodType<Earlier>,
  convert: (value: Earlier) => unknown,
) => ({
  file,
  apply: (value: unknown) => (earlier.validate(value) ? convert(value as Earlier) : value),
})

/** A plan that states when the load balancer may route to a standby. Responses now name their node. */
const PlanWithRoutes = z.looseObject({
  format: z.literal(2),
  standbyReads: z.strictObject({
    reachableMs: z.number().optional(),
    always: z.enum(['all', 'open']).optional(),
  }),
})

/** A client that could always reach a standby has read each secret 1 s after its write. */
const dropRoutes = (plan: z.infer<typeof PlanWithRoutes>) => ({
  ...plan,
  standbyReads: plan.standbyReads.always ? { readLagMs: 1000 } : {},
})

/** This event repeats what the steps of the procedure show. */
const RepairAttempted = z.looseObject({ type: z.literal('repair-attempted') })

/** This event named what a function had removed, and what was not back after the repair. */
const NotRestored = z.strictObject({
  type: z.literal('not-restored'),
  at: z.number(),
  items: z.array(z.string()),
  isDifferent: z.literal(true).optional(),
})

/**
 * A policy was also different if it had only another layout, so a difference is only a doubt. A new
 * mount always was, by its accessor, so that says nothing about its settings.
 */
function toRestoredCheck({ at, items, isDifferent }: z.infer<typeof NotRestored>) {
  const isMount = (item: string) => /^the (secrets engine|auth method|audit device) /.test(item)
  if (isDifferent && items.every(isMount)) {
    const title = `the configuration of ${items.join(', ')} after the repair`
    const saw = "the record's format is too old to show it"
    return { type: 'check', at, kind: 'fact', title, outcome: 'not-checked', saw }
  }
  if (isDifferent) {
    const text = `these items may have come back with other settings: ${items.join(', ')}`
    return { type: 'doubt', at, kind: 'not-tested', text }
  }
  const saw = items.map((item) => `${item} is missing`).join(', ')
  const about = { kind: 'fact', id: 'fault-undone', title: 'Changes of the fault' }
  return { type: 'check', at, ...about, outcome: 'missed', saw }
}

const ProofWithDisasters = z.looseObject({
  name: z.string(),
  objectives: z.array(z.looseObject({})),
})
const DemandOfScenarios = z.looseObject({
  title: z.string(),
  isRequirement: z.boolean(),
  proofs: z.array(ProofWithDisasters),
})

/** An archive whose policy lists the scenarios that can prove the RTO, the RPO and the failover. */
const ManifestWithEquivalents = z.looseObject({
  format: z.literal(2),
  policy: z.looseObject({
    forStandards: z.undefined().optional(),
    proofs: z.array(ProofWithDisasters),
    demands: z.array(DemandOfScenarios),
  }),
})

/** The rows that now have a general limit, by title, with the runs that describe their targets. */
const GENERAL_ROWS = new Map([
  ['RTO of the cluster', { key: 'rto', usual: ['full-restore', 'watch:restore'] }],
  ['RPO', { key: 'rpo', usual: ['full-restore', 'watch:restore'] }],
  ['Failover', { key: 'failover', usual: ['leader-crash', 'watch:failover'] }],
])

function addGeneralLimits({ policy, ...manifest }: z.infer<typeof ManifestWithEquivalents>) {
  const proofs = policy.proofs.map(dropDisasters)
  const demands = policy.demands.map((demand) => {
    const own = demand.proofs.map(dropDisasters)
    const row = demand.isRequirement ? undefined : GENERAL_ROWS.get(demand.title)
    const isOnFirstPage = row !== undefined || demand.title === 'SLO under load'
    const limitMs = own[0]?.objectives[0]?.withinMs
    if (row === undefined || limitMs === undefined) return { ...demand, proofs: own, isOnFirstPage }
    const usual = own.filter(({ name }) => row.usual.includes(name))
    const general = { key: row.key, limitMs }
    return { ...demand, proofs: usual, shown: [], isOnFirstPage, general }
  })
  return { ...manifest, policy: { ...policy, proofs, demands, forStandards: [] } }
}

/** The record of a run now shows its disasters. */
function dropDisasters(proof: z.infer<typeof ProofWithDisasters>): typeof proof {
  const { disasters: _, required: __, ...rest } = proof
  return rest
}

/** Oldest first. A migration is never removed. */
const MIGRATIONS = [
  defineMigration('plan.json', PlanWithRoutes, dropRoutes),
  defineMigration('events.jsonl', RepairAttempted, () => undefined),
  defineMigration('audit.json', ManifestWithEquivalents, addGeneralLimits),
  defineMigration('events.jsonl', NotRestored, toRestoredCheck),
]

/** Settings that were no part of a failure's ID, and those of which only the presence was. */
const IGNORED = ['limit', 'version', 'repeat', 'attended', 'data', 'bandwidth', 'project']
const PATHS = ['config', 'policies', 'runbook', 'alerts', 'values', 'chart']

/**
 * Lists the earlier descriptions of a test. The ID of a failure in a stored review is the hash of
 * one of them and of the missed objectives.
 */
export function listEarlierIdentities(plan: AnyPlan, cluster: string | undefined): unknown[] {
  if (plan.format !== 2) return []
  const { name, product, run } = plan
  const isBuiltIn = run?.userScenarios.includes(name) === false
  const settings = Object.fromEntries(
    Object.entries(run?.settings ?? {})
      .filter(([setting]) => !IGNORED.includes(setting))
      .map(([setting, value]) => [setting, PATHS.includes(setting) || value]),
  )
  const setup = plan.setup?.filter(
    ({ part, value }) => ['seal', 'backup location'].includes(part) || value === 'built-in',
  )
  return [{ name, product, cluster, isBuiltIn, settings, setup }]
}
