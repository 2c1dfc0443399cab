import { resolve } from 'node:path'
import { Command } from 'commander'
import { findRecoveryPoints } from '../backup/judge/recovery-points.ts'
import { SNAPSHOT_RPO } from '../backup/kinds.ts'
import { measureRpo } from '../backup/measure-rpo.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { say } from '../lib/say.ts'
import { maskCredentials } from '../lib/secret.ts'
import { joinReason } from '../lib/sentence.ts'
import { parseMs } from '../lib/time.ts'
import { loadProject } from '../project/project.ts'
import { readSections } from '../report/content.ts'
import { publishMetrics, renderMetrics, renderResult } from '../report/metrics.ts'
import { readEvents } from '../report/read-run.ts'
import { ofType } from '../verdict/record/find-events.ts'
import { reportSingleRun } from './kinds.ts'
import { getLocation, type LocationFlags, readAccess } from './location-options.ts'
import { printJson, printText } from './print.ts'
import { describeVerdict } from './print-verdict.ts'
import { PROJECT } from './project-option.ts'
import { createStopSignal } from './stop-signal.ts'

type Options = LocationFlags & {
  readonly period?: number
  readonly metrics?: string
  readonly project?: string
  readonly out: string
  readonly json?: true
}

export const snapshotRpoCommand = (): Command =>
  new Command('rpo')
    .description('measure the RPO from the files of a backup location; needs no keys and no Docker')
    .argument('[location]', 'a folder or a bucket (default: backups.location of the project)')
    .option('--period <duration>', 'how far back to look for gaps (default: 7d)', parseMs)
    .option('--metrics <file or URL>', 'also write Prometheus metrics')
    .option('--out <folder>', 'where to create the folder of the run', 'reports')
    .addOption(PROJECT)
    .option('--json', 'print JSON')
    .action(measureOrPublishError)

/** The metrics of the last pass must not outlive a location that is gone. */
async function measureOrPublishError(named: string | undefined, options: Options): Promise<void> {
  const { metrics, project = '.' } = options
  try {
    await measure(named, options)
  } catch (error) {
    // The location may not be known yet, but node_exporter needs different labels in each file.
    const location = maskCredentials(named ?? resolve(project))
    const result = renderResult({ scenario: SNAPSHOT_RPO.name, location }, 'error')
    if (metrics !== undefined) {
      await publishMetrics(metrics, result).catch((cause) => {
        say(`the metrics were not published: ${getErrorMessage(cause)}`)
      })
    }
    throw error
  }
}

async function measure(named: string | undefined, options: Options): Promise<void> {
  const { period: periodMs, metrics, out, json } = options
  const project = loadProject(options.project)
  const location = named ?? getLocation(project)
  const access = readAccess(location, options, project)
  const signal = createStopSignal()
  const request = { location, access, project, periodMs, out, options: process.argv.slice(2) }
  const folder = await measureRpo({ ...request, signal })
  const { run, scenario, verdict, report } = await reportSingleRun(folder, signal)
  if (metrics !== undefined) await publishMetrics(metrics, renderMetrics(run))
  if (json) {
    const { result, reasons, objectives, caveats } = verdict
    const events = await readEvents(scenario)
    const { downloads } = findRecoveryPoints(events, 'primary')?.listing ?? {}
    const protection = Object.fromEntries(
      ofType(events, 'listing').map((listing) => [listing.role, listing.protection]),
    )
    const outcome = { result, because: joinReason(verdict), reasons, objectives, caveats }
    printJson({ location, ...outcome, downloads, protection, report })
  } else {
    const sections = await readSections(scenario)
    printText(...describeVerdict(location, verdict, sections), '', `report ${report}`)
  }
}
