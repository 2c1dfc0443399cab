import { basename, dirname, extname, relative } from 'node:path'
import { count } from '../../lib/count.ts'
import { NO_LINE } from '../../lib/step-title.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import type { UserProcedure } from '../../verdict/record/plan.ts'
import { listProcedureNames } from '../built-in.ts'
import type { ProcedureStep } from '../procedure.ts'
import { findNameOfPage, SNAPSHOT_CHECKS, splitHeading, type UserRunbook } from '../user-runbook.ts'
import { buildProcedureKeys, type ImportContext, type ImportFinding } from './findings.ts'
import { proposeCommand } from './program.ts'

/** Asks for `manual-time` if a step has no duration, and refuses a total below the stated times. */
export function checkManualTime(
  steps: readonly ProcedureStep[],
  context: ImportContext,
): readonly ImportFinding[] {
  const { manualMs = Number.POSITIVE_INFINITY } = context.source
  const keys = buildProcedureKeys(context, 'manual-time')
  const timed = listCounted(steps).filter((step) => step.minutes)
  const stated = `the steps state ${formatMs(sumMs(steps))} (lines ${timed.map(({ line }) => line).join(', ')})`
  if (manualMs < sumMs(steps)) {
    const says = `${context.runbook.citeKey(keys)} is ${formatMs(manualMs)}, but ${stated}; raise the total, or declare each line whose time is not work as "manual"`
    return [{ line: timed[0]?.line ?? 1, says, stops: true }]
  }
  const untimed = listUntimedSteps(steps)
  // These jobs run on a healthy cluster, so no recovery waits for them.
  if (untimed[0] === undefined || /backup$/.test(context.name ?? '')) return []
  const says = `the RTO is inconclusive, because ${count(untimed.length, 'manual step')} without a clear duration would count, such as "${untimed[0].title}". How long does all manual work before the recovery take${timed.length > 0 ? `, where ${stated}` : ''}?`
  return [{ line: untimed[0].line, says, entry: { keys, value: 'DURATION', isOpen: true } }]
}

/** Lists the manual steps that precede the recovery, and that have no clear duration. */
export const listUntimedSteps = (steps: readonly ProcedureStep[]): readonly ProcedureStep[] =>
  listCounted(steps).filter((step) => step.minutes === undefined)

/**
 * Says how to give a procedure its `manual-time`. Only a procedure with a name can have one.
 * @param reference the name of the procedure, or its path from the working directory
 */
export function adviseManualTime(reference: string, runbook: UserRunbook): string {
  const name = Object.hasOwn(runbook.procedures, reference)
    ? reference
    : findNameOfPage(reference, runbook)
  const total = 'State the total time of its manual work'
  if (name === undefined) {
    const [free, source] = proposeEntry(reference, runbook)
    return `${total}: add "${free}: { ${source}, manual-time: DURATION }" to runbook.procedures in the project file, and write runbook('${free}') in the scenario`
  }
  const byName = name === reference ? '' : `, and write runbook('${name}') in the scenario`
  return runbook.procedures[name]?.manualMs === undefined
    ? `${total}: add "manual-time: DURATION" to runbook.procedures.${name} in the project file${byName}`
    : `To use the manual-time in the project file, write runbook('${name}') in the scenario`
}

/** Proposes an entry for a file without a name: a name that replaces no procedure, and its source. */
function proposeEntry(reference: string, runbook: UserRunbook): [name: string, source: string] {
  const { file, heading } = splitHeading(reference)
  const stem = basename(file, extname(file))
  const taken = [...listProcedureNames(), SNAPSHOT_CHECKS, ...Object.keys(runbook.procedures)]
  let name = stem.replaceAll(/^\W|[^\w-]/g, '_')
  while (taken.includes(name)) name = `own-${name}`
  const command = proposeCommand(file, relative(dirname(runbook.project), file))
  if (command) return [name, `run: '${command.replaceAll("'", "''")}'`]
  // The sections of a page are the steps of one procedure only if the page has its name.
  const section = heading ?? (name === stem ? [] : '*')
  const page = [relative(runbook.folder ?? dirname(runbook.project), file), section]
    .flat()
    .join('#')
  return [name, `file: '${page.replaceAll("'", "''")}'`]
}

/**
 * Adds the part of `manual-time` that no step states. Its place is unknown, so it comes last, where
 * it also counts for an outage that the procedure itself begins.
 */
export function addOtherManualWork(
  steps: readonly ProcedureStep[],
  { manualMs = 0 }: UserProcedure,
): readonly ProcedureStep[] {
  const restMs = manualMs - sumMs(steps)
  if (restMs <= 0) return steps
  const step = {
    number: steps.length + 1,
    title: 'Other manual work (manual-time)',
    line: NO_LINE,
  }
  return [...steps, { ...step, text: '', blocks: [], minutes: restMs / minutes(1) }]
}

const listCounted = (steps: readonly ProcedureStep[]): readonly ProcedureStep[] =>
  steps.filter(({ blocks, isAfterRecovery }) => blocks.length === 0 && !isAfterRecovery)

const sumMs = (steps: readonly ProcedureStep[]): number =>
  Math.round(listCounted(steps).reduce((sum, step) => sum + minutes(step.minutes ?? 0), 0))
