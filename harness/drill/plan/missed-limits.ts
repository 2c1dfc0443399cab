/**
 * Warns of a limit that the stated times already exceed. That is a finding about the system, and no
 * mistake in the input. So the scenario runs, and the team gets a failed report to show.
 */

import { citeLines } from '../../lib/step-title.ts'
import { sum } from '../../lib/sum.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import { type Procedure, shortenPath } from '../../runbook/procedure.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import { getTarget } from '../../sandbox/targets.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import type { Incident } from '../scenario/steps.ts'
import { findRepairProcedures, needsRecovery } from './inconclusive.ts'

/** A time that is added to the measured RTO, and where it is stated. */
type AssumedTime = { readonly ms: number; readonly place: string }

/** Lists a warning for each enforced RTO or RPO that the assumed time alone exceeds. */
export function listMissedLimitWarnings(
  { steps }: Scenario,
  plan: Plan,
  runbook: UserRunbook,
): readonly string[] {
  const enforced = plan.objectives.filter(({ isInformational }) => !isInformational)
  const ofIncidents = steps.flatMap((step, i) => {
    if (step.type !== 'incident' || !needsRecovery(step, plan)) return []
    const own = enforced.filter((each) => (each.step ?? i + 1) === i + 1)
    return own.flatMap((each) => warnOfRto(each, step, plan, runbook))
  })
  return [...ofIncidents, ...enforced.flatMap((each) => warnOfRpo(each, plan))]
}

function warnOfRto(objective: Objective, incident: Incident, plan: Plan, runbook: UserRunbook) {
  if (objective.kind !== 'recovery' || !objective.includesManualSteps) return []
  // In an attended run, the time of manual steps is measured.
  const procedures = plan.attended ? [] : findRepairProcedures(incident, plan, runbook)
  const manual = listManualTimes(procedures)
  const assumed = [...manual, ...listProvisioningTimes(incident, plan)]
  const assumedMs = sum(assumed.map(({ ms }) => ms))
  if (assumedMs < objective.withinMs) return []
  const hint = procedures.some(({ isFreeForm }) => isFreeForm) ? FREE_FORM_HINT : BUILT_IN_HINT
  return [
    `${plan.name} will fail: an RTO of ${formatMs(objective.withinMs)} cannot be met, because the stated times alone take ${formatMs(assumedMs)}${citeLimit(objective)}`,
    ...assumed.map(({ ms, place }) => `${formatMs(ms)}: ${place}`),
    ...(manual.length > 0 ? [hint] : []),
  ].join('\n  ')
}

const FREE_FORM_HINT =
  'If clients do not wait for a step, add steps: { TITLE: { after-recovery: true } } to the procedure in the project file. If a time is not manual work, add lines: { TEXT: prose }.'
const BUILT_IN_HINT = 'If clients do not wait for a step, write "Manual step after the recovery".'

function listManualTimes(procedures: readonly Procedure[]): readonly AssumedTime[] {
  const stated = procedures.flatMap(({ steps, path }) => {
    const firstCommand = steps.findIndex(({ blocks }) => blocks.length > 0)
    return steps
      .filter(({ isAfterRecovery }, i) => !isAfterRecovery || i < firstCommand)
      .map((step) => ({ ...step, path }))
  })
  // A preparation, such as assembling the key holders, counts once for all procedures.
  const findPreparation = (title: string) =>
    stated.find((each) => each.number === 0 && each.title === title)
  return stated
    .filter((step) => step.number > 0 || step === findPreparation(step.title))
    .map(({ path, title, line, timeLines = [line], minutes: count = 0 }) => ({
      ms: minutes(count),
      place: `${citeLines(shortenPath(path), timeLines)} "${title}"`,
    }))
    .filter(({ ms }) => ms > 0)
}

/** Only the loss of all hosts counts, because other hosts may be replaced after the recovery. */
function listProvisioningTimes({ injects }: Incident, plan: Plan): readonly AssumedTime[] {
  const place = 'site.provisioning-time'
  const ms = plan.site?.provisioningMs
  const needsHosts = injects.some(
    ({ kind, selector }) =>
      (selector === 'all' && kind.destroysHosts) || kind.affects.includes('region'),
  )
  const isAdded = !getTarget(plan.cluster.target).unusedKeys.includes(place)
  return ms && needsHosts && isAdded ? [{ ms, place }] : []
}

/** The interval is added only after a restore. A repair from a surviving node may meet the RPO. */
function warnOfRpo(objective: Objective, { name }: Plan) {
  if (objective.kind !== 'rpo') return []
  const { withinMs, backupEveryMs = 0 } = objective
  if (backupEveryMs < withinMs) return []
  return `${name} will fail if it restores a backup: an RPO of ${formatMs(withinMs)} cannot be met with a backup every ${formatMs(backupEveryMs)}${citeLimit(objective)}. Shorten backups.every, or raise the RPO`
}

const citeLimit = ({ source }: Objective): string =>
  source === undefined ? '' : ` (limit from: ${source})`
