/** Decides what the CI job runs besides the nightly suite, so that the audit report can be green. */

import type { Demand } from '../../evidence/demands.ts'
import { getSandbox, listApplicable } from '../../evidence/duties.ts'
import { prefer } from '../../lib/prefer.ts'

/** The scenarios that are added on one target. */
export type Additions = {
  readonly target: string
  readonly nightly: readonly string[]
  readonly weekly: readonly string[]
}

/**
 * Chooses a scenario for each demand that the suite does not prove. A weekly demand runs each night,
 * so that one inconclusive run leaves no week open. No job can prove a real cluster or backup.
 * @param suite the target of the nightly suite, and its scenarios there
 * @returns the suite's target first, and then each other target that has a scenario
 */
export function planAdditions(
  demands: readonly Pick<Demand, 'proofs' | 'every'>[],
  suite: { readonly target: string; readonly scenarios: readonly string[] },
): readonly [Additions, ...Additions[]] {
  const runs = demands.flatMap((demand) => {
    const drills = listApplicable(demand).flatMap((proof) => {
      const target = getSandbox(proof)
      return target === undefined ? [] : { name: proof.name, target }
    })
    const own = drills.filter(({ target }) => target === suite.target)
    if (own.some(({ name }) => suite.scenarios.includes(name))) return []
    const [run] = prefer(drills, (each) => own.includes(each))
    return run ? { ...run, isNightly: ['day', 'week'].includes(demand.every) } : []
  })
  const collect = (target: string): Additions => {
    const own = runs.filter((each) => each.target === target)
    const nightly = new Set(own.flatMap(({ name, isNightly }) => (isNightly ? name : [])))
    const weekly = new Set(own.map(({ name }) => name)).difference(nightly)
    return { target, nightly: [...nightly], weekly: [...weekly] }
  }
  const others = new Set(runs.flatMap(({ target }) => (target === suite.target ? [] : target)))
  return [collect(suite.target), ...[...others].map(collect)]
}
