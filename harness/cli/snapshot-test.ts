import { resolve } from 'node:path'
import { Command, Option } from 'commander'
import { type ChosenBackup, chooseBackup } from '../backup/choose-backup.ts'
import { isUserProject, resolveExpectations } from '../backup/expectations.ts'
import { SNAPSHOT_TEST } from '../backup/kinds.ts'
import { findOwnSeal } from '../backup/own-seal.ts'
import { type CheckProcedure, testSnapshot } from '../backup/snapshot-test.ts'
import { readListenerLimits } from '../backup/upload.ts'
import { inNewFolder } from '../cluster/snapshot/unpack.ts'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { withProgress } from '../lib/progress.ts'
import { say } from '../lib/say.ts'
import { maskCredentials } from '../lib/secret.ts'
import { Clock, parseMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject, type Project } from '../project/project.ts'
import { readConfigFile } from '../project/user-config.ts'
import { readSections } from '../report/content.ts'
import { publishMetrics, renderMetrics, renderResult } from '../report/metrics.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import { resolveRunbook, SNAPSHOT_CHECKS } from '../runbook/user-runbook.ts'
import type { Product } from '../spec/product.ts'
import type { Event } from '../verdict/record/record.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { reportSingleRun } from './kinds.ts'
import { getLocation, type LocationFlags, PLACE, readAccess } from './location-options.ts'
import { print, printText } from './print.ts'
import { describeEvent, formatElapsedPrefix } from './print-run.ts'
import { describeVerdict } from './print-verdict.ts'
import { PROJECT } from './project-option.ts'
import { buildProductOption, parseVersion } from './run-options.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = LocationFlags & {
  readonly product?: Product
  readonly image?: string
  readonly binary?: string
  readonly metrics?: string
  readonly upgradeTo?: string
  readonly vaultConfig?: string
  readonly project?: string
  readonly sharesFd?: number
  readonly tokenFd?: number
  readonly procedure?: string
  readonly maxAge?: number
  readonly random?: true
  readonly accept?: string
  readonly offline?: boolean
  readonly out: string
}

export const snapshotTestCommand = (): Command =>
  new Command('test')
    .description('restore the latest snapshot in an isolated server, and read all of its data')
    .argument('[location]', `${PLACE} (default: backups.location of the project)`)
    .addOption(buildProductOption('default: the product that wrote the snapshot'))
    .option('--image <reference>', 'the container image of your servers')
    .addOption(
      new Option(
        '--binary <program>',
        'on Linux, use this vault or bao binary, and no Docker',
      ).conflicts(['image', 'upgradeTo']),
    )
    .option(
      '--upgrade-to <release>',
      'after the restore, test an upgrade to this version or image',
      (text) => (/[:/]/.test(text) ? text : parseVersion(text)),
    )
    .option(
      '--vault-config <file>',
      'the configuration of your servers, for the seal and the listener (default: server.config)',
    )
    .option(
      '--shares-fd <n>',
      'file descriptor with unseal or recovery keys: one per line, or the output of "operator init"',
      Number,
    )
    .option('--token-fd <n>', 'file descriptor with a token older than the snapshot', Number)
    .option(
      '--procedure <file>',
      `your checks of the restored data (default: ${SNAPSHOT_CHECKS} of the project's runbook)`,
    )
    .option(
      '--max-age <duration>',
      'fail if the snapshot is older (default without --random: the RPO, or 25h)',
      parseMs,
    )
    .option('--random', 'test a random older backup instead of the newest')
    .option('--accept <run>', 'accept the data change that made this earlier test fail')
    .option(
      '--metrics <file or URL>',
      'also write Prometheus metrics, or send them to a Pushgateway',
    )
    .option('--offline', 'pull nothing from a container registry')
    .option('--out <folder>', 'where to create the folder of the run', 'reports')
    .addOption(PROJECT)
    .action(runAndPublish)

/** Runs the test, and replaces the metrics of the last one however it ends. */
async function runAndPublish(named: string | undefined, options: Options): Promise<void> {
  const { metrics: place, project = '.' } = options
  if (place === undefined) return void (await runTest(named, options))
  const publish = (metrics: string): Promise<boolean> =>
    publishMetrics(place, metrics).then(
      () => true,
      (error) => {
        say(`the metrics were not published: ${getErrorMessage(error)}`)
        return false
      },
    )
  // The location may not be known yet, but node_exporter needs different labels in each file.
  const location = maskCredentials(named ?? resolve(project))
  const labels = { scenario: SNAPSHOT_TEST.name, location }
  await publish(renderResult(labels, 'missing')) // this remains if the test is killed
  const run = await runTest(named, options).catch(async (error) => {
    await publish(renderResult(labels, error.exitCode === 2 ? 'inconclusive' : 'error'))
    throw error
  })
  if (!(await publish(renderMetrics(run)))) process.exitCode ||= 10
}

async function runTest(named: string | undefined, options: Options) {
  const { offline = false, vaultConfig } = options
  const project = loadProject(options.project)
  const place = named ?? getLocation(project)
  const config = vaultConfig ?? project.server.config
  const userConfig = config === undefined ? undefined : readConfigFile(config)
  const limits = readListenerLimits(userConfig)
  const access = readAccess(place, options, project)
  const signal = createStopSignal()
  const procedure = findUserChecks(options.procedure, project)
  if (procedure && options.binary) {
    throw new WrongInput(
      `your checks in ${procedure.path} can run only in a container; leave out --binary`,
    )
  }
  const clock = new Clock()
  return inNewFolder(async (temporary) => {
    const how = { ...access, isRandom: options.random ?? false, isNamed: named !== undefined }
    const backup = await findBackup(place, temporary, how)
    const expected = await resolveExpectations(backup, { ...options, ...access, place, project })
    const ownProject = isUserProject(project) ? project : undefined
    const { folder, verdict, explain } = await testSnapshot({
      ...options,
      backup,
      expected,
      ownSeal: findOwnSeal(userConfig, ownProject, expected.facts.expected?.baselines ?? []),
      location: place,
      clock,
      declared: { ...project.server, place: project.citeKey(['server', 'version']) },
      config,
      limits,
      procedure,
      offline,
      options: process.argv.slice(2),
      signal,
      onEvent: printEvent,
    })
    const { run, scenario, report } = await reportSingleRun(folder, signal)
    const explained = { ...scenario, verdict: explain() }
    const sections = await readSections(explained)
    const title = formatSnapshotTitle(backup.name, verdict)
    printText(...describeVerdict(title, explained.verdict, sections), '', `report ${report}`)
    return run
  })
}

/** Chooses the backup, and prints the skipped files. @throws with exit code 2 if there is none */
async function findBackup(...args: Parameters<typeof chooseBackup>): Promise<ChosenBackup> {
  const find = () => chooseBackup(...args)
  const backup = await withProgress('Read the snapshot', find).catch((error) => {
    if (error instanceof WrongInput || isBug(error)) throw error
    const why = `not tested, because ${getErrorMessage(error)}`
    throw Object.assign(new Error(why), { exitCode: 2 }) // inconclusive: a good snapshot may exist
  })
  for (const { name, is } of backup.skipped) say(`skipped ${name}: ${is}`)
  return backup
}

/** Prints steps, notes and the output of a failed step. The verdict shows everything else. */
function printEvent(event: Event): void {
  const isFailedStep = event.type === 'error' && event.kind === 'step-failed'
  if (event.type !== 'step' && event.type !== 'note' && !isFailedStep) return
  const text = describeEvent(event)
  if (text !== undefined) print(`${formatElapsedPrefix(event.at)}  ${text}`)
}

/** Formats the verdict's title: `vault.snap, 200 days old`. */
function formatSnapshotTitle(name: string, { objectives }: Verdict): string {
  const age = objectives.find(({ kind }) => kind === 'snapshot-age')
  return age?.value === undefined ? name : `${name}, ${age.measured} old`
}

/**
 * Returns the user's checks: the named file, or else the project's procedure for them, if it has one.
 * @throws {WrongInput} when the procedure is missing or invalid
 */
function findUserChecks(file: string | undefined, project: Project): CheckProcedure | undefined {
  const runbook = resolveRunbook(project)
  if (file === undefined && runbook.procedures[SNAPSHOT_CHECKS] === undefined) return undefined
  const name = file ?? SNAPSHOT_CHECKS
  return { name, runbook, path: findProcedure(name, { runbook }).path }
}
