import { existsSync, realpathSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import chalk from 'chalk'
import { Command, InvalidArgumentError, Option } from 'commander'
import { z } from 'zod'
import { readEntriesForReview } from '../evidence/action-file.ts'
import { isArchive, verifyArchive } from '../evidence/archive.ts'
import { draftActions } from '../evidence/corrective-actions.ts'
import { countsAsEvidence, PACKED_RUN } from '../evidence/drills.ts'
import { describeIncomplete, findEntry } from '../evidence/entries.ts'
import { writeRunPage } from '../evidence/pages.ts'
import { REVIEW, type Review } from '../evidence/review.ts'
import { type Fields, LABELS } from '../evidence/review-form.ts'
import { describeRevision, type Revision } from '../evidence/revision.ts'
import { prepareEvidence, signRun } from '../evidence/sign.ts'
import { verifyRun } from '../evidence/verify.ts'
import { count } from '../lib/count.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { listEntrySections } from '../report/action-entry.ts'
import { buildOverview, formatRunDate } from '../report/overview.ts'
import { collectCaveats, type Run } from '../report/read-run.ts'
import { renderTerminal } from '../report/section.ts'
import { dedupeCaveats, describeCaveat, findCaveats } from '../verdict/caveats.ts'
import {
  describePerson,
  hashChecksumFile,
  type Role,
  requireSigners,
} from '../verdict/record/signature.ts'
import { FROM } from './history.ts'
import { KINDS } from './kinds.ts'
import { print, printText } from './print.ts'
import { printAudit } from './print-audit.ts'
import { PROJECT } from './project-option.ts'

const signers = (more = '') =>
  new Option(
    '--signers <file>',
    `who may sign: an allowed signers file of ssh-keygen${more}`,
  ).argParser(requireSigners)

const since = () =>
  new Option('--since <date>', 'the first day, such as 2026-10-01')
    .argParser(parseDate)
    .default(startOfQuarter(), 'the start of this quarter')

export function evidenceCommand(): Command {
  const evidence = new Command('evidence')
  evidence
    .command('sign')
    .description('sign a run; without --key, write its review form')
    .argument('<folder>', 'a run')
    .option('--key <file>', 'your SSH key')
    .addOption(
      new Option('--as <role>', 'the approver signs after the operator')
        .choices(['operator', 'approver'])
        .default('operator'),
    )
    .option('--operator <person>', 'who ran the drill: "Ada Lovelace <ada@example.com>"')
    .addOption(PROJECT)
    .action(sign)
  evidence
    .command('verify')
    .description('check the signatures of a run or an archive, and write its report again')
    .argument('<path>', 'a signed run, or an archive of "evidence report"')
    .addOption(signers().makeOptionMandatory())
    .action(verify)
  evidence
    .command('collect')
    .description(
      "download the period's runs from your CI system, and record the nights that it lacks",
    )
    .argument('<source>', 'github:OWNER/REPOSITORY, gitlab:GROUP/PROJECT, or a bucket with runs')
    .addOption(since())
    .option('--out <folder>', 'the folder for the runs', 'reports')
    .action(collect)
  evidence
    .command('report')
    .description('print and write the audit report of a period; exit with 1 unless each row is met')
    .addOption(FROM)
    .addOption(PROJECT)
    .addOption(since())
    .addOption(
      new Option('--until <date>', 'the last day')
        .argParser(parseDate)
        .default(new Date().toISOString().slice(0, 10), 'today'),
    )
    .addOption(signers(" (default: the project's allowed_signers)"))
    .option('--out <file>', 'where to write the report', 'reports/audit-report.html')
    .addOption(
      new Option('--archive <file>', 'write a signed .tar.gz with its runs').conflicts('out'),
    )
    .option('--key <file>', 'your SSH key, which signs the archive')
    .option('--operator <person>', 'who signs the archive: "Ada Lovelace <ada@example.com>"')
    .option('--prune', 'then delete the earlier collected runs that the report does not need')
    // Only this command plans runs, so only it loads the planners and the sandbox.
    .action(async (options) => (await import('./audit.ts')).writeAuditReport(options))
  return evidence
}

type SignOptions = {
  readonly key?: string
  readonly as: Role
  readonly operator?: string
  readonly project?: string
}

async function sign(folder: string, options: SignOptions): Promise<void> {
  const { key, as: role, operator } = options
  if (isArchive(folder)) {
    throw new WrongInput(
      `${folder} is not the folder of a run. Signatures cannot be added to an archive; approve each run before you create the archive`,
    )
  }
  const entries = readEntriesForReview(options.project)
  if (key === undefined) {
    await prepareEvidence(folder, KINDS, operator, entries)
    print(`Fill in ${join(folder, REVIEW)}. Then sign with --key.`)
    return
  }
  const signer = { key, role, name: operator, entries }
  const { hash, run, review, revisions } = await signRun(folder, KINDS, signer)
  const entry = findEntry(entries, run.file.id)
  print(...describeReview(review, entry ? draftActions(run) : []))
  if (entry) print(`${entry.place} explains this run.`)
  print(`${chalk.green('✓')} signed as ${role}; the hash of SHA256SUMS is ${hash}`)
  print(...revisions.map(formatRevision))
  const { approver, actions } = review
  if (role === 'operator' && approver !== '') print(`· ${approver} has to sign --as approver`)
  if (entry || actions.every(({ action }) => action !== '')) return
  const begun = entries.findLast(({ runs }) => runs.includes(run.file.id))
  if (begun) print(`· ${describeIncomplete(begun)}`)
  else printText(...renderTerminal(listEntrySections(run)))
}

/**
 * Says what was read from a review, so that its author notices a misunderstanding.
 * @param explained the findings that need no action in the review
 */
function describeReview(review: Review, explained: Review['actions']): readonly string[] {
  const fields = (Object.keys(LABELS) as (keyof Fields)[])
    .filter((key) => review[key] !== '' || key === 'approver')
    .map((key) => `${LABELS[key]}: ${review[key] || 'none'}`)
  const rows = review.actions
    .filter(({ id, action }) => action || !explained.some((each) => each.id === id))
    .flatMap(({ failure, action, owner, due }) => [
      `Finding: ${failure}`,
      `  action: ${action || 'none'}; owner: ${owner || 'none'}; due: ${due || 'none'}`,
    ])
  return [`${REVIEW} says:`, ...[...fields, ...rows].map((line) => `  ${line}`)]
}

const formatRevision = (revision: Revision): string =>
  `${revision.isOtherResult ? chalk.yellow('?') : '·'} ${describeRevision(revision)}`

/**
 * Says how the judgement of this version compares, and sets the exit code: 2 if a result differs.
 * @param rows describes each row of an audit table that now has another status
 */
function printJudgement(revisions: readonly Revision[], rows: readonly string[] = []): void {
  const isRevised = rows.length > 0 || revisions.some(({ isOtherResult }) => isOtherResult)
  print(
    isRevised
      ? `${chalk.yellow('?')} this version derives another result from the raw files`
      : `${chalk.green('✓')} this version derives the same results from the raw files`,
    ...revisions.map(formatRevision),
    ...rows.map((text) => `${chalk.yellow('?')} ${text}`),
  )
  process.exitCode = isRevised ? 2 : 0
}

/** Names each check that the format of a record is too old for. */
function printSkippedChecks(runs: readonly Run[]): void {
  const caveats = dedupeCaveats(collectCaveats(runs.flatMap(({ scenarios }) => scenarios)))
  print(...findCaveats(caveats, 'older-format').map((each) => `· ${describeCaveat(each)}`))
}

async function verify(folder: string, { signers }: { readonly signers: string }): Promise<void> {
  if (existsSync(folder) && realpathSync(signers).startsWith(`${findEvidenceRoot(folder)}/`)) {
    throw new WrongInput(
      `${signers} is part of the evidence, so it cannot prove who signed that evidence; get the public keys directly from the signers`,
    )
  }
  if (PACKED_RUN.test(basename(folder))) {
    throw new WrongInput(`${folder} is a packed run; unpack it, and verify its folder`)
  }
  if (isArchive(folder)) return await printArchive(folder, signers)
  const verified = await verifyRun(folder, KINDS, { signers })
  const { run, review, isSigned, revisions } = verified
  if (!isSigned) throw new WrongInput(`${folder} is not signed`)
  if (run.problems.length > 0) return printProblems(run.problems.map(({ text }) => text))
  const { operator, approver } = review
  const good = chalk.green('✓')
  print(
    `The drill took place on ${formatRunDate(run.file)}.`,
    `${good} ${describePerson(operator, true)} has signed as operator`,
    approver === ''
      ? review.mistakes[0]
        ? '· nobody has approved it'
        : '· no approval was required'
      : `${good} ${describePerson(approver, true)} has approved it`,
    ...review.mistakes.map((text) => `${chalk.yellow('?')} unclear: ${text}`),
    `${good} no file was changed; the hash of SHA256SUMS is ${hashChecksumFile(folder)}`,
  )
  printJudgement(revisions)
  printSkippedChecks([run])
  print('', `What the run shows: ${summarizeRun(run)}`)
  printPage(await writeRunPage(verified, true))
}

/** Returns the folder of a run, or that of the unpacked archive around it. */
function findEvidenceRoot(path: string): string {
  const around = resolve(realpathSync(path), '../..')
  return isArchive(around) ? around : realpathSync(path)
}

async function printArchive(path: string, signers: string): Promise<void> {
  const verified = await verifyArchive(path, KINDS, signers)
  if (verified.problems) return printProblems(verified.problems)
  const { audit, author, revised, page } = verified
  const revisions = audit.drills.flatMap(({ run, revisions }) =>
    revisions.map((each) => ({ ...each, subject: `${run.file.id}/${each.subject}` })),
  )
  const signed = count(audit.drills.filter(countsAsEvidence).length, 'signed run')
  const good = chalk.green('✓')
  printAudit(audit)
  print(
    '',
    `${good} ${describePerson(author, true)} has signed the archive, and no file was changed`,
    `${good} the table above follows from ${signed}`,
  )
  printJudgement(
    revisions.filter(({ isOtherResult }) => isOtherResult),
    revised,
  )
  printSkippedChecks(audit.drills.map(({ run }) => run))
  printPage(page)
}

const printPage = (path: string): void =>
  print(
    '',
    'Open this new report. The reports inside the evidence are not verified.',
    `report ${path}`,
  )

/** Says why a verification has failed, and sets the exit code. */
function printProblems(problems: readonly string[]): void {
  print(...problems.map((text) => `${chalk.red('✗')} ${text}`))
  process.exitCode = 1
}

function parseDate(text: string): string {
  if (z.iso.date().safeParse(text).success) return text
  throw new InvalidArgumentError('Write it like 2026-10-01.')
}

async function collect(source: string, { since, out }: Readonly<{ since: string; out: string }>) {
  const { downloaded, present, missing } = /^git(hub|lab):/.test(source)
    ? await (await import('./ci/collect-runs.ts')).collectRuns(source, since, out)
    : await (await import('./ci/collect-records.ts')).collectRecords(source, since, out)
  print(
    `${count(downloaded, 'run')} downloaded into ${out}, ${present} already there, and ${missing} missing`,
  )
}

function summarizeRun(run: Run): string {
  const { title, sentences, counts } = buildOverview(run)
  return `${title}. ${sentences.join(' ')} ${counts}`.trimEnd()
}

function startOfQuarter(): string {
  const now = new Date()
  const month = now.getUTCMonth() - (now.getUTCMonth() % 3)
  return new Date(Date.UTC(now.getUTCFullYear(), month)).toISOString().slice(0, 10)
}
