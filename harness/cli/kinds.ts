import { SNAPSHOT_RPO, SNAPSHOT_TEST } from '../backup/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import { readRun } from '../report/read-run.ts'
import type { RunKind, ScenarioRun } from '../report/run-kind.ts'
import { blameStorage, writeOwnReport } from '../runner/storage-failure.ts'
import { chooseExitCode } from '../verdict/record/run-file.ts'
import { WATCH } from '../watch/kind.ts'

/** All kinds of run. A command that reads arbitrary run folders passes this table down. */
export const KINDS: readonly RunKind[] = [DRILL, WATCH, SNAPSHOT_TEST, SNAPSHOT_RPO]

/** Writes the reports of a watch, a snapshot test or an RPO measurement, and sets the exit code. */
export async function reportSingleRun(folder: string, signal?: AbortSignal) {
  const run = await readRun(folder, KINDS).catch(blameStorage)
  const [scenario] = run.scenarios as [ScenarioRun]
  const report = await writeOwnReport(run, signal)
  const { verdict } = scenario
  process.exitCode = signal?.aborted ? signal.reason.exitCode : chooseExitCode([verdict], 1)
  return { run, scenario, verdict, report }
}
