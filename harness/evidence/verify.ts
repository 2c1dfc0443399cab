import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { judgeRun } from '../judge/judge.ts'
import { ofType } from '../judge/timeline.ts'
import { codeVersion } from '../lib/code-version.ts'
import { messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { readRecord } from '../record/read-record.ts'
import { hashPlan } from '../record/record.ts'
import { describeRun, findGaps, type RunFile, readTries, type Try } from '../record/run-file.ts'
import { unpackedText } from '../record/secrets.ts'
import { checkSigner, findChanges, identityOf, isSigned } from '../record/signature.ts'
import type { Verdict } from '../record/verdict.ts'
import { htmlReport } from '../report/html.ts'
import { junitXml } from '../report/junit.ts'
import { markdownReport } from '../report/markdown.ts'
import { type Run, readRun } from '../report/read-run.ts'
import { REVIEW, readReview } from './review.ts'
import { runPage, writerOf } from './run-page.ts'

/** What is wrong with a run, one sentence each. */
type Findings = {
  readonly problems: readonly string[]
  /** Texts that differ from the files, maybe only because another version wrote them. */
  readonly notCompared: readonly string[]
}

/**
 * Checks a signed run: its signatures, its files, and whether `run.json` and the pages agree with
 * the records.
 * @param signers path of a list of allowed signers
 * @throws {WrongInput} when the folder is no signed run, or there is no such list
 */
export async function verifyRun(folder: string, signers: string): Promise<Findings> {
  const findings = await findForgery(folder)
  if (findings.problems.length > 0) return findings
  const { operator, approver } = readReview(readRun(folder))
  const problems = [
    checkSigner(folder, 'operator', operator, signers),
    checkSigner(folder, 'approver', approver, signers),
  ].filter((problem) => problem !== undefined)
  return { ...findings, problems }
}

/** Checks all but who has signed. Stops at the first kind of problem: later checks rely on it. */
export async function findForgery(folder: string): Promise<Findings> {
  if (!isSigned(folder)) {
    readRun(folder)
    throw new WrongInput(`nobody has signed ${folder}`)
  }
  const changes = findChanges(folder)
  if (changes.length > 0) return { problems: changes, notCompared: [] }
  const run = readRun(folder)
  const verdicts = await findContradictions(run)
  if (verdicts.problems.length > 0) return verdicts
  const pages = await comparePages(run)
  return { ...pages, notCompared: [...verdicts.notCompared, ...pages.notCompared] }
}

/** Finds what the records contradict in `run.json`, in the verdicts and in the review. */
export async function findContradictions(run: Run): Promise<Findings> {
  const tries = readTries(run.folder)
  const judged: Findings[] = []
  for (const each of tries) judged.push(await judgeAgain(run.folder, each))
  const problems = [...findGaps(tries), ...judged.flatMap((each) => each.problems)]
  if (problems.length > 0 && run.file.code.commit !== codeVersion().commit) {
    problems.push(`another version may judge differently: ${run.file.code.commit} made this run`)
  }
  const { leaks: _, ...stored } = run.file
  const derived = describeRun(tries, stored.ended !== undefined)
  return {
    problems: [...problems, ...differences(stored, derived), ...findWrongPeople(run)],
    notCompared: judged.flatMap((each) => each.notCompared),
  }
}

/** Derives the verdict of a try again, and compares it with the one that is stored. */
async function judgeAgain(runFolder: string, { folder, plan, outcome }: Try): Promise<Findings> {
  const findings = (...problems: readonly string[]) => ({ problems, notCompared: [] })
  if (outcome === undefined) return findings()
  try {
    const path = join(runFolder, folder)
    const stored = JSON.parse(readFileSync(join(path, 'verdict.json'), 'utf8')) as Verdict
    const record = await readRecord(path)
    const [began] = ofType(record.events, 'plan')
    if (began?.sha256 !== hashPlan(path)) {
      return findings(`${folder}/plan.json is not the plan with which the scenario began`)
    }
    const verdict = judgeRun(record)
    if (JSON.stringify(verdict) === JSON.stringify(stored)) return findings()
    const isOurs = plan.run.code.commit === codeVersion().commit
    if (!isOurs && new Set(factsOf(stored)).isSubsetOf(new Set(factsOf(verdict)))) {
      return { problems: [], notCompared: [`the wording of ${folder}/verdict.json`] }
    }
    const gives = `${verdict.result}: ${verdict.because}`
    return findings(`${folder}/verdict.json is wrong: its files give "${gives}"`)
  } catch (error) {
    return findings(`${folder} cannot be judged: ${messageOf(error)}`)
  }
}

/** What every version derives from the same files. It may have more, and other words. */
const factsOf = ({ numbers, promises, ...verdict }: Verdict): readonly string[] => {
  const { result, product, version, images, started, ended } = verdict
  return [
    ...Object.entries({ result, product, version, images, started, ended, ...numbers }),
    ...promises.map(({ id, result, value, limit }) => [id, result, value, limit]),
  ].map((fact) => JSON.stringify(fact))
}

/** Names each part of `run.json` that the records do not give, and shows where it differs. */
function differences(file: Readonly<Record<string, unknown>>, derived: RunFile): readonly string[] {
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

/** Operator and approver must be two people, each with an address. */
function findWrongPeople(run: Run): readonly string[] {
  const { operator, approver } = readReview(run)
  if (approver === '') {
    const isQuarterly = run.file.suite?.includes('quarterly')
    return isQuarterly ? [`${REVIEW} names nobody who approves this quarterly drill`] : []
  }
  const isOne = operator !== '' && identityOf(operator) === identityOf(approver)
  return isOne ? [`${REVIEW} names ${operator} as operator and as approver`] : []
}

/** The page that an auditor reads first. */
export const FIRST_PAGE = 'evidence.html'

/** All pages about a run, by the names of their files. */
export const pagesOf = async (
  run: Run,
  writer: RunFile['code'] = codeVersion(),
): Promise<Readonly<Record<string, string>>> => ({
  [FIRST_PAGE]: runPage({ run, review: readReview(run), isSigned: true }, writer),
  'report.html': await htmlReport(run),
  'report.md': await markdownReport(run),
  'junit.xml': junitXml(run),
})

/** Writes all pages again, and compares them. Another version may word them differently. */
async function comparePages(run: Run): Promise<Findings> {
  const path = (name: string) => join(run.folder, name)
  const writer = existsSync(path(FIRST_PAGE))
    ? writerOf(readFileSync(path(FIRST_PAGE), 'utf8'))
    : undefined
  const pages = Object.entries(await pagesOf(run, writer))
  const missing = pages.filter(([name]) => !existsSync(path(name)))
  if (missing.length > 0) {
    return { problems: missing.map(([name]) => `the run has no ${name}`), notCompared: [] }
  }
  const different = pages
    .filter(([name, page]) => {
      const stored = readFileSync(path(name))
      return unpackedText(name, stored) !== unpackedText(name, Buffer.from(page))
    })
    .map(([name]) => name)
  const isOurs = writer !== undefined && writer.commit === codeVersion().commit
  if (!isOurs || writer.commit === 'unknown') return { problems: [], notCompared: different }
  const problems = different.map((name) => `${name} does not say what the files say`)
  return { problems, notCompared: [] }
}
