import { formatBandwidth } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import { findChecks } from '../../verdict/judge/timeline.ts'
import { describeAmounts, formatAmounts } from '../../verdict/record/amounts.ts'
import type { ClusterOptions } from '../../verdict/record/plan.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'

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
