import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { Command, Option } from 'commander'
import { findBackup } from '../backup/find-backup.ts'
import { testSnapshot } from '../backup/snapshot-test.ts'
import { inNewFolder } from '../backup/unpack.ts'
import { Clock } from '../lib/time.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Product } from '../record/plan.ts'
import { exitCodeOf } from '../record/run-file.ts'
import { readRun } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import { readUserInputs } from '../run/user-inputs.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import { describeEvent, printVerdict, timeOf } from './print-run.ts'
import { release } from './run-options.ts'
import { stopSignal } from './stop-signal.ts'

type Options = {
  readonly product?: Product
  readonly image?: string
  readonly upgradeTo?: string
  readonly config?: string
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
    .argument('<location>', PLACE)
    .addOption(
      new Option('--product <product>', "default: the backup's own").choices(['openbao', 'vault']),
    )
    .option('--image <reference>', 'the image of your own servers')
    .option(
      '--upgrade-to <release>',
      'open it with this version or image too: can you upgrade?',
      (text) => (/[:/]/.test(text) ? text : release(text)),
    )
    .option('--config <file>', 'with --upgrade-to: does it take the configuration of your servers?')
    .option('--shares-fd <n>', 'file descriptor with unseal or recovery keys, one a line', Number)
    .option('--token-fd <n>', 'file descriptor with a token that is older than the backup', Number)
    .option(
      '--runbook <path>',
      'type your checks: a procedure, or a folder that has check-backup.md',
    )
    .option('--offline', 'pull nothing from a container registry')
    .option('--out <folder>', 'where the folder of the record is made', 'reports')
    .option('--json', 'print JSON')
    .action(run)

async function run(place: string, options: Options): Promise<void> {
  const { product, image, upgradeTo, sharesFd, tokenFd, runbook, offline = false, out } = options
  const { config, json } = options
  if (config !== undefined) {
    if (!upgradeTo) throw new WrongInput('--config needs --upgrade-to RELEASE')
    readUserInputs({ config }) // it says what is wrong with the file
  }
  const signal = stopSignal()
  const procedure = runbook === undefined ? undefined : findChecks(runbook)
  const clock = new Clock()
  await inNewFolder(async (temporary) => {
    const backup = await findBackup(place, temporary).catch((error) => {
      if (error instanceof WrongInput || isBug(error)) throw error
      const why = `not rehearsed, because ${messageOf(error)}`
      throw Object.assign(new Error(why), { exitCode: 2 }) // nobody knows whether there is a backup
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
        if (text !== undefined) process.stdout.write(`${timeOf(event.at)}  ${text}\n`)
      },
    })
    const report = await writeReport(readRun(folder))
    if (json) {
      const { result, because, objectives: checks } = verdict
      const { name: file, snapshot } = backup
      process.stdout.write(
        `${JSON.stringify({ file, ...snapshot, result, because, checks, report }, null, 2)}\n`,
      )
    } else {
      printVerdict(backup.name, verdict)
      process.stdout.write(`\nreport ${report}\n`)
    }
    process.exitCode = signal.aborted ? signal.reason.exitCode : exitCodeOf([verdict], 1)
  })
}

/** @throws {WrongInput} when it cannot be typed. */
function findChecks(path: string): string {
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory()
  const procedure = isFolder ? join(path, 'check-backup.md') : path
  if (isFolder && !existsSync(procedure))
    throw new WrongInput(`there is no check-backup.md in ${path}`)
  findProcedure(procedure)
  return procedure
}
