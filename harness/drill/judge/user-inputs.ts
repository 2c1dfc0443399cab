import { formatBandwidth } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import { describeAmounts, formatAmounts } from '../../spec/amounts.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { findChecks, ofType } from '../../verdict/record/find-events.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { DrillRecord, Plan } from '../record/plan.ts'

/** Lists the parts of the user's files that a run does not test, and what stands in for them. */
export function listInputCaveats(
  plan: Pick<Plan, 'cluster' | 'runbook' | 'quick'>,
  events: DrillRecord['events'] = [],
): Caveat[] {
  const { cluster, runbook } = plan
  const { config, bandwidth, raftMultiplier: multiplier, autopilotMs } = cluster
  const names = Object.keys(cluster.policies ?? {})
  const caveats: Caveat[] = plan.quick ? [{ code: 'quick' }] : []
  for (const name of runbook?.builtIn ?? []) {
    caveats.push({ code: 'built-in-procedure', name, project: runbook?.project })
  }
  for (const text of cluster.caveats ?? []) caveats.push({ code: 'target', text })
  if (bandwidth !== undefined && runbook) caveats.push({ code: 'ssh-not-throttled' })
  if (names.length > 0) caveats.push({ code: 'policies-unused', names })
  if (config) return caveats
  if (multiplier) caveats.push({ code: 'built-in-config', multiplier, autopilotMs })
  if (cluster.monitoring) caveats.push({ code: 'built-in-telemetry' })
  const commands = ofType(events, 'step').flatMap(({ procedure, executed }) => [
    procedure,
    executed,
  ])
  if (
    /generate-root(?! -recovery-token)/.test(commands.join()) &&
    !cluster.settings?.generateRootNeedsToken
  ) {
    caveats.push({ code: 'built-in-generate-root' })
  }
  return caveats
}

/** Describes how much data the sandbox held when the times were measured. */
export function describeData({ plan: { cluster }, events }: DrillRecord): Verdict['data'] {
  const { synthetic, bandwidth } = cluster
  const entries = findChecks(events, 'replicas').at(-1)?.entries
  const own = entries === undefined ? 'few entries' : count(entries, 'entry', 'entries')
  const texts = [
    ...(synthetic ? [] : [`a nearly empty Vault (${own} in storage)`]),
    ...describeSize(cluster),
  ]
  const settings = [synthetic && formatAmounts(synthetic), bandwidth && `bandwidth=${bandwidth}`]
  return { text: texts.join('; '), setting: settings.filter(Boolean).join() || undefined }
}

/** Describes a cluster's synthetic data and bandwidth limit, if it has any. */
export const describeSize = ({ synthetic, bandwidth }: ClusterOptions): readonly string[] => [
  ...(synthetic ? [`${describeAmounts(synthetic)} (synthetic)`] : []),
  ...(bandwidth ? [`backups at ${formatBandwidth(bandwidth / 8, 1000)}`] : []),
]
