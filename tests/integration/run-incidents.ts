import { KINDS } from '../../harness/cli/kinds.ts'
import type { DrillRecord } from '../../harness/drill/record/plan.ts'
import { readPlan, readRecord } from '../../harness/verdict/record/read-record.ts'
import { runDrill } from '../support/run-drill.ts'

/** Runs a scenario of `incidents/`, and also returns its record. */
export async function runIncidents(scenario: string) {
  const run = await runDrill(scenario, '--project', 'tests/integration/incidents')
  const record = await readRecord(run.folder, readPlan(run.folder, KINDS).kind)
  return { ...run, record: record as DrillRecord }
}
