import { writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import chalk from 'chalk'
import { Command, Option } from 'commander'
import { readCoverage, wasLooser } from '../evidence/coverage.ts'
import { assessStanding, readDrills } from '../evidence/drills.ts'
import { type Period, renderPeriodPage } from '../evidence/period-page.ts'
import { REVIEW } from '../evidence/review.ts'
import { prepareEvidence, signRun } from '../evidence/sign.ts'
import { FIRST_PAGE, verifyRun } from '../evidence/verify.ts'
import { say } from '../lib/say.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { buildOverview, formatRunDate } from '../report/overview.ts'
import type { Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { describePerson, hashChecksumFile, type Role } from '../verdict/record/signature.ts'
import { buildSinceOption, buildUntilOption, checkPeriod, FROM } from './history.ts'
import { KINDS } from './kinds.ts'
import { print } from './print.ts'
import { describeCoverage } from './print-coverage.ts'
import { buildDurationOption, PROJECT } from './run-options.ts'

const signers = () =>
  new Option('--signers <file>', 'who may sign: an allowed signers file of ssh-keygen')

export function evidenceCommand(): Command {
  const evidence = new Command('evidence').description(
    'sign and verify runs, and write the audit report',
  )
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
    .action(sign)
  evidence
    .command('verify')
    .description('check the signatures of a run, and derive its verdicts again')
    .argument('<folder>', 'a signed run')
    .addOption(signers().makeOptionMandatory())
    .action(verify)
  evidence
    .command('report')
    .description('write the audit report of a period; exit with 1 if it shows a gap')
    .addOption(FROM)
    .addOption(PROJECT)
    .addOption(buildSinceOption(startOfQuarter(), 'the start of this quarter'))
    .addOption(buildUntilOption())
    .addOption(signers())
    .option('--out <file>', 'where to write the report', 'audit-report.html')
    .action(report)
  evidence
    .command('status')
    .description('exit with 1 if the last signed pass is too old, or a later drill did not pass')
    .argument('[scenario]', 'only drills with this scenario')
    .addOption(FROM)
    .addOption(PROJECT)
    .addOption(buildDurationOption('--max-age', 'maximum age of the last passed drill', '90d'))
    .addOption(signers())
    .action(status)
  evidence
    .command('coverage')
    .description('list each objective with its scenarios and their last results')
    .addOption(FROM)
    .addOption(PROJECT)
    .action(async ({ from, project }: Runs) =>
      print(...(await describeCoverage(from, loadProject(project)))),
    )
  return evidence
}

type SignOptions = { readonly key?: string; readonly as: Role; readonly operator?: string }

async function sign(folder: string, { key, as: role, operator }: SignOptions): Promise<void> {
  if (key === undefined) {
    await prepareEvidence(folder, KINDS, operator)
    print(`Fill in ${join(folder, REVIEW)}. Then sign with --key.`)
    return
  }
  const { hash, review, notCompared } = await signRun(folder, KINDS, { key, role, name: operator })
  print(`${chalk.green('✓')} signed as ${role}; the hash of SHA256SUMS is ${hash}`)
  print(...notCompared.map(describeUnverified))
  const { approver, actions } = review
  if (role === 'operator' && approver !== '') print(`· ${approver} has to sign --as approver`)
  const open = actions.filter(({ owner, due }) => owner === '' || due === '').length
  if (open > 0) print(`· corrective actions in ${REVIEW} without an owner or a due date: ${open}`)
}

const describeUnverified = (file: string): string =>
  `${chalk.yellow('?')} ${file} is not verified: it differs from what this version derives, and claims that another version wrote it`

async function verify(folder: string, { signers }: { readonly signers: string }): Promise<void> {
  const { run, review, isSigned, notCompared } = await verifyRun(folder, KINDS, { signers })
  if (!isSigned) throw new WrongInput(`${folder} is not signed`)
  for (const { text } of run.problems) print(`${chalk.red('✗')} ${text}`)
  if (run.problems.length > 0) {
    process.exitCode = 1
    return
  }
  const { operator, approver } = review
  const good = chalk.green('✓')
  print(
    `The drill took place on ${formatRunDate(run.file)}.`,
    `${good} ${describePerson(operator, true)} has signed as operator`,
    approver === ''
      ? '· no approval was required'
      : `${good} ${describePerson(approver, true)} has approved it`,
    `${good} no file was changed; the hash of SHA256SUMS is ${hashChecksumFile(folder)}`,
    `${good} the reported verdicts match the raw files`,
    ...notCompared.map(describeUnverified),
    '',
    `What the run shows: ${summarizeRun(run)}`,
    notCompared.length === 0
      ? `Read ${join(folder, FIRST_PAGE)} first.`
      : `For a report with verified text: ./drill report ${folder} --out FOLDER`,
  )
  if (notCompared.length > 0) process.exitCode = 2
}

type Runs = { readonly project?: string; readonly from: string; readonly signers?: string }

async function report(options: Runs & Period & { readonly out: string }): Promise<void> {
  const { from, signers, out, since, until } = options
  checkPeriod(options)
  const drills = await readDrills(from, KINDS, { signers })
  const coverage = await readCoverage(loadProject(options.project))
  const place = { coverage, folder: dirname(resolve(out)), signers }
  const { html, isGood, summary } = renderPeriodPage(drills, { since, until }, place)
  writeFileSync(out, html)
  print(summary, `report ${out}`)
  process.exitCode = isGood ? 0 : 1
}

async function status(
  scenario: string | undefined,
  { from, project, signers, maxAge }: Runs & { readonly maxAge: number },
): Promise<void> {
  const what = `signed drill${scenario === undefined ? '' : ` with ${scenario}`} that met the project's objectives`
  const coverage = await readCoverage(loadProject(project))
  const drills = await readDrills(from, KINDS, { signers })
  const isEvidence = (run: ScenarioRun) => !wasLooser(run, coverage)
  const { lastGood, bad, open } = assessStanding(drills, scenario, isEvidence)
  const ageMs = lastGood ? Date.now() - Date.parse(lastGood.run.file.started) : Infinity
  print(
    lastGood === undefined
      ? `there is no ${what}`
      : `the last ${what} is ${formatMs(ageMs)} old: ${lastGood.run.folder}`,
    ...bad.map(({ run }) => `${chalk.red('✗')} ${run.folder}: ${summarizeRun(run)}`),
    ...open.map(({ failure }) => `${chalk.red('✗')} not corrected: ${failure}`),
  )
  if (lastGood && signers === undefined)
    say('The signers are not verified: any key counts without --signers.')
  process.exitCode = ageMs <= maxAge && bad.length + open.length === 0 ? 0 : 1
}

function summarizeRun(run: Run): string {
  const { title, sentence, counts } = buildOverview(run)
  return `${title}. ${sentence} ${counts}`.trimEnd()
}

function startOfQuarter(): string {
  const now = new Date()
  const month = now.getUTCMonth() - (now.getUTCMonth() % 3)
  return new Date(Date.UTC(now.getUTCFullYear(), month)).toISOString().slice(0, 10)
}
