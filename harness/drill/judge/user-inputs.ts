import type { Caveat } from '../../verdict/caveats.ts'
import type { Plan } from '../record/plan.ts'

/** Lists the parts of the user's files that a run does not test. */
export function listInputCaveats({
  cluster,
  runbook,
}: Pick<Plan, 'cluster' | 'runbook'>): Caveat[] {
  const { config, alerts, bandwidth } = cluster
  const names = Object.keys(cluster.policies ?? {})
  const caveats: Caveat[] = []
  for (const name of runbook?.builtIn ?? []) {
    caveats.push({ code: 'built-in-procedure', name, project: runbook?.project })
  }
  for (const text of cluster.caveats ?? []) caveats.push({ code: 'target', text })
  if (bandwidth !== undefined && runbook) caveats.push({ code: 'ssh-not-throttled' })
  if (names.length > 0) caveats.push({ code: 'policies-unused', names })
  if (alerts !== undefined && config === undefined) caveats.push({ code: 'built-in-telemetry' })
  return caveats
}
