import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { Command, Option } from 'commander'
import { findBackup } from '../backup/find-backup.ts'
import { testSnapshot } from '../backup/snapshot-test.ts'
import { inNewFolder } from '../backup/unpack.ts'
import { Clock } from '../lib/time.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { DEFAULT_PROJECT, loadProject, type Project } from '../project/project.ts'
import type { Product } from '../record/plan.ts'
import { exitCodeOf } from '../record/run-file.ts'
import { readRun } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import { readUserInputs } from '../run/user-inputs.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import { print, printJson } from './print.ts'
import { describeEvent, timeOf } from './print-run.ts'
import { describeVerdict } from './print-verdict.ts'
import { release } from './run-options.ts'
import { stopSignal } from './stop-signal.ts'

type Options = {
  readonly product?: Product
  readonly image?: string
  readonly upgradeTo?: string
  readonly vaultConfig?: string
  readonly project?: string
  readonly sharesFd?: number
  readonly tokenFd?: number
  readonly runbook?: string
  readonly offline?: boolean
  readonly out: string
  readonly json?: true
}

export const PLACE = 'a file, a folder, s3://bucket/prefix, or - for standard input'

export const snapshotTestCommand = (): Command =>
  new Command('test')
    .description('restore the latest snapshot in an isolated server, and read its secrets')
    .argument('[location]', `${PLACE} (default: backups.location of the project)`)
    .addOption(
      new Option('--product <product>', 'default: the one that wrote the snapshot').choices([
        'openbao',
        'vault',
      ]),
    )
    .option('--image <reference>', 'the container image of your servers')
    .option(
      '--upgrade-to <release>',
      'then start this version or image on the same data',
      (text) => (/[:/]/.test(text) ? text : release(text)),
    )
    .option(
      '--vault-config <file>',
      'with --upgrade-to: the configuration that it must accept (default: server.config)',
    )
    .option('--shares-fd <n>', 'file descriptor with unseal or recovery keys, one per line', Number)
    .option(
      '--token-fd <n>',
      'file descriptor with a token that is older than the snapshot',
      Number,
    )
    .option(
      '--runbook <path>',
      'run your checks: a procedure, or a folder that has check-backup.md',
    )
    .option('--offline', 'pull nothing from a container registry')
    .option('--out <folder>', 'where to create the folder of the run', 'reports')
    .option('--project <file>', 'the project file (default: the nearest vault-drill.yaml)')
    .option('--json', 'print JSON')
    .action(run)

async function run(named: string | undefined, options: Options): Promise<void> {
  const { product, image, upgradeTo, sharesFd, tokenFd, runbook, offline = false, out } = options
  const { vaultConfig, json } = options
  if (vaultConfig && !upgradeTo) throw new WrongInput('--vault-config needs --upgrade-to RELEASE')
  const project = loadProject(options.project)
  const place = named ?? locationOf(project)
  const config = upgradeTo && (vaultConfig ?? project.server.config)
  if (config !== undefined) readUserInputs({ config }) // it says what is wrong with the file
  const signal = stopSignal()
  const procedure = runbook === undefined ? undefined : findChecks(runbook)
  const clock = new Clock()
  await inNewFolder(async (temporary) => {
    const backup = await findBackup(place, temporary).catch((error) => {
      if (error instanceof WrongInput || isBug(error)) throw error
      const why = `not tested, because ${messageOf(error)}`
      throw Object.assign(new Error(why), { exitCode: 2 }) // inconclusive: a good snapshot may exist
    })
    for (const { name, is } of backup.skipped) {
      process.stderr.write(`skipped ${name}: ${is}\n`)
    }
    const { folder, verdict } = await testSnapshot({
      backup,
      location: place,
      clock,
      product,
      image,
      upgradeTo,
      config,
      keys: { sharesFd, tokenFd },
      procedure,
      offline,
      out,
      options: process.argv.slice(2),
      signal,
      onEvent: (event) => {
        // The verdict has all the rest.
        if (json || (event.type !== 'step' && event.type !== 'note')) return
        const text = describeEvent(event)
        if (text !== undefined) print(`${timeOf(event.at)}  ${text}`)
      },
    })
    const report = await writeReport(readRun(folder))
    if (json) {
      const { result, because, objectives: checks } = verdict
      const { name: file, snapshot } = backup
      printJson({ file, ...snapshot, result, because, checks, report })
    } else print(...describeVerdict(backup.name, verdict), '', `report ${report}`)
    process.exitCode = signal.aborted ? signal.reason.exitCode : exitCodeOf([verdict], 1)
  })
}

/** @throws {WrongInput} for the default: that example bucket may belong to a stranger */
function locationOf({ backups: { location }, placeOf }: Project): string {
  if (location === DEFAULT_PROJECT.backups.location) {
    throw new WrongInput(`name ${PLACE}; or set backups.location in vault-drill.yaml`)
  }
  process.stderr.write(`testing ${location} (${placeOf(['backups', 'location'])})\n`)
  return location
}

/** @throws {WrongInput} when the procedure is missing or invalid */
function findChecks(path: string): string {
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory()
  const procedure = isFolder ? join(path, 'check-backup.md') : path
  if (isFolder && !existsSync(procedure))
    throw new WrongInput(`there is no check-backup.md in ${path}`)
  findProcedure(procedure)
  return procedure
}
