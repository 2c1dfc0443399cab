import type { Judgement } from '../../verdict/judge/judgement.ts'
import { findChecks } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Facts } from './facts.ts'

/** Judges whether all replicas hold the same data. No doubt can excuse a difference. */
export function judgeReplicas(_: ObjectiveOf<'same-data'>, { events, plan }: Facts): Judgement {
  const { entries = 0, different: value, saw } = findChecks(events, 'replicas').at(-1) ?? {}
  if (entries === 0) {
    const because = 'what the nodes have on disk was not compared'
    return { result: 'inconclusive', reason: 'not-read-back', measured: 'not compared', because }
  }
  const measured =
    plan.cluster.nodes === 1
      ? `one replica with ${entries} entries`
      : `${value} of ${entries} entries differ`
  const about = { measured, unit: 'count', value } as const
  if (value === 0) return { result: 'met', ...about }
  const because = `the nodes have different data on disk: of ${entries} entries, ${saw}`
  return { result: 'missed', reason: 'different-replicas', ...about, because }
}
