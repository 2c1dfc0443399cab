import { formatBandwidth } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { findChecks, ofType } from '../../verdict/judge/timeline.ts'
import { describeAmounts, formatAmounts } from '../../verdict/record/amounts.ts'
import type { ClusterOptions } from '../../verdict/record/plan.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { DrillRecord, Plan } from '../record/plan.ts'

/** Lists the parts of the user's files that a run does not test. */
export function listInputCaveats(plan: Pick<Plan, 'cluster' | 'runbook'>): Caveat[] {
  const { cluster, runbook } = plan
  const { config, live, bandwidth, raftMultiplier: multiplier, autopilotMs } = cluster
  const names = Object.keys(cluster.policies ?? {})
  const caveats: Caveat[] = []
  for (const name of runbook?.builtIn ?? []) {
    caveats.push({ code: 'built-in-procedure', name, project: runbook?.project })
  }
  for (const text of cluster.caveats ?? []) caveats.push({ code: 'target', text })
  if (bandwidth !== undefined && runbook) caveats.push({ code: 'ssh-not-throttled' })
  if (names.length > 0) caveats.push({ code: 'policies-unused', names })
  if (multiplier && !config && !live)
    caveats.push({ code: 'built-in-config', multiplier, autopilotMs })
  return caveats
}

/** Lists the settings of the built-in configuration that are no defaults, if a run relied on them. */
export function listAssumedSettings({
  plan,
  events,
}: Pick<DrillRecord, 'plan' | 'events'>): Caveat[] {
  const { config, live, settings, monitoring } = plan.cluster
  if (config || live || settings) return []
  const steps = ofType(events, 'step').flatMap(({ procedure, executed }) => [procedure, executed])
  return [
    steps.join().includes('generate-root') && 'generate-root without a token',
    monitoring && 'telemetry without a token or host names',
  ].flatMap((setting) => (setting ? { code: 'setting-assumed', setting } : []))
}

/** Describes how much data the sandbox held when the times were measured. */
export function describeData({ plan: { cluster }, events }: DrillRecord): Verdict['data'] {
  const { synthetic, bandwidth } = cluster
  const entries = findChecks(events, 'replicas').at(-1)?.entries
  const own = entries === undefined ? 'few entries' : count(entries, 'entry', 'entries')
  const texts = [...(synthetic ? [] : [`only the drill's own ${own}`]), ...describeSize(cluster)]
  const settings = [synthetic && formatAmounts(synthetic), bandwidth && `bandwidth=${bandwidth}`]
  return { text: texts.join('; '), setting: settings.filter(Boolean).join() || undefined }
}

/** Describes a cluster's synthetic data and bandwidth limit, if it has any. */
export const describeSize = ({ synthetic, bandwidth }: ClusterOptions): readonly string[] => [
  ...(synthetic ? [`${describeAmounts(synthetic)} (synthetic)`] : []),
  ...(bandwidth ? [`backups at ${formatBandwidth(bandwidth / 8, 1000)}`] : []),
]
