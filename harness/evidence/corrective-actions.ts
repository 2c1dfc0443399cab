import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { compareVersions } from '../cluster/vault/products.ts'
import { isBuiltIn, listMissingScenarios, type Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { formatObjectiveName } from '../verdict/judge/describe-objective.ts'

/** One row of the table in a review. */
export type CorrectiveAction = {
  readonly failure: string
  readonly action: string
  readonly owner: string
  /** A date, or `done`. */
  readonly due: string
  /** Identifies the failure, even if the row is reworded. Empty in a row that was added by hand. */
  readonly id: string
}

/** An open corrective action, with the failures that no later drill has corrected. */
export type OpenAction = CorrectiveAction & { readonly failed: readonly ScenarioRun[] }

/** Drafts a corrective action for each scenario that did not pass, or has no result. */
export function draftActions(run: Run): readonly CorrectiveAction[] {
  const byId = Map.groupBy(listNotPassed(run), getFailureId)
  const failures = [
    ...[...byId].map(([id, same]) => ({ id, failure: same.map(describeFailure).join('; ') })),
    ...[...new Set(listMissingScenarios(run))].map((name) => ({
      id: shortHash(name),
      failure: `${name} was not run`,
    })),
  ]
  return failures.map(({ id, failure }) => {
    return { failure: failure.replaceAll(/\s+/g, ' ').trim(), action: '', owner: '', due: '', id }
  })
}

const listNotPassed = ({ scenarios }: Run) =>
  scenarios.filter(({ entry }) => entry.result !== 'passed')

const listMissedObjectives = ({ verdict }: ScenarioRun) =>
  verdict.objectives.filter(
    ({ isInformational, result }) => !isInformational && result === 'missed',
  )

function describeFailure(scenario: ScenarioRun): string {
  const { name, because } = scenario.verdict
  // For an objective without a target, give the reason: "Data: 32 secrets" explains nothing.
  const missed = listMissedObjectives(scenario).map(
    (each) =>
      (each.target === undefined && each.because) ||
      `${formatObjectiveName(each)}: ${each.measured}`,
  )
  return `${name}: ${missed.join('; ') || because}`
}

const getFailureId = (scenario: ScenarioRun): string =>
  shortHash([getRequiredSetup(scenario), listMissedObjectives(scenario).map(({ id }) => id)])

const shortHash = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 8)

/** Settings that need not be equal in a failed drill and the later drill that corrects it. */
const MAY_DIFFER = ['limit', 'version', 'repeat', 'attended', 'data', 'bandwidth']

/**
 * Returns the setup that a later drill must share with a failed one to correct it. The contents of
 * the user's files are not part of it, because editing them may be the fix.
 */
function getRequiredSetup(scenario: ScenarioRun) {
  const { name, product, run } = scenario.plan
  const settings = Object.fromEntries(
    Object.entries(run?.settings ?? {}).filter(([setting]) => !MAY_DIFFER.includes(setting)),
  )
  return { name, product, isBuiltIn: isBuiltIn(scenario), settings }
}

/**
 * Returns whether a pass corrects an earlier failure. It needs the same setup, no older release, no
 * less data and no looser limit, and must meet all objectives of the failed run.
 */
function corrects(passed: ScenarioRun, failed: ScenarioRun): boolean {
  const met = passed.verdict.objectives.filter(
    ({ isInformational, result }) => !isInformational && result === 'met',
  )
  const isMet = ({ id, limit = Infinity }: (typeof met)[number]) =>
    met.some((each) => each.id === id && (each.limit ?? Infinity) <= limit)
  return (
    isDeepStrictEqual(getRequiredSetup(passed), getRequiredSetup(failed)) &&
    passed.kind === failed.kind &&
    (failed.kind.coversData?.(passed.plan, failed.plan) ?? true) &&
    compareVersions(passed.plan.version, failed.plan.version) >= 0 &&
    failed.verdict.objectives.every((each) => each.isInformational || isMet(each)) &&
    getDelayLimit(passed) <= getDelayLimit(failed)
  )
}

/** Returns the time that applications may take to recover after Vault has recovered. */
const getDelayLimit = ({ plan }: ScenarioRun): number =>
  plan.objectives.find((each) => each.kind === 'application')?.withinMs ?? Infinity

/**
 * Lists the open corrective actions. An action closes only when a later drill corrects its failure,
 * or a later review marks it as `done`.
 * @param drills the drills that count, from oldest to newest
 */
export function listOpenActions(
  drills: readonly {
    readonly run: Run
    readonly review: { readonly actions: readonly CorrectiveAction[] }
  }[],
): readonly OpenAction[] {
  const open = new Map<string, OpenAction>()
  for (const { run, review } of drills) {
    const passed = run.scenarios.filter(({ entry }) => entry.result === 'passed')
    for (const [key, action] of open) {
      const failed = action.failed.filter((old) => !passed.some((each) => corrects(each, old)))
      if (failed.length === 0 && action.failed.length > 0) open.delete(key)
      else open.set(key, { ...action, failed })
    }
    const idsOfRun = draftActions(run).map(({ id }) => id)
    for (const action of review.actions) {
      const key = action.id || action.failure
      const now = listNotPassed(run).filter((scenario) => getFailureId(scenario) === key)
      if (/^done\.?$/i.test(action.due) && !idsOfRun.includes(key)) open.delete(key)
      else open.set(key, { ...action, failed: [...(open.get(key)?.failed ?? []), ...now] })
    }
  }
  return [...open.values()]
}
