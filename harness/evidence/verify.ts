import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { readCodeVersion } from '../lib/code-version.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { joinReason } from '../lib/sentence.ts'
import { hours } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { buildRun, listAdmittedProblems, type Run, type RunProblem } from '../report/read-run.ts'
import type { RunKind } from '../report/run-kind.ts'
import { judgeRecord } from '../verdict/judge/judge.ts'
import { ofType } from '../verdict/record/find-events.ts'
import { readRecord } from '../verdict/record/read-record.ts'
import { hashPlan } from '../verdict/record/record.ts'
import {
  type Attempt,
  buildRunFile,
  findGaps,
  getCallKey,
  getScenarioState,
  groupByScenario,
  listRunParts,
  type RunFile,
  readAttempts,
  readRunFile,
} from '../verdict/record/run-file.ts'
import { findDisagreements } from '../verdict/record/shards.ts'
import {
  checkSigner,
  findChanges,
  isSigned,
  parseEmail,
  roles,
  signatureFile,
} from '../verdict/record/signature.ts'
import { isUnjudged, toStoredVerdict, type Verdict } from '../verdict/record/verdict.ts'
import { REVIEW, type Review, readReview } from './review.ts'
import { type Revision, revise } from './revision.ts'

/** A run, or a snapshot test, after `verifyRun`. */
export type VerifiedRun = {
  /** The run, with verdicts derived from its raw files, and with all its problems. */
  readonly run: Run
  readonly review: Review
  readonly isSigned: boolean
  /** Where this version judges the raw files otherwise than the version that made the run. */
  readonly revisions: readonly Revision[]
  /** One key per scenario result, used to detect duplicate runs and shards that were merged. */
  readonly contents: ReadonlySet<string>
}

/**
 * Decides whether a run counts: it does when `run.problems` is empty. Every summary relies on this
 * function, and on no stored result.
 *
 * - Each verdict is derived again from the raw files, and `run.json` from the verdicts. A verdict of
 *   another version may differ. That is a revision and no problem, and `revise` decides what counts.
 * - The run has ended, and has all its shards and scenarios. Its shards fit together.
 * - If the run is signed, no file was changed, operator and approver have signed, and it is not a
 *   quick run.
 *
 * The stored reports are never read, so show only those of `pages.ts` as verified.
 *
 * @param options `signers` is the path of a list of allowed signers. Without it, any key counts.
 * @throws {WrongInput} when the folder is not a run, or a file is malformed.
 *   The exit code is 1 when a signed file was changed.
 */
export async function verifyRun(
  folder: string,
  kinds: readonly RunKind[],
  { signers }: { readonly signers?: string | undefined } = {},
): Promise<VerifiedRun> {
  const changes = isSigned(folder) ? findChanges(folder) : []
  const { stored, attempts } = readStored(folder, kinds, changes)
  const judged: Judged[] = []
  for (const each of attempts) judged.push(await judgeAgain(folder, each))
  const run = deriveRun(folder, stored, dropUndueAttempts(judged))
  const review = readReview(run)
  // Stop at the first check that finds problems: later checks would only repeat them.
  let problems: readonly RunProblem[] = changes.map(invalid)
  if (problems.length === 0) problems = findContradictions(stored, attempts, judged).map(invalid)
  if (problems.length === 0) {
    // An incomplete run is packed into an archive, so its signer must be trusted too.
    const ofSignatures = isSigned(folder) ? checkSignatures(run, review, signers) : []
    // `signRun` refuses a quick run, but anybody can sign its files with ssh-keygen.
    const ofQuickRun = isSigned(folder) && run.file.quick ? [incomplete(NO_EVIDENCE)] : []
    problems = [...ofSignatures, ...ofQuickRun, ...findOmissions(run.file, attempts)]
  }
  const contents = new Set(
    judged.flatMap((each) => {
      const { started, result } = each.outcome ?? {}
      const scenario = `${getCallKey(each)} ${each.plan.run.number}`
      return result === undefined ? scenario : [scenario, `${scenario} ${started} ${result}`]
    }),
  )
  return {
    run: { ...run, problems },
    review,
    isSigned: isSigned(folder),
    revisions: judged.flatMap((each) => each.revisions ?? []),
    contents,
  }
}

export const NO_EVIDENCE = 'a quick run is no evidence; repeat the run without --quick'

/** Returns whether a run's files or signatures are wrong, so that nothing in it can be trusted. */
export const isInvalid = ({ run }: VerifiedRun): boolean =>
  run.problems.some(({ kind }) => kind === 'invalid')

const invalid = (text: string): RunProblem => ({ kind: 'invalid', text })
const incomplete = (text: string): RunProblem => ({ kind: 'incomplete', text })

function readStored(folder: string, kinds: readonly RunKind[], changes: readonly string[]) {
  try {
    const stored = readRunFile(folder)
    return { stored, attempts: readAttempts(folder, kinds) }
  } catch (error) {
    if (!(error instanceof WrongInput) || changes.length === 0) throw error
    const message = [...changes.map((change) => `${folder}: ${change}`), error.message].join('\n')
    throw Object.assign(new WrongInput(message, { cause: error }), { exitCode: 1 })
  }
}

/** An attempt whose `outcome` was derived from its raw files. */
type Judged = Omit<Attempt<RunKind>, 'outcome'> & {
  readonly outcome?: Verdict
  readonly problem?: string
  readonly revisions?: readonly Revision[]
}

/** Derives the verdict of an attempt again, and compares it with the one that is stored. */
async function judgeAgain(runFolder: string, attempt: Attempt<RunKind>): Promise<Judged> {
  const { kind, folder, plan, outcome: stored } = attempt
  if (stored === undefined) return { kind, folder, plan }
  try {
    const path = join(runFolder, folder)
    const record = await readRecord(path, kind)
    const [began] = ofType(record.events, 'plan')
    if (began?.sha256 !== hashPlan(path)) {
      const problem = `${folder}/plan.json is not the plan with which the scenario began`
      return { kind, folder, plan, problem }
    }
    const verdict = judgeRecord(kind, record)
    const judged = { kind, folder, plan, outcome: verdict }
    if (isDeepStrictEqual(toStoredVerdict(verdict), stored)) return judged
    // A judge that throws has corrected nothing, and must not make a stored failure disappear.
    if (isOtherVersion(plan.run.code) && (isUnjudged(stored) || !isUnjudged(verdict))) {
      return { ...judged, ...revise(folder, stored, verdict) }
    }
    const gives = `its files give "${verdict.result}: ${joinReason(verdict)}"`
    return { ...judged, problem: `${folder}/verdict.json is wrong: ${gives}` }
  } catch (error) {
    return { kind, folder, plan, problem: `${folder} cannot be judged: ${getErrorMessage(error)}` }
  }
}

/** Builds the run from its raw files, ignoring the stored results. */
function deriveRun(folder: string, stored: RunFile, judged: readonly Judged[]): Run {
  if (judged.length === 0) return buildRun(folder, stored, [])
  const { ended, leaks } = stored
  const file = { ...buildRunFile(judged, ended !== undefined), ...(leaks && { leaks }) }
  const finished = judged.flatMap(({ outcome, ...rest }) => (outcome ? { outcome, ...rest } : []))
  return buildRun(folder, file, finished)
}

/** The clocks of two CI runners may differ by this much. */
const CLOCK_SKEW_MS = hours(1)

/** Finds where the stored verdicts and `run.json` contradict the raw files. */
function findContradictions(
  file: RunFile,
  attempts: readonly Attempt[],
  judged: readonly Judged[],
): readonly string[] {
  if (attempts.length === 0) return ['the folders of all scenarios are missing']
  const { leaks: _, ...stored } = file
  const derived = buildRunFile(attempts, stored.ended !== undefined)
  const { started, ended = started } = derived
  const isInFuture = [started, ended].some((time) => Date.parse(time) > Date.now() + CLOCK_SKEW_MS)
  return [
    ...findGaps(attempts),
    ...judged.flatMap(({ problem }) => problem ?? []),
    ...compareRunFile(stored, derived),
    ...(isInFuture ? [`the run is dated in the future: ${started} to ${ended}`] : []),
  ]
}

/** Finds the reasons why valid records do not form one complete run. */
function findOmissions(file: RunFile, attempts: readonly Attempt[]): RunProblem[] {
  const omissions = [
    ...findDisagreements(listRunParts(attempts)),
    ...(file.leftOut ? [`no runner could run ${file.leftOut.join(', ')}`] : []),
  ]
  return [...omissions.map(incomplete), ...listAdmittedProblems(file)]
}

/**
 * Drops a second attempt if this version takes the first one as final, so that it hides no failure.
 * A failed one stays, so that the first does not hide it either.
 */
const dropUndueAttempts = (judged: readonly Judged[]): readonly Judged[] => {
  const undue = groupByScenario(judged).flatMap((all) =>
    all.filter((_, i) => i > 0 && getScenarioState(all.slice(0, i)) === 'done'),
  )
  return judged.filter((each) => !undue.includes(each) || each.outcome?.result === 'failed')
}

/** Quotes each field of `run.json` that differs from the derived value. */
function compareRunFile(
  file: Readonly<Record<string, unknown>>,
  derived: RunFile,
): readonly string[] {
  const records: typeof file = JSON.parse(JSON.stringify(derived))
  return Object.keys({ ...file, ...records })
    .filter((name) => !isDeepStrictEqual(file[name], records[name]))
    .map((name) => {
      const inWords = (value: unknown): string => JSON.stringify(value) ?? 'nothing'
      const [says, say] = [inWords(file[name]), inWords(records[name])]
      const at = says.split('').findIndex((letter, i) => letter !== say[i])
      const part = (text: string) => text.slice(Math.max(0, at - 80), at + 120)
      return `run.json says ${name}: ${part(says)}; the records say ${part(say)}`
    })
}

/** Checks that operator and approver are two different people, each with an email address. */
export function findWrongSigners({ scenarios }: Run, review: Review): readonly string[] {
  const { operator, approver } = review
  const unknown = roles.filter((role) => review[role] !== '' && !parseEmail(review[role]))
  if (unknown.length > 0) {
    return unknown.map(
      (role) =>
        `${REVIEW}: the ${role} "${review[role]}" has no email address. Write it like "Ada Lovelace <ada@example.com>"`,
    )
  }
  if (approver === '') {
    const isQuarterly = scenarios.some(({ plan }) => plan.run?.suite === 'quarterly')
    return isQuarterly ? [`${REVIEW} names no approver; a quarterly drill needs one`] : []
  }
  const isOne = parseEmail(operator) === parseEmail(approver)
  return isOne ? [`${REVIEW} names ${operator} as operator and as approver`] : []
}

/** Checks that the people named in the review, and nobody else, have signed. */
function checkSignatures(run: Run, review: Review, signers?: string): readonly RunProblem[] {
  const wrong = findWrongSigners(run, review)
  if (wrong.length > 0) return wrong.map(invalid)
  return roles.flatMap((role) => {
    const person = review[role]
    if (!isSigned(run.folder, role)) {
      return person === '' ? [] : incomplete(`${person} has not signed as ${role}`)
    }
    if (person === '') {
      return invalid(`there is a ${signatureFile(role)}, but ${REVIEW} names no ${role}`)
    }
    const problem = signers && checkSigner(run.folder, role, person, signers)
    return problem ? invalid(problem) : []
  })
}

const isOtherVersion = ({ commit }: RunFile['code']): boolean => commit !== readCodeVersion().commit
