/** The order of a serial run, and which of its clusters can be started ahead. */

import { hasFeature } from '../../cluster/vault/products.ts'
import { hasRole } from '../../runbook/procedure-table.ts'
import { getTarget, isReplaceable } from '../../sandbox/targets.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { hasProbe } from '../scenario/steps.ts'
import { buildPoolKey, measuresFailover } from './clusters.ts'

type Planned = { readonly plan: Plan; readonly scenario: Pick<Scenario, 'steps'> }

/**
 * Orders jobs so that they need few clusters. A failover needs a new cluster, so it comes first on
 * one, and a job that spoils its cluster comes last. The jobs of one cluster keep their order when
 * they are ordered again, so a command line can reproduce that cluster's history.
 */
export function orderForSharing<Job extends Planned>(jobs: readonly Job[]): readonly Job[] {
  return [...Map.groupBy(jobs, ({ plan }) => buildPoolKey(plan)).values()].flatMap((group) => {
    const {
      alone = [],
      first = [],
      middle = [],
      last = [],
    } = Object.groupBy(group, (job) => {
      if (measuresFailover(job.plan)) return spoilsCluster(job) ? 'alone' : 'first'
      return spoilsCluster(job) ? 'last' : 'middle'
    })
    const pairs = first.slice(0, -1).flatMap((job) => [job, ...last.splice(0, 1)])
    return [...alone, ...pairs, ...first.slice(-1), ...middle, ...last]
  })
}

/** Foresees `Cluster.isReusable`. A wrong answer only costs time, because the pool asks the cluster. */
const spoilsCluster = ({ plan, scenario }: Planned): boolean =>
  [plan.load, plan.applications, plan.deletedFolders].some((each) => each !== undefined) ||
  scenario.steps.some(hasProbe) ||
  leavesBackupJob(plan)

/** On a target that installs Vault as a release, the backup job is a further object that stays. */
const leavesBackupJob = ({ cluster, steps }: Plan): boolean =>
  isReplaceable({ target: getTarget(cluster.target) }) &&
  steps.some(({ procedures }) => procedures.some((name) => hasRole(name, 'backup')))

/**
 * Whether a job's cluster should start before the previous job, and age while that one runs. New
 * servers have tripled Raft timeouts for half a minute, unless they can reload their timing.
 */
export function shouldAgeDuring(previous: Planned, { plan }: Planned): boolean {
  const { raftMultiplier = 1, monitoring, synthetic, secondRegion } = plan.cluster
  if (raftMultiplier === 1 || hasFeature(plan, 'raftReload')) return false
  // An idle cluster must not change its own alerts, or take the CPU time that a measurement needs.
  if (monitoring || synthetic || secondRegion || previous.plan.load) return false
  return (
    measuresFailover(plan) ||
    spoilsCluster(previous) ||
    buildPoolKey(plan) !== buildPoolKey(previous.plan)
  )
}
