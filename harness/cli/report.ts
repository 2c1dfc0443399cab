import { pathToFileURL } from 'node:url'
import { Command, Option } from 'commander'
import { writeRunPage } from '../evidence/pages.ts'
import { listReviewSections } from '../evidence/review-sections.ts'
import { describeRevision } from '../evidence/revision.ts'
import { isInvalid, type VerifiedRun, verifyRun } from '../evidence/verify.ts'
import { say } from '../lib/say.ts'
import { StorageFailed } from '../lib/storage.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { announce, readNotifyAddress } from '../report/announce.ts'
import { publishMetrics, renderMetrics } from '../report/metrics.ts'
import { addInterruptedAttempts } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import { RunFolder } from '../runner/run-folder.ts'
import { mergeRuns } from '../verdict/record/run-file.ts'
import { openInBrowser } from './browser.ts'
import { KINDS } from './kinds.ts'
import { printText } from './print.ts'
import { describeSummary } from './print-summary.ts'

type Options = {
  readonly open?: true
  readonly out?: string
  readonly metrics?: string
  readonly notify?: true
}

export const reportCommand = (): Command =>
  new Command('report')
    .description('judge a run again, and write its HTML, Markdown and JUnit reports')
    .argument('[folder...]', 'a run, or several shards with --out', ['reports/latest'])
    .option('--open', 'open the HTML report in your browser')
    .option('--out <folder>', 'write to this folder instead of into the run')
    .option('--notify', 'send the result to the webhook in the variable DRILL_NOTIFY')
    .addOption(
      new Option('--metrics <file or URL>', 'write only Prometheus metrics').conflicts('open'),
    )
    .action(report)

async function report(folders: readonly string[], options: Options): Promise<void> {
  const { out, metrics, notify, open } = options
  const address = notify ? readNotifyAddress() : undefined
  const folder = folders.length > 1 ? await merge(folders, out) : (folders[0] as string)
  await RunFolder.endKilledRun(folder, KINDS)
  const verified = await verifyRun(folder, KINDS)
  const { run, revisions } = verified
  if (metrics !== undefined && run.file.quick) {
    throw new WrongInput(
      `${folder} is a quick run, whose metrics would replace those of a real drill; name a run without --quick`,
    )
  }
  if (metrics === undefined) {
    const path = await provideReport(verified, options)
    const summary = describeSummary(run, { columns: process.stdout.columns })
    printText(...summary, `report ${path}`)
    if (open) await openInBrowser(pathToFileURL(path).href)
  } else await publishMetrics(metrics, renderMetrics(run))
  await announce(run, address)
  for (const each of revisions) if (each.isOtherResult) say(describeRevision(each))
  for (const { text } of run.problems) say(`the run does not count: ${text}`)
  const { exitCode = 2 } = run.file
  process.exitCode = exitCode || (run.problems.length > 0 ? 2 : 0)
}

/**
 * Writes the reports, and returns the path of the HTML report. Nothing may be written into a signed
 * run, and its stored page may be forged, so `--open` gets a new page in a temporary folder.
 */
async function provideReport(verified: VerifiedRun, { open, out }: Options): Promise<string> {
  const { run, review, isSigned } = verified
  if (!isSigned || !open || out !== undefined) {
    const whole = await addInterruptedAttempts(run, KINDS)
    return writeReport(whole, out, isSigned ? listReviewSections(run, review) : []).catch(
      suggestFolder,
    )
  }
  if (isInvalid(verified)) {
    const reasons = run.problems.map(({ text }) => `\n  ${text}`).join('')
    throw new WrongInput(
      `${run.folder} failed verification, so its report is not opened:${reasons}\nTo build a report from the unverified files anyway, add --out FOLDER`,
    )
  }
  say('The signers are not verified: "vault-drill evidence verify" shows who has signed.')
  return writeRunPage(verified, false)
}

/** Merges shards after verifying each, because merging would hide an edited `run.json`. */
async function merge(folders: readonly string[], out: string | undefined): Promise<string> {
  if (out === undefined)
    throw new WrongInput(
      'to merge several runs, name a new folder for the merged run: --out FOLDER',
    )
  for (const folder of folders) {
    const shard = await verifyRun(folder, KINDS)
    if (!isInvalid(shard)) continue
    const lines = shard.run.problems.map(({ text }) => `\n  ${text}`)
    throw new WrongInput(`${folder} failed verification, so nothing was merged:${lines.join('')}`)
  }
  mergeRuns(folders, out, KINDS)
  return out
}

/** Rethrows a write error with a hint to use `--out`. The run may be on read-only storage. */
function suggestFolder(error: unknown): never {
  if (!(error instanceof StorageFailed)) throw error
  throw error.withHint('To write the reports elsewhere, add --out FOLDER')
}
