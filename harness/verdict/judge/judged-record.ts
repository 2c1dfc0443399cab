import type { AnyPlan, Plan } from '../record/plan.ts'
import { NO_CLIENTS } from '../record/rates.ts'
import type { RunRecord } from '../record/read-record.ts'

/** A record of any kind, in the one shape that all judges read. */
export type JudgedRecord = RunRecord<
  Omit<Plan, 'kind' | 'deadlineMs'> & Pick<AnyPlan, 'backup' | 'location' | 'watch'>
>

/** The other kinds of runs draw nothing at random, and have neither a scenario's clients nor its cluster. */
export function forJudging(record: RunRecord): JudgedRecord {
  const { plan } = record
  if (plan.kind === undefined) return { ...record, plan }
  const none = { seed: '', clients: NO_CLIENTS, steadyMs: 0, holdMs: 0, cluster: {} }
  return { ...record, plan: { ...plan, ...none } }
}
