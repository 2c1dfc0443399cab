import type { Plan } from '../../verdict/record/plan.ts'

/** A sentence for each file that a user brought to a run, and for each part that was not tested. */
export function describeUserInputs({
  cluster,
  runbook,
}: Pick<Plan, 'cluster' | 'runbook'>): readonly string[] {
  const { config, alerts, caveats = [] } = cluster
  const policies = Object.keys(cluster.policies ?? {})
  return [
    ...(runbook?.builtIn ?? []).map(
      (name) =>
        `your runbook has no procedure for ${name}, so the built-in one runs. To test yours, add "${name}: FILE.md" to runbook.procedures in ${runbook?.project}`,
    ),
    ...caveats,
    cluster.bandwidth !== undefined &&
      runbook !== undefined &&
      'the bandwidth limits aws, vault, curl and kubectl; files that ssh or scp carry in the sandbox are not limited',
    policies.length > 0 &&
      `your policies: the servers accept ${policies.join(', ')}, but no client of the drill uses them`,
    alerts !== undefined &&
      config === undefined &&
      'your alerts: the servers have the telemetry of the drill; for yours, set server.config',
  ].filter((sentence) => typeof sentence === 'string')
}
