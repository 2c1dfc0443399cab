import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { hasCredential } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Run } from '../report/read-run.ts'
import { renderReports, writePages } from '../report/report.ts'
import type { RunKind } from '../report/run-kind.ts'
import { findTokens } from '../verdict/record/secrets.ts'
import {
  isSigned,
  type Role,
  requireEmail,
  signatureFile,
  signList,
} from '../verdict/record/signature.ts'
import { listFindings } from './corrective-actions.ts'
import { countsAsEvidence, readDrills } from './drills.ts'
import { type Entry, findEntry } from './entries.ts'
import { REVIEW, readReview, readReviewText, withFailures, writeReview } from './review.ts'
import { listReviewSections } from './review-sections.ts'
import { describeRevision } from './revision.ts'
import { findWrongSigners, NO_EVIDENCE, type VerifiedRun, verifyRun } from './verify.ts'

/**
 * Writes a `review.md` to fill in, unless the run has one. The draft has the failures of the run, and
 * what earlier signed drills in the same folder have left open, except what `entries` explain.
 * @param operator replaces the operator in the review
 * @throws {WrongInput} when the operator has no address
 */
export async function prepareReview(
  run: Run,
  kinds: readonly RunKind[],
  operator?: string,
  entries: readonly Entry[] = [],
) {
  if (operator !== undefined) requireEmail(operator)
  const signed = existsSync(join(run.folder, REVIEW))
    ? []
    : (await readDrills(dirname(resolve(run.folder)), kinds, { onlySigned: true })).drills
  const earlier = signed.filter(
    (each) => countsAsEvidence(each) && each.run.file.started < run.file.started,
  )
  const own = { run, review: { actions: [] }, isSigned: true }
  const isExplained = ({ run }: { readonly run: Run }) => findEntry(entries, run.file.id)
  const open = listFindings([...earlier, own], entries)
    .filter(({ closedBy }) => !closedBy)
    .filter((each) => each.action || !each.entries[0] || !each.drills.every(isExplained))
  writeReview(run, isExplained(own) ? open : withFailures(run, open), operator)
}

/**
 * Verifies a run that is to be signed, and writes its review unless it exists.
 * @param operator replaces the operator in the review
 * @throws {WrongInput} when the run is already signed, does not count, contains a secret, or has a
 *   review with a mistake
 */
export async function prepareEvidence(
  folder: string,
  kinds: readonly RunKind[],
  operator?: string,
  entries?: readonly Entry[],
) {
  if (isSigned(folder)) {
    throw new WrongInput(
      `${folder} is already signed; remove its files SHA256SUMS* to sign it again`,
    )
  }
  const verified = await verifyRun(folder, kinds)
  const { run } = verified
  if (run.file.quick) refuse(folder, [NO_EVIDENCE])
  const merge = run.file.missing ? ['merge all shards: vault-drill report SHARD… --out FOLDER'] : []
  const revised = verified.revisions
    .filter(({ isOtherResult }) => isOtherResult)
    .map((each) => `${describeRevision(each)}; sign it with the version that made it`)
  refuse(folder, [...run.problems.map(({ text }) => text), ...revised, ...merge])
  refuse(folder, verified.review.mistakes)
  await prepareReview(run, kinds, operator, entries)
  refuse(folder, await findLeaks(run))
  return verified
}

async function prepareApproval(folder: string, kinds: readonly RunKind[]) {
  if (isSigned(folder, 'approver')) {
    const file = signatureFile('approver')
    throw new WrongInput(`${folder} is already approved; remove ${file} to approve it again`)
  }
  const verified = await verifyRun(folder, kinds)
  if (verified.run.file.quick) refuse(folder, [NO_EVIDENCE])
  if (verified.isSigned) return verified
  throw new WrongInput(
    `${folder} is not signed; the operator must sign the run before it can be approved`,
  )
}

function refuse(folder: string, reasons: readonly string[]): void {
  if (reasons.length === 0) return
  throw new WrongInput([`${folder} cannot be signed:`, ...reasons].join('\n  '))
}

type Signer = {
  /** Path of an SSH key. */
  readonly key: string
  readonly role: Role
  readonly name?: string | undefined
  /** The review does not ask for what these explain. */
  readonly entries?: readonly Entry[]
}

/**
 * Signs a run. Returns the SHA-256 of its list of files, the run, its review, and its revisions.
 * @throws {WrongInput} with all reasons why the run cannot be signed
 */
export async function signRun(
  folder: string,
  kinds: readonly RunKind[],
  { key, role, name, entries }: Signer,
): Promise<{ readonly hash: string } & Pick<VerifiedRun, 'run' | 'review' | 'revisions'>> {
  const { run, revisions } =
    role === 'operator'
      ? await prepareEvidence(folder, kinds, name, entries)
      : await prepareApproval(folder, kinds)
  const review = readReview(run)
  // The approver may sign an incomplete run, because it is incomplete without that signature.
  const problems =
    role === 'operator'
      ? [...findWrongSigners(run, review)]
      : run.problems.flatMap(({ kind, text }) => (kind === 'invalid' ? text : []))
  const person = review[role]
  if (person === '' && role === 'operator') {
    problems.push('the review names no operator. Add --operator "Ada Lovelace <ada@example.com>"')
  } else if (person === '' || requireEmail(name ?? person) !== requireEmail(person)) {
    problems.push(
      `${REVIEW} names ${person ? `${person} as` : 'no'} ${role}. Write the right name there, remove ${folder}/SHA256SUMS*, and let the operator sign again`,
    )
  }
  refuse(folder, problems)
  if (role === 'operator') writePages(folder, await renderPages(run))
  return { hash: signList(folder, role, key), run, review, revisions }
}

/** Renders the reports that are signed with a run, keyed by file name. */
export const renderPages = (run: Run) =>
  renderReports(run, { review: listReviewSections(run, readReview(run)) })

/** Lists files with secrets: those that the run reported, and any that match a token pattern. */
export async function findLeaks(
  run: Pick<Run, 'folder'> & { readonly file: Pick<Run['file'], 'leaks'> },
): Promise<readonly string[]> {
  // The search of the files does not decode UTF-16.
  const inReview = hasCredential(readReviewText(run).text) ? [REVIEW] : []
  const files = [...(run.file.leaks ?? []), ...(await findTokens(run.folder)), ...inReview]
  return [...new Set(files)].map((file) => `there is a secret in ${file}`)
}
