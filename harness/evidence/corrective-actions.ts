import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { joinReason } from '../lib/sentence.ts'
import { buildTrends, type PastResult, toPastResult } from '../report/history.ts'
import { isBuiltIn, listMissingScenarios, type Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { formatLimit } from '../verdict/judge/describe-objective.ts'
import { listEarlierIdentities } from '../verdict/record/migrate.ts'
import { isPass } from '../verdict/record/run-file.ts'
import { isDone, readDueDay } from './action-fields.ts'
import { type Entry, findEntry } from './entries.ts'
import { getPart } from './proofs.ts'
import { listMisses } from './revision.ts'

/** One row of the table in a review. */
export type CorrectiveAction = {
  readonly failure: string
  readonly action: string
  readonly owner: string
  /** A date, or `done`. */
  readonly due: string
  /** Identifies the failure, even if the row is reworded. Empty in a row that was added by hand. */
  readonly id: string
  /** The row of a stored review has a placeholder, or a due date that `sign` refuses. */
  readonly isUnclear?: true
}

/** A corrective action, and what became of it. */
export type Finding<Drill> = CorrectiveAction & {
  /** The run that found it first. */
  readonly drill: Drill
  /** Each run that has ended in this way. */
  failed: readonly ScenarioRun[]
  /** The runs of `failed`, or else `drill`. */
  drills: readonly Drill[]
  /** The entries of the project's file that explain some of `drills`. */
  entries: readonly Entry[]
  closedBy?: Drill
  /** What has closed it. An entry alone closes no failure. */
  closedWith?: 'pass' | 'review' | 'entry'
  /** Each failed test has passed since, but the failure is not explained. */
  hasPassed?: boolean
}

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

/** An `error` is a failure of vault-drill or of its host, and says nothing about the recovery. */
const listNotPassed = ({ scenarios }: Run) =>
  scenarios.filter(({ entry }) => !isPass(entry.result) && entry.result !== 'error')

function describeFailure(scenario: ScenarioRun): string {
  const { verdict } = scenario
  // For an objective without a limit, give the reason: "Data: 32 secrets" explains nothing.
  const missed = listMisses(verdict).map(
    ({ label, measured, target, because, explanation = [] }) =>
      target === undefined && because
        ? [because, ...explanation].join('; ')
        : `${label}: ${measured}${formatLimit(target)}`,
  )
  return `${verdict.name}: ${missed.join('; ') || joinReason(verdict)}`
}

const getFailureId = (scenario: ScenarioRun): string =>
  shortHash([identifyTest(scenario), listMisses(scenario.verdict).map(({ id }) => id)])

/** Lists the IDs that the version which made a run may have given its failures, each with today's ID. */
export const listEarlierIds = (run: Run): readonly (readonly [earlier: string, today: string])[] =>
  listNotPassed(run).flatMap((scenario) => {
    const { plan, verdict } = scenario
    const missed = verdict.recordedMisses ?? listMisses(verdict).map(({ id }) => id)
    const tests = [identifyTest(scenario), ...listEarlierIdentities(plan, verdict.cluster)]
    return tests.map((test) => [shortHash([test, missed]), getFailureId(scenario)] as const)
  })

/** Gives each row of a stored review today's ID of its failure. */
export const renewIds = (rows: readonly CorrectiveAction[], ids: ReadonlyMap<string, string>) =>
  rows.map((row) => ({ ...row, id: ids.get(row.id) ?? row.id }))

/** Returns an ID for a row of a review. */
export const shortHash = (value: unknown): string =>
  hash('sha256', JSON.stringify(value)).slice(0, 8)

/** The settings of a run that make it another test. Any other setting may be the correction. */
const OPTIONS = ['on', 'limit', 'data', 'bandwidth', 'upgradeTo', 'expects', 'period']

/** Returns what a pass must share with a failure: the scenario, its subject, and the options. */
function identifyTest(scenario: ScenarioRun) {
  const { name, product, run, setup = [] } = scenario.plan
  const options = OPTIONS.map((option) => run?.settings[option])
  const location = scenario.kind.describeSubject && getPart(setup, 'backup location')
  return [name, isBuiltIn(scenario), product, scenario.verdict.cluster, location, ...options]
}

/** Whether a pass has repeated a failed test. */
function isSameTest(passed: ScenarioRun, failed: ScenarioRun): boolean {
  // The options of a snapshot test decide what it checks, for example whether it has a token.
  const missed = 'backup' in failed.plan ? listMisses(failed.verdict) : []
  const met = passed.verdict.objectives.flatMap(({ id, result }) => (result === 'met' ? id : []))
  return (
    isDeepStrictEqual(identifyTest(passed), identifyTest(failed)) &&
    missed.every(({ id }) => met.includes(id))
  )
}

type SignedReview = {
  run: Run
  isSigned: boolean
  review: { actions: readonly CorrectiveAction[] }
}

/**
 * Lists all findings. A failure closes with an explanation and a later signed pass, or when a later
 * signed review states its action and marks it as `done`. An unsigned run only adds its failures.
 * @param drills the valid runs, from oldest to newest
 * @param entries each explains only the runs that it names
 */
export function listFindings<Drill extends SignedReview>(
  drills: readonly Drill[],
  entries: readonly Entry[] = [],
): readonly Finding<Drill>[] {
  const findings: Finding<Drill>[] = []
  const repeated = new Set<ScenarioRun>()
  const past: PastResult[] = []
  const ids = new Map<string, string>()
  for (const drill of drills) {
    const { run } = drill
    past.push(...listResults(run))
    followFlakiness(findings, past, drill)
    const counts = drill.isSigned && run.problems.length === 0
    for (const [earlier, today] of listEarlierIds(run)) ids.set(earlier, today)
    const rows = addFindings(findings, drill, renewIds(drill.review.actions, ids))
    if (counts) applyReview(rows, findings, drill)
    applyEntry(findEntry(entries, run.file.id), findings, drill)
    // A flaky or noisy pass does not show that a failure is gone.
    const passed = counts ? run.scenarios.filter(({ entry }) => entry.result === 'passed') : []
    for (const finding of findings.filter(({ closedBy, failed }) => !closedBy && failed[0])) {
      for (const old of finding.failed) {
        const isRepeated = passed.some((each) => isSameTest(each, old))
        if (isRepeated && !run.scenarios.includes(old)) repeated.add(old)
      }
      const hasPassed = finding.failed.every((old) => repeated.has(old))
      const isClosed = hasPassed && listUnexplained(finding).length === 0
      Object.assign(finding, isClosed ? { closedBy: drill, closedWith: 'pass' } : { hasPassed })
    }
  }
  return findings
}

/** Lists the failed runs of a finding that neither a signed review nor an entry explains. */
export function listUnexplained<Drill extends SignedReview>(finding: Finding<Drill>) {
  const { drills, failed, entries } = finding
  if (isReviewed(finding)) return []
  return drills.filter(
    ({ run }) =>
      failed.some((each) => isFailure(each) && run.scenarios.includes(each)) &&
      !findEntry(entries, run.file.id),
  )
}

/** Whether a finding has no due date because its row cannot be understood. */
export const isUnclearRow = ({ isUnclear, due }: CorrectiveAction): boolean =>
  isUnclear === true && readDueDay(due) === undefined

/** Gives the findings of a run its entry. A clear row that was added by hand belongs to its review alone. */
function applyEntry<Drill>(
  entry: Entry | undefined,
  findings: readonly Finding<Drill>[],
  drill: Drill,
): void {
  if (entry === undefined) return
  for (const finding of findings) {
    if (finding.id === '' && !isUnclearRow(finding)) continue
    if (finding.closedBy || !finding.drills.includes(drill)) continue
    finding.entries = [...new Set([...finding.entries, entry])]
    if (isDone(entry.due) && !finding.failed.some(isFailure))
      Object.assign(finding, { closedBy: drill, closedWith: 'entry' })
  }
}

/** A result that is only inconclusive needs no explanation. */
const isReviewed = ({ action, failed }: Finding<unknown>): boolean =>
  action !== '' || !failed.some(isFailure)

/** A row of a review, and the finding that it is about. */
type ReviewRow<Drill> = { readonly stated: CorrectiveAction; readonly finding: Finding<Drill> }

/** Adds the findings of a run that are new, and returns the finding of each row of its review. */
function addFindings<Drill extends SignedReview>(
  findings: Finding<Drill>[],
  drill: Drill,
  reviewed: readonly CorrectiveAction[],
): readonly ReviewRow<Drill>[] {
  const { run, isSigned } = drill
  const drafts = draftActions(run)
  return (isSigned ? reviewed : drafts).flatMap((stated) => {
    const key = stated.id || stated.failure
    const now = listNotPassed(run).filter((scenario) => getFailureId(scenario) === key)
    if (!isSigned && !now.some(isFailure)) return []
    const isOfRun = drafts.some(({ id }) => id === key)
    let finding = findings.findLast(({ id, failure }) => (id || failure) === key)
    if (
      finding === undefined ||
      (finding.closedBy && (isOfRun || finding.closedWith === 'review'))
    ) {
      finding = openFinding(stated, drill)
      findings.push(finding)
    }
    finding.failed = [...finding.failed, ...now]
    if (now.length > 0) finding.drills = [...new Set([...finding.drills, drill])]
    return { stated, finding }
  })
}

function openFinding<Drill>(
  { id, failure }: Pick<CorrectiveAction, 'id' | 'failure'>,
  drill: Drill,
): Finding<Drill> {
  const unexplained = { action: '', owner: '', due: '', entries: [] }
  return { id, failure, ...unexplained, drill, drills: [drill], failed: [] }
}

/** Applies a signed review. A new action also explains the earlier failures of its scenario. */
function applyReview<Drill extends SignedReview>(
  rows: readonly ReviewRow<Drill>[],
  findings: readonly Finding<Drill>[],
  drill: Drill,
): void {
  const ofRun = draftActions(drill.run).map(({ id }) => id)
  const apply = (finding: Finding<Drill>, stated: Partial<CorrectiveAction>) => {
    // A review that leaves a cell empty keeps what an earlier one has stated.
    Object.assign(finding, Object.fromEntries(Object.entries(stated).filter(([, text]) => text)))
    const closes = isDone(stated.due ?? '') && !ofRun.includes(finding.id) && isReviewed(finding)
    if (closes && !finding.closedBy)
      Object.assign(finding, { closedBy: drill, closedWith: 'review' })
  }
  // Each review repeats the open actions, and a repeated action explains nothing new.
  const fresh = rows.filter(
    ({ stated, finding }) => stated.action && stated.action !== finding.action,
  )
  for (const { stated, finding } of rows) apply(finding, stated)
  for (const { stated, finding } of fresh) {
    const name = finding.failed[0]?.plan.name
    const isEarlier = (each: Finding<Drill>) =>
      !each.closedBy && each.drill !== drill && each.failed[0]?.plan.name === name
    const { action, owner } = stated
    // The review of a failure cannot also state that the correction is done.
    const due = ofRun.includes(finding.id) ? '' : stated.due
    for (const each of findings.filter((each) => isEarlier(each) && !isReviewed(each)))
      apply(each, { action, owner, due })
  }
}

/** Returns what a finding says in one sentence. The report of its run has the rest. */
export function summarizeFinding({ failure, failed }: Finding<unknown>): string {
  const [first] = failed
  const isReworded = first === undefined || !failure.startsWith(`${first.verdict.name}: `)
  return isReworded ? failure : `${first.verdict.name}: ${first.verdict.because}`
}

export const isFailure = ({ entry }: ScenarioRun): boolean => entry.result === 'failed'

const listResults = ({ file, scenarios }: Run): readonly PastResult[] =>
  scenarios.map((each) => toPastResult(file.id, each.entry.name, each, each.plan.run?.settings))

/**
 * Opens a finding when a run makes a scenario often flaky, and closes it when that has ended.
 * @param past all results up to and including those of `drill`
 */
function followFlakiness<Drill extends SignedReview>(
  findings: Finding<Drill>[],
  past: readonly PastResult[],
  drill: Drill,
): void {
  for (const { scenario, product, results, oftenFlaky } of buildTrends(past)) {
    const { run, setting, misses, because = '' } = results.at(-1) as PastResult
    if (run !== drill.run.file.id) continue
    const id = shortHash(['flaky', scenario, product, setting])
    const open = findings.find((each) => each.id === id && !each.closedBy)
    if (open && !oftenFlaky) Object.assign(open, { closedBy: drill, closedWith: 'pass' })
    if (open || !oftenFlaky || !misses) continue
    const failure = `${scenario} was ${oftenFlaky}. ${because}`.trim()
    findings.push(openFinding({ id, failure }, drill))
  }
}
