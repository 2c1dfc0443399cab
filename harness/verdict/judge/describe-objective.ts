import { formatMs } from '../../lib/time.ts'
import type { Objective, ObjectiveOf } from '../record/objectives.ts'
import type { ObjectiveResult } from '../record/verdict.ts'

type Description = Pick<ObjectiveResult, 'label' | 'target' | 'limit'>

/** Returns an objective's label and target for the table of results, such as `RTO` and `30 min`. */
export function describeObjective(objective: Objective): Description {
  const label = getObjectiveLabel(objective)
  if (objective.kind === 'errors') {
    const limit = objective.atMost
    return { label, target: `${Number((100 * limit).toPrecision(6))} %`, limit }
  }
  if (objective.kind === 'location' && objective.measure !== 'files') {
    return { label, target: formatMs(objective.limitMs), limit: objective.limitMs }
  }
  if (objective.kind === 'no-outage' && objective.ignoreBelowMs > 0) {
    return { label, target: formatMs(objective.ignoreBelowMs) }
  }
  if (objective.kind === 'snapshot-age' && objective.maxAgeMs !== undefined) {
    return { label, target: formatMs(objective.maxAgeMs), limit: objective.maxAgeMs }
  }
  if (!('withinMs' in objective) || !Number.isFinite(objective.withinMs)) return { label }
  return { label, target: formatMs(objective.withinMs), limit: objective.withinMs }
}

/** Returns a text such as `RTO (target 30 min)`. */
export const formatObjectiveName = ({ label, target }: Description): string =>
  target === undefined ? label : `${label} (target ${target})`

const MEASURES = {
  files: 'Backup files',
  age: 'Newest snapshot',
  gap: 'Longest gap',
  'copy-lag': 'Copy lag',
  retention: 'Retention',
}

function getObjectiveLabel(objective: Objective): string {
  switch (objective.kind) {
    case 'recovery':
      return getRecoveryLabel(objective)
    case 'repair':
      return 'Repair time'
    case 'application':
      return 'Applications after Vault'
    case 'rpo':
      return Number.isFinite(objective.withinMs) ? 'RPO' : 'Data loss'
    case 'no-lost-writes':
      return 'Lost writes'
    case 'consistency':
      return 'Consistency'
    case 'shared-writes':
      return 'Lost updates'
    case 'same-data':
      return 'Replicas'
    case 'no-outage':
      return objective.ignoreBelowMs === 0 ? 'Availability' : 'Longest outage'
    case 'no-empty-vault':
      return 'Answers of an empty Vault'
    case 'dns':
      return 'DNS failover'
    case 'latency':
      return `p${objective.percentile} ${objective.operation ? `${objective.operation} ` : ''}latency`
    case 'errors':
      return 'Error rate'
    case 'alert':
      return `Alert ${objective.alert}`
    case 'no-alert':
      return 'False alerts'
    case 'restore':
      return 'Restore'
    case 'snapshot-age':
      return 'Snapshot age'
    case 'expected-data':
      return 'Data'
    case 'location':
      return MEASURES[objective.measure]
  }
}

function getRecoveryLabel({ from, includesManualSteps, isFailover }: ObjectiveOf<'recovery'>) {
  if (isFailover) return 'Failover'
  if (from === 'alert') return 'RTO after the alert'
  return includesManualSteps ? 'RTO' : 'Automated RTO'
}
