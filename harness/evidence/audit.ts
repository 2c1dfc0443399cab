/** Decides the audit table. The page, the terminal and the exit code only display it. */

import { count } from '../lib/count.ts'
import { prefer } from '../lib/prefer.ts'
import { toSentence } from '../lib/sentence.ts'
import { ACTION_FILE } from '../project/file-names.ts'
import { isBuiltIn } from '../report/read-run.ts'
import { readDueDay } from './action-fields.ts'
import { findBackupGap, requireMeasuredGap } from './backup-gap.ts'
import { listClauses } from './clauses.ts'
import type { Collection } from './collection.ts'
import {
  type Finding,
  isFailure,
  listFindings,
  listUnexplained,
  summarizeFinding,
} from './corrective-actions.ts'
import { type Demand, GENERAL, type Policy } from './demands.ts'
import { judgeDisasterRows } from './disaster-rows.ts'
import { countsAsEvidence, type Unreadable } from './drills.ts'
import { addCommand } from './duties.ts'
import { describeIncomplete, type Entry, isComplete } from './entries.ts'
import { addLostAttempts, judgeGaps, listGaps, summarizeGaps } from './gaps.ts'
import { getDay, isRecent, type Period } from './period.ts'
import { isRunOf, listDisasters } from './proofs.ts'
import { judgeRealCluster } from './real-cluster.ts'
import { describeRevision } from './revision.ts'
import { buildRow, describeAttempts, type Row, type Sample } from './row.ts'
import { judgeScenarioRow } from './scenario-rows.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

/** The ID of a run that does not count, and its first problem. */
type RejectedRun = { readonly id: string; readonly why: string }

/** What an audit needs besides its runs, its policy and its period. */
export type Context = {
  readonly unreadable: readonly Unreadable[]
  /** The invalid runs that are not among the runs, because an archive leaves them out. */
  readonly invalid: readonly RejectedRun[]
  /** The corrective actions of the project's file. */
  readonly entries: readonly Entry[]
  readonly collections: readonly Collection[]
  /** Whether the runs were verified with a list of allowed signers. */
  readonly hasSigners: boolean
  /** Whether the last day of the period was over when the report was written. */
  readonly hasEnded: boolean
}

export type Audit = ReturnType<typeof buildAudit>

/**
 * Judges each demand of a policy as of the last day of the period.
 * @param all every run on disk, from oldest to newest
 */
export function buildAudit(
  all: readonly VerifiedRun[],
  policy: Policy,
  period: Period,
  given: Partial<Context> = {},
) {
  const none = { unreadable: [], invalid: [], entries: [], collections: [] }
  const context: Context = { ...none, hasSigners: true, hasEnded: false, ...given }
  const { entries, collections, hasSigners } = context
  // An invalid run is included whatever its date, because the date may be forged.
  // An earlier unsigned pass hides nothing, and a newer version may derive other numbers from it.
  const isStale = (drill: VerifiedRun) =>
    !drill.isSigned && drill.run.file.exitCode === 0 && getDay(drill) < period.since
  const drills = all
    .filter((each) =>
      isInvalid(each) ? !isStale(each) : getDay(each) <= period.until && !isPractice(each),
    )
    // Anyone can make a key.
    .map((drill) => (hasSigners ? drill : { ...drill, isSigned: false }))
  const valid = drills.filter((drill) => !isInvalid(drill))
  const findings = listFindings(valid, entries).filter(
    ({ closedBy }) => closedBy === undefined || getDay(closedBy) >= period.since,
  )
  const samples = valid
    .flatMap((drill) => drill.run.scenarios.map((scenario) => ({ drill, scenario })))
    .filter(({ scenario: { kind, plan } }) => !kind.isPractice?.(plan))
  const finished = samples.filter(({ scenario }) => scenario.entry.result !== 'error')
  const judge = (demand: Demand) => {
    const recent = samples.filter(({ drill }) => isRecent(drill, demand.every, period))
    const inputs = { samples, policy, period, gap: findBackupGap(recent, policy) }
    const rows = demand.general
      ? judgeDisasterRows(demand, demand.general, inputs)
      : [judgeScenarioRow(demand, inputs)]
    return rows.map(addCommand).map((row) => requireMeasuredGap(row, inputs.gap, policy))
  }
  const gaps = listGaps(collections, entries, valid, period)
  const ofDemands = policy.demands
    .flatMap(judge)
    .map((row) => addLostAttempts(row, collections, gaps, period))
  const rows = [
    ...ofDemands,
    ...judgeRealCluster(ofDemands, samples, policy, entries),
    judgeFindings(findings, entries, period),
    ...judgeGaps(collections, gaps, period, context.hasEnded),
    judgeRecords(drills, context, period),
  ]
  const clauses = listClauses(policy.standards, rows, policy.forStandards.flatMap(judge))
  const otherScenarios = listOtherScenarios(finished, policy, period)
  const named = new Set([
    ...[
      ...rows.flatMap(({ evidence }) => evidence),
      ...clauses.flatMap(({ evidence }) => evidence ?? []),
      ...otherScenarios,
    ].map(({ drill }) => drill),
    ...findings.flatMap((each) => [...each.drills, ...(each.closedBy ? [each.closedBy] : [])]),
    ...listRejected(drills),
    ...drills.filter(({ revisions }) => revisions.some((each) => each.isOtherResult)),
  ])
  const runs = drills.filter((drill) => getDay(drill) >= period.since || named.has(drill))
  return {
    policy,
    period,
    rows,
    clauses,
    otherScenarios,
    findings,
    gaps,
    /** The runs that a row, a clause or a finding names. */
    named,
    runs,
    drills,
    context,
    isMet: rows.every(({ status }) => status === 'met'),
  }
}

/** Builds the same audit from other runs. */
export const rebuildAudit = (
  { policy, period, context }: Audit,
  drills: readonly VerifiedRun[],
  change: Partial<Context> = {},
): Audit => buildAudit(drills, policy, period, { ...context, ...change })

export function hasSameTable(a: Audit, b: Audit): boolean {
  const summarize = ({ rows }: Audit) =>
    rows.map((row) => [row.status, row.sentences, describeAttempts(row)]).join()
  return summarize(a) === summarize(b)
}

const isPractice = ({ run: { scenarios } }: VerifiedRun): boolean =>
  scenarios.length > 0 && scenarios.every(({ kind, plan }) => kind.isPractice?.(plan))

/** Summarizes each scenario of the team that has run in the period, and that belongs to no row. */
function listOtherScenarios(samples: readonly Sample[], policy: Policy, { since }: Period) {
  const others = samples
    .filter(({ drill, scenario }) => getDay(drill) >= since && !isBuiltIn(scenario))
    .filter(({ drill, scenario }) => countsAsEvidence(drill) || isFailure(scenario))
    .filter(({ scenario }) => !policy.demands.some((demand) => isOfRow(demand, scenario, policy)))
  return [...Map.groupBy(others, ({ scenario }) => scenario.plan.name).values()].map((runs) => {
    const passes = runs.filter(({ scenario }) => scenario.verdict.result === 'passed')
    return { ...(runs.at(-1) as Sample), passed: `${passes.length} of ${runs.length}` }
  })
}

/** Whether a run belongs to a row. A scenario that the project does not list can only miss it. */
function isOfRow({ general, proofs }: Demand, run: Sample['scenario'], policy: Policy): boolean {
  if (general === undefined) return proofs.some((proof) => isRunOf(proof, run))
  const isListed = policy.proofs.some((proof) => isRunOf(proof, run))
  return isListed && listDisasters(run).some(({ kind }) => kind === GENERAL[general.key].disaster)
}

function judgeFindings(
  findings: readonly Finding<VerifiedRun>[],
  entries: readonly Entry[],
  period: Period,
): Row {
  const open = findings.filter(({ closedBy }) => closedBy === undefined)
  const problems = open.flatMap((finding) => {
    const why = explainOpen(finding, period)
    return why ? `${why}: ${summarizeFinding(finding)}` : []
  })
  problems.push(...new Set(open.flatMap((finding) => describeBegunEntries(finding, entries))))
  const summary = `Findings: ${findings.length - open.length} closed, ${open.length} open and not yet due.`
  const otherwise = findings.length > 0 ? summary : 'There is no finding.'
  const row = buildRow('Failures are corrected', problems, otherwise)
  return findings.length > 0 ? { ...row, table: 'findings' } : row
}

/** Says why an open finding misses its row. A failure does, and any other finding after its due date. */
export function explainOpen(finding: Finding<VerifiedRun>, { until }: Period): string | undefined {
  const { failed, id, hasPassed } = finding
  if (hasPassed) {
    const runs = listUnexplained(finding).map(({ run }) => run.file.id)
    const more = runs.length > 1 ? ` and ${runs.length - 1} more` : ''
    return `Passed again, but neither ${ACTION_FILE} nor a signed review explains the run ${runs[0]}${more} (ID ${id})`
  }
  if (failed.some(isFailure)) return 'Not corrected'
  const dues = [finding, ...finding.entries].map(({ due }) => readDueDay(due) ?? '')
  if (dues.some((day) => day >= until)) return undefined
  const isUnclear = finding.due !== '' && dues[0] === ''
  return isUnclear ? `The due date “${finding.due}” is unclear` : 'Overdue, or without a due date'
}

/** Describes each entry that names an unexplained run of a finding, and is not filled in. */
export function describeBegunEntries(finding: Finding<VerifiedRun>, entries: readonly Entry[]) {
  const ids = listUnexplained(finding).map(({ run }) => run.file.id)
  return entries
    .filter((entry) => !isComplete(entry) && ids.some((id) => entry.runs.includes(id)))
    .map(describeIncomplete)
}

/** An incomplete run may hide a failure, until a later run counts. */
function listRejected(drills: readonly VerifiedRun[]): readonly VerifiedRun[] {
  const newest = drills.findLastIndex(countsAsEvidence)
  return drills.filter((drill, i) => isInvalid(drill) || (i > newest && drill.run.problems[0]))
}

const NO_SIGNERS = 'There is no list of allowed signers, so no signature proves a row'

function judgeRecords(
  drills: readonly VerifiedRun[],
  { unreadable, invalid, hasSigners }: Context,
  { since }: Period,
): Row {
  const rejected = listRejected(drills).map(nameProblem)
  const problems = [...invalid, ...rejected].map(
    ({ id, why }) => `The run ${id} does not count: ${why}`,
  )
  const hidden = unreadable
    .filter(({ mattersUntil }) => mattersUntil >= since)
    .map(({ name, why }) => `The signed run ${name} cannot be read: ${why}`)
  const skipped = unreadable[0]
    ? ` Skipped: ${count(unreadable.length, 'unsigned or earlier run')} that cannot be read, such as ${unreadable[0].name}.`
    : ''
  const revised = drills.flatMap(({ run, revisions }) =>
    revisions.flatMap((each) =>
      each.isOtherResult ? ` In ${run.file.id}, ${describeRevision(each)}.` : [],
    ),
  )
  return buildRow(
    'Records are intact',
    [...(hasSigners ? [] : [NO_SIGNERS]), ...problems, ...hidden],
    `${revised[0] ? 'No signed file was changed' : 'No run contradicts its raw files or its signatures'}.${revised.join('')}${skipped}`,
  )
}

/** Returns all that the report says about a run that does not count. */
export const nameProblem = ({ run }: VerifiedRun): RejectedRun => ({
  id: run.file.id,
  why: run.problems[0]?.text ?? '',
})

/** Returns the headline of the table: its result, and the rows that decide it. */
export function summarizeAudit({ rows, isMet, policy, gaps }: Audit) {
  const unmet = rows.filter(({ status }) => status !== 'met')
  const sentences = [...Map.groupBy(unmet, ({ status }) => status)].map(([status, same]) => {
    const titles =
      same.length > 4 ? `${same.length} rows` : same.map(({ title }) => `“${title}”`).join(', ')
    return toSentence(`${status}: ${titles}`)
  })
  if (gaps.length > 0) sentences.push(summarizeGaps(gaps))
  const { length } = policy.untested
  if (length > 0)
    sentences.push(`Not tested by any drill: ${count(length, 'further requirement')}.`)
  const cited = rows.flatMap(({ demand, evidence }) => (demand ? evidence : []))
  if (cited.length > 0 && cited.every(({ scenario }) => !scenario.kind.describeSubject))
    sentences.push(
      'All results come from a sandbox, and none from the real cluster or its backups.',
    )
  const title = isMet
    ? `All ${rows.length} ${length > 0 ? 'tested ' : ''}requirements are met`
    : `${unmet.length} of ${rows.length} requirements ${unmet.length === 1 ? 'is' : 'are'} not met`
  return { title, sentence: sentences.join(' ') }
}

/** Says which run proves a demand, and how often it is due: `full-restore, every quarter`. */
export function describeDuty({ proofs, every }: Demand, ran?: Sample): string {
  const [proof] = prefer(proofs, (each) => ran !== undefined && isRunOf(each, ran.scenario))
  const isOther = ran !== undefined && proof !== undefined && !isRunOf(proof, ran.scenario)
  const usual = `${proof?.name ?? 'none'}${proof?.cluster ? ` on ${proof.cluster}` : ''}`
  return `${isOther ? ran.scenario.plan.name : usual}, every ${every}`
}
