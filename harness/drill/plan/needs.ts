/** Derives what a scenario needs, from its `requires` list and from its steps. */

import { type Capability, REQUIREMENTS } from '../../cluster/capabilities.ts'
import type { Target } from '../../cluster/target.ts'
import type { ScenarioObjective } from '../../project/objectives.ts'
import { findMissingPrerequisite } from '../../runbook/find-procedure.ts'
import { hasNeed } from '../../runbook/procedure-table.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { FEATURES, type Feature } from '../../sandbox/try-engine.ts'
import type { ClusterOptions, NodeCount } from '../../spec/cluster-options.ts'
import { Product } from '../../spec/product.ts'
import { needsPeers } from '../faults/fault.ts'
import { listFaults, listObjectives, type Scenario } from '../scenario/scenario.ts'
import { collectProcedures, listBuiltInProcedures } from './procedures.ts'

/** The capability that each cluster option needs. */
const CAPABILITY_BY_OPTION = {
  secondRegion: 'regions',
  monitoring: 'monitoring',
  database: 'database',
  dataMiB: 'disk',
  auditMiB: 'disk',
} as const satisfies Partial<Record<keyof ClusterOptions, Capability>>

/** Lists the capabilities that a scenario needs for its cluster, its faults and its code. */
export function listNeededCapabilities(
  scenario: Pick<Scenario, 'cluster' | 'steps' | 'requires'>,
): readonly Capability[] {
  const { cluster = {}, requires = [] } = scenario
  const ofCluster = Object.entries(CAPABILITY_BY_OPTION).flatMap(([option, capability]) =>
    cluster[option as keyof typeof CAPABILITY_BY_OPTION] ? capability : [],
  )
  const ofFaults = listFaults(scenario).flatMap(({ kind }) => kind.needs ?? [])
  const declared = requires.filter((each): each is Capability => each in REQUIREMENTS)
  return [...new Set([...ofCluster, ...ofFaults, ...declared])]
}

/** Lists the optional features of the container engine that a scenario uses on a target. */
export function listEngineFeatures(
  scenario: Pick<Scenario, 'requires' | 'steps'>,
  target: Target,
): readonly Feature[] {
  if (!target.usesEngineFeatures) return []
  const ofFaults = listFaults(scenario).flatMap(({ kind }) => [
    ...(kind.needs ?? []),
    ...(FEATURES_BY_FAULT[kind.name] ?? []),
  ])
  const used = [...(scenario.requires ?? []), ...ofFaults]
  return (Object.keys(FEATURES) as Feature[]).filter((feature) => used.includes(feature))
}

const FEATURES_BY_FAULT: Readonly<Record<string, readonly Feature[]>> = {
  freeze: ['freezer'],
  'disk-hangs': ['hangingWrites'],
  'disk-slow': ['slowSyncs'],
}

/**
 * Returns what a target lacks for a scenario, such as `5 nodes`, or `undefined` if it lacks nothing.
 * The user's procedures are checked later, when they are read.
 */
export function findUnmetNeed(
  target: Target,
  scenario: Scenario,
  runbook?: UserRunbook,
): string | undefined {
  const capability = listNeededCapabilities(scenario).find((each) => !target.offers.includes(each))
  if (capability !== undefined) return `${capability} (${REQUIREMENTS[capability]})`
  const builtIn = listBuiltInProcedures(scenario, runbook)
  return (
    target.lacks(scenario.cluster ?? {}) ??
    builtIn.map((name) => findMissingPrerequisite(name, target.operator)).find(Boolean)
  )
}

/** Returns the first target that can run a scenario, or else the default target. */
export const findFirstTarget = (scenario: Scenario) =>
  TARGETS.find((target) => !findUnmetNeed(target, scenario)) ?? TARGETS[0]

/** Returns the only product that can run a scenario. Only OpenBao's standbys serve reads. */
export const findRequiredProduct = ({ requires }: Scenario): Product | undefined =>
  Product.options.find((product) => requires?.includes(product)) ??
  (requires?.includes('standbyReads') ? 'openbao' : undefined)

/** Returns the size of the smallest cluster on which a scenario can run. */
export function countRequiredNodes(scenario: Scenario): NodeCount {
  const { cluster = {}, requires = [] } = scenario
  if (cluster.nodes !== undefined) return cluster.nodes
  const needsOthers =
    requires.includes('threeNodesOrMore') ||
    cluster.secondRegion ||
    listObjectives(scenario).some(isFailover) ||
    listFaults(scenario).some(needsPeers) ||
    Object.keys(collectProcedures(scenario)).some((name) => hasNeed(name, 'peers'))
  return needsOthers ? 3 : 1
}

const isFailover = (objective: ScenarioObjective): boolean =>
  objective.kind === 'project'
    ? objective.name === 'failover' && !objective.isPlanned
    : objective.kind === 'recovery' && objective.isFailover === true

/**
 * Whether a scenario keeps more than one core busy, with much data or with several applications.
 * Sharing these cores would inflate its recovery times, and can cause an election.
 */
export const needsTwoCores = (scenario: {
  readonly cluster?: { readonly synthetic?: unknown } | undefined
  readonly applications?: readonly unknown[] | undefined
}): boolean => Boolean(scenario.cluster?.synthetic) || (scenario.applications?.length ?? 0) > 1
