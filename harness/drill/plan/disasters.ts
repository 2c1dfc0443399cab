/** Finds the steps that prove the general objectives, in a scenario and in the record of its run. */

import type { Disaster, ScenarioRun } from '../../report/run-kind.ts'
import type { NetworkNames } from '../../verdict/record/plan.ts'
import type { FaultOnTimeline } from '../../verdict/record/verdict.ts'
import { selectHosts } from '../faults/fault.ts'
import { findPeriod } from '../judge/periods.ts'
import { findLeader } from '../judge/unseen.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'

type StepFacts = {
  readonly faults: readonly Pick<FaultOnTimeline, 'affects' | 'nodes' | 'exit'>[]
  readonly leader: string | undefined
  readonly nodeCount: number
  readonly hasProcedure: boolean
}

function classify({
  faults,
  leader,
  nodeCount,
  hasProcedure,
}: StepFacts): Disaster['kind'] | undefined {
  const wiped = new Set(
    faults.flatMap(({ affects, nodes }) => (affects.includes('disks') ? nodes : [])),
  )
  if (wiped.size >= nodeCount) return hasProcedure ? 'total-loss' : undefined
  const [only, ...others] = faults
  return only?.exit && only.nodes.join() === leader && others.length === 0
    ? 'leader-loss'
    : undefined
}

/** Lists the disasters that a scenario has, whichever node is the leader. */
export function listPlannedDisasters(
  { steps }: Scenario,
  names: NetworkNames,
): readonly Disaster[] {
  return steps.flatMap((step, i) => {
    const [kind, ...others] = names.hosts.map((leader) => {
      const roles = { leader, standbys: names.hosts.filter((node) => node !== leader) }
      const faults = step.faults.map(({ kind: { affects, exit }, selector }) => {
        return { affects, exit, nodes: selectHosts(selector, names, roles).flat() }
      })
      return classify({
        faults,
        leader,
        nodeCount: names.hosts.length,
        hasProcedure: step.procedures.length > 0,
      })
    })
    return kind && others.every((each) => each === kind) ? { kind, step: i + 1 } : []
  })
}

/** Lists the disasters of a run. Its scenario's file may have changed since, or its code may skip a fault. */
export function listRecordedDisasters({
  plan,
  verdict: { timeline },
}: ScenarioRun<Plan>): readonly Disaster[] {
  const stepOf = (at: number) => findPeriod(timeline, at)?.step ?? 0
  return [...Map.groupBy(timeline.faults, ({ issued }) => stepOf(issued))].flatMap(
    ([step, faults]) => {
      const issued = faults[0]?.issued ?? 0
      const hasProcedure = timeline.steps.some(({ from }) => from > issued && stepOf(from) === step)
      const kind = classify({
        faults,
        leader: findLeader(timeline, issued),
        nodeCount: plan.cluster.nodes ?? 3,
        hasProcedure,
      })
      return kind ? { kind, step } : []
    },
  )
}
