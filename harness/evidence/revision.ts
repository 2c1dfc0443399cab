/** What happens when this version judges a stored run otherwise than the version that made it. */

import { formatMs } from '../lib/time.ts'
import { formatShare } from '../verdict/judge/judgement.ts'
import { isOfEveryRun } from '../verdict/judge/measure.ts'
import type {
  Disaster,
  Measurement,
  ObjectiveResult,
  StoredVerdict,
  Verdict,
} from '../verdict/record/verdict.ts'

/** A result or a number, as it is stored and as this version derives it. */
export type Revision = {
  /** The folder of the scenario, and the label of the objective if there is one. */
  readonly subject: string
  readonly stored: string
  readonly derived: string
  readonly isOtherResult: boolean
  /** The stored failure counts, and not what this version derives. */
  readonly isFailureKept?: boolean
}

type StoredObjective = StoredVerdict['objectives'][number]
type Kind = StoredObjective['kind']

export const describeRevision = ({ subject, stored, derived, isFailureKept }: Revision): string =>
  `${subject} was recorded as ${stored}, and this version derives ${derived}${isFailureKept ? '; the recorded failure still counts' : ''}`

/**
 * Compares the verdict of another version with the derived one, and returns the verdict that counts.
 * That is the derived one, except that no failure is withdrawn: this version may lack a check that
 * the other one had, and an upgrade must not close a finding.
 */
export function revise(folder: string, stored: StoredVerdict, derived: Verdict) {
  const hasFailed = stored.result === 'failed'
  const misses = hasFailed ? listMisses(stored) : []
  const revisions = listRevisions(folder, stored, derived, misses)
  const verdict = hasFailed ? keepFailure(stored, derived, misses) : derived
  return {
    outcome: { ...verdict, recordedMisses: listMisses(stored).map(({ id }) => id) },
    revisions,
  }
}

/** Lists the enforced objectives that a verdict has missed. */
export const listMisses = <Each extends StoredObjective>(verdict: {
  readonly objectives: readonly Each[]
}): readonly Each[] =>
  verdict.objectives.filter(
    ({ isInformational, result }) => !isInformational && result === 'missed',
  )

function listRevisions(
  folder: string,
  stored: StoredVerdict,
  derived: Verdict,
  misses: readonly StoredObjective[],
): readonly Revision[] {
  const ids = new Set([...stored.objectives, ...derived.objectives].map(({ id }) => id))
  const ofObjectives = [...ids].flatMap((id) => {
    const was = stored.objectives.findLast((each) => each.id === id)
    const is = derived.objectives.findLast((each) => each.id === id)
    // A check that only one version has matters only if it is not met.
    const isOtherResult = (was?.result ?? 'met') !== (is?.result ?? 'met')
    if (!isOtherResult && (!was || !is || was.value === is.value)) return []
    const isExact = describeResult(was, false) === describeResult(is, false)
    return {
      subject: `${folder}: ${is?.label ?? id}`,
      stored: describeResult(was, isExact),
      derived: describeResult(is, isExact),
      isOtherResult: isOtherResult && !(is ?? was)?.isInformational,
      isFailureKept: isOtherResult && was !== undefined && misses.includes(was),
    }
  })
  const [was, is] = [stored, derived].map(({ result, runAgainAlone }) =>
    runAgainAlone ? `${result}, to be run again` : result,
  ) as [string, string]
  const isFailureKept = stored.result === 'failed' && derived.result !== 'failed'
  const result = { subject: folder, stored: was, derived: is, isOtherResult: true, isFailureKept }
  return was === is ? ofObjectives : [result, ...ofObjectives]
}

function describeResult(objective: StoredObjective | undefined, isExact: boolean): string {
  if (objective?.value === undefined) return objective?.result ?? 'no result'
  const exact = `${objective.value}${objective.unit === 'ms' ? ' ms' : ''}`
  return `${isExact ? exact : formatValue(objective.value, objective)} (${objective.result})`
}

const formatValue = (value: number, { unit = 'count' }: StoredObjective): string =>
  ({ ms: formatMs, share: formatShare, count: String })[unit](value)

const MISSED_EARLIER = 'the version of vault-drill that made the run found this objective missed'

function keepFailure(
  stored: StoredVerdict,
  derived: Verdict,
  misses: readonly StoredObjective[],
): Verdict {
  const objectives = derived.objectives.map((now): ObjectiveResult => {
    const was = misses.find(({ id }) => id === now.id)
    if (was === undefined || now.result === 'missed') return now
    const { label, target, source } = now
    const measured = was.value === undefined ? 'missed' : formatValue(was.value, was)
    return { ...was, label, target, source, measured, because: MISSED_EARLIER }
  })
  const withdrawn = misses.filter(
    (was) => !derived.objectives.some(({ id, result }) => id === was.id && result === 'missed'),
  )
  // A failed step or check, or lost data, misses every limit.
  const isFlawed = withdrawn.some(isOfEveryRun) || (!misses[0] && derived.result !== 'failed')
  const isMissed = (kind: Kind) => isFlawed || withdrawn.some((each) => each.kind === kind)
  const disasters = derived.disasters?.map((each) => keepMisses(each, isMissed))
  if (derived.result === 'failed') return { ...derived, objectives, disasters }
  const { result, reasons, runAgainAlone, wasInterrupted } = stored
  return {
    ...derived,
    ...{ result, reasons, runAgainAlone, wasInterrupted, objectives, disasters },
    because: `The version of vault-drill that made the run recorded it as failed (${reasons.join(', ')}).`,
    explanation: [`this version derives ${derived.result}, but only a new run corrects a failure`],
  }
}

/** The audit report judges the times of a disaster again, so they must show a kept miss too. */
function keepMisses(disaster: Disaster, isMissed: (kind: Kind) => boolean): Disaster {
  const because = 'the version of vault-drill that made the run recorded it as failed'
  const keep = (time: Measurement, kind: Kind): Measurement =>
    isMissed(kind) ? { ...time, result: 'missed', because, explanation: [] } : time
  return disaster.kind === 'leader-loss'
    ? { ...disaster, failover: keep(disaster.failover, 'recovery') }
    : { ...disaster, rto: keep(disaster.rto, 'recovery'), rpo: keep(disaster.rpo, 'rpo') }
}
