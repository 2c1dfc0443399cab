import { formatBandwidth, formatBytes } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import { describeAmounts, formatAmounts } from '../../verdict/record/amounts.ts'
import type { ClusterOptions } from '../../verdict/record/plan.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'

/** With how much data the times of a run were measured. `snapshot rpo` measures no recovery time. */
export function dataOf({ plan, events }: Facts): Pick<Verdict, 'data'> {
  if (plan.location !== undefined) return {}
  const { backup, watch, cluster = {} } = plan
  if (watch !== undefined || cluster.guest !== undefined) return { data: { text: UNKNOWN } }
  if (backup !== undefined) {
    const { bytes } = backup
    return { data: { text: bytes === undefined ? UNKNOWN : `a snapshot of ${formatBytes(bytes)}` } }
  }
  const { synthetic, bandwidth } = cluster
  const entries = ofType(events, 'copies').at(-1)?.entries
  const own = entries === undefined ? 'few entries' : count(entries, 'entry', 'entries')
  const texts = [...(synthetic ? [] : [`only the drill's own ${own}`]), ...describeSize(cluster)]
  const settings = [synthetic && formatAmounts(synthetic), bandwidth && `bandwidth=${bandwidth}`]
  return { data: { text: texts.join('; '), setting: settings.filter(Boolean).join() || undefined } }
}

/** The synthetic data and the bandwidth of a cluster, where it has them. */
export const describeSize = ({ synthetic, bandwidth }: ClusterOptions): readonly string[] => [
  ...(synthetic ? [`${describeAmounts(synthetic)} (synthetic)`] : []),
  ...(bandwidth ? [`backups at ${formatBandwidth(bandwidth / 8, 1000)}`] : []),
]

const UNKNOWN = 'an unknown amount'
