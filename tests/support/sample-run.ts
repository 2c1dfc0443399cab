import { KINDS } from '../../harness/cli/kinds.ts'
import { type Run, readRun } from '../../harness/report/read-run.ts'
import { readKeptRun } from './kept-run.ts'
import { writeRun } from './write-run.ts'

/** Writes the real run of `bad-day` that the README and the sample report show, and reads it. */
export function writeSampleRun(reports: string): Promise<Run> {
  const record = readKeptRun('bad-day-passed')
  return readRun(writeRun(reports, [record], record.header), KINDS)
}
