/** Decides which runs share a command, and which may share the host. */

import { needsTwoCores } from '../../harness/drill/plan/needs.ts'
import { listObjectives, type Scenario } from '../../harness/drill/scenario/scenario.ts'
import { isNamed } from '../../harness/project/objectives.ts'
import type { Reason } from '../../harness/verdict/record/verdict.ts'
import { type CaseRun, splitCommand } from './cases.ts'

/** A busy host cannot cause these misses, so it never makes them inconclusive. */
const UNTIMED: readonly Reason[] = ['lost-write', 'old-loss', 'empty-vault', 'script-exception']

/** The project's limits for these are many minutes, which a second cluster cannot use up. */
const WIDE_OBJECTIVES = ['rto', 'rpo', 'no-lost-writes']

/** These depend on a time, although their objectives do not show it. `network` means each `network:…`. */
const TIMED_SCENARIOS = [
  // The project limits their automated RTO to seconds.
  'disk-full',
  'network',
  // Their faults or checks have a time of their own.
  'documents',
  'leader-hangs',
  'standby-reads',
  'unresponsive',
]

/**
 * Sorts runs by how they use the host.
 * @param scenarios all scenarios that the commands can name
 * @returns `batches`: each is one command, which schedules its scenarios itself. `alone`: one at a
 *   time. `paired`: two at a time.
 */
export function schedule(runs: readonly CaseRun[], scenarios: ReadonlyMap<string, Scenario>) {
  const place = (run: CaseRun) =>
    run.batch ? 'batched' : needsWholeHost(run, scenarios) ? 'alone' : 'paired'
  const { batched = [], alone = [], paired = [] } = Object.groupBy(runs, place)
  const batches = Map.groupBy(batched, (run) =>
    [run.folder, run.proxy, splitCommand(run).options].join(),
  )
  return { batches: [...batches.values()], alone, paired }
}

/** Returns the first run of a batch, with a command that names the scenarios of all its runs. */
export function joinBatch(batch: readonly CaseRun[]): CaseRun {
  const [first] = batch
  if (first === undefined) throw new RangeError('a batch needs a run')
  const names = new Set(batch.flatMap((run) => splitCommand(run).names))
  return { ...first, command: ['run', ...names, splitCommand(first).options].join(' ') }
}

/** Whether a scenario is light and asserts no close time, so that a batch may run two at a time. */
export function mayShareHost(name: string, scenario: Scenario): boolean {
  const { secondRegion, monitoring, database } = scenario.cluster ?? {}
  // The leases of a database expire while the scenario runs.
  if (scenario.load || needsTwoCores(scenario) || secondRegion || monitoring || database)
    return false
  if (TIMED_SCENARIOS.some((each) => isNamed(name, each))) return false
  return listObjectives(scenario).every((each) =>
    WIDE_OBJECTIVES.includes(each.kind === 'project' ? each.name : each.kind),
  )
}

/** Whether a run uses both cores, or expects a missed time, which a second cluster could explain. */
function needsWholeHost(run: CaseRun, scenarios: ReadonlyMap<string, Scenario>): boolean {
  const { names, options } = splitCommand(run)
  const isHeavy = names.some((name) => {
    const scenario = scenarios.get(name)
    return scenario !== undefined && (scenario.load !== undefined || needsTwoCores(scenario))
  })
  const missesTime = run['fails-with'].some(
    (failure) => 'reason' in failure && !UNTIMED.includes(failure.reason),
  )
  const isTimed = run.alone ?? missesTime
  return isTimed || names.length > 1 || options.includes('--on kubernetes') || isHeavy
}
