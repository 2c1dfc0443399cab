/** What a scenario needs of a target. It follows from the scenario's parts; none names a target. */

import { type Capability, REQUIREMENTS } from '../../cluster/capabilities.ts'
import type { Target } from '../../cluster/target.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { whyBuiltInCannotRun } from '../../runbook/find-procedure.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import type { ClusterOptions } from '../../verdict/record/plan.ts'
import type { Fault } from '../faults/fault.ts'
import type { Scenario } from '../scenario.ts'
import { proceduresOf } from './procedures.ts'

/** Cluster options that only a target with this capability has. */
const OF_OPTION = {
  secondRegion: 'regions',
  monitoring: 'monitoring',
  database: 'database',
  dataMiB: 'disk',
  auditMiB: 'disk',
} as const satisfies Partial<Record<keyof ClusterOptions, Capability>>

/** The capabilities that a scenario needs for its cluster, its faults, its load and its code. */
export function needsOf(
  scenario: Pick<Scenario, 'cluster' | 'fault' | 'load' | 'needs' | 'applications'>,
): readonly Capability[] {
  const { cluster = {}, fault = [], load, needs = [], applications } = scenario
  const ofCluster = Object.entries(OF_OPTION).flatMap(([option, capability]) =>
    cluster[option as keyof typeof OF_OPTION] ? capability : [],
  )
  const ofFaults = [fault].flat().flatMap(({ kind }) => kind.needs ?? [])
  const ofClients = [load && 'load', applications && 'applications'] as const
  return [
    ...new Set([...ofCluster, ...ofFaults, ...needs, ...ofClients.flatMap((each) => each ?? [])]),
  ]
}

/**
 * What a target lacks for a scenario, such as `shaping (network links that can be slowed down)`.
 * `undefined`: it can run there.
 * @param runbook its procedures replace the built-in ones, and are checked when they are read
 */
export function missingOn(
  target: Target,
  scenario: Scenario,
  runbook?: UserRunbook,
): string | undefined {
  const capability = needsOf(scenario).find((each) => !target.offers.includes(each))
  if (capability !== undefined) return `${capability} (${REQUIREMENTS[capability]})`
  const builtIn = Object.keys(proceduresOf(scenario)).filter(
    (name) => !Object.hasOwn(runbook?.procedures ?? {}, name),
  )
  return (
    target.lacks(scenario.cluster ?? {}) ??
    builtIn.map((name) => whyBuiltInCannotRun(name, target.operator)).find(Boolean)
  )
}

/** Where scenarios run without `--on`. */
export const [DEFAULT_TARGET] = TARGETS

/** The first target that can run a scenario. If none can, the default one. */
export const firstTargetOf = (scenario: Scenario, runbook?: UserRunbook): Target =>
  TARGETS.find((target) => !missingOn(target, scenario, runbook)) ?? DEFAULT_TARGET

/** @throws {WrongInput} for an undeclared need: `list` and `--dry-run` would be untrue for another target */
export function checkDeclared(faults: readonly Fault[], declared: readonly Capability[]): void {
  for (const { kind } of faults) {
    const missing = kind.needs?.find((each) => !declared.includes(each))
    if (missing === undefined) continue
    throw new WrongInput(
      `"${kind.name}" needs the capability "${missing}". Add it to the scenario: needs: ['${missing}']`,
    )
  }
}
