import type { Plan } from '../record/plan.ts'

/** A sentence for each file that a user brought to a run, and for each part that was not tested. */
export function describeUserInputs({
  cluster,
  runbook,
}: Pick<Plan, 'cluster' | 'runbook'>): readonly string[] {
  const { config, alerts, kubernetes } = cluster
  const policies = Object.keys(cluster.policies ?? {})
  return [
    ...(runbook?.builtIn ?? []).map(
      (name) =>
        `your runbook has no procedure for ${name}, so the built-in one runs. To test yours, add "${name}: FILE.md" to runbook.procedures in ${runbook?.project}`,
    ),
    kubernetes !== undefined &&
      kubernetes.chart === undefined &&
      'the chart is a small one of vault-drill; for the official one, set targets.kubernetes.chart',
    kubernetes !== undefined &&
      config === undefined &&
      'a new leader takes about 3 s here. With the usual performance_multiplier of 5, it takes 13 s; to test yours, set targets.kubernetes.values',
    policies.length > 0 &&
      `your policies: the servers accept ${policies.join(', ')}, but no client of the drill uses them`,
    alerts !== undefined &&
      config === undefined &&
      'your alerts: the servers have the telemetry of the drill; for yours, set server.config',
  ].filter((sentence) => typeof sentence === 'string')
}
