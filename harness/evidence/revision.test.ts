import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { HEADER, HOST, writeRecord } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import { RunFolder } from '../runner/run-folder.ts'
import { verifyRun } from './verify.ts'

const out = mkdtempSync(join(tmpdir(), 'second-attempt-'))
afterAll(() => rmSync(out, { recursive: true }))

test('a failure gets no second attempt by a forged verdict, also in a run of another commit', async () => {
  const failed = checkRecord('one', { holds: false, started: '2026-01-18T02:00:00.000Z' })
  const passed = checkRecord('one', { holds: true, started: '2026-01-18T02:10:00.000Z' })
  const run = RunFolder.create(DRILL, out, 'run', HEADER, [failed.plan])
  for (const plan of run.plans) {
    writeRecord(run.begin(plan, HOST), failed)
    run.end(plan, { ...judgeRun({ ...failed, plan }), runAgainAlone: true })
    writeRecord(run.begin(plan, HOST), passed)
    run.end(plan, judgeRun({ ...passed, plan }))
  }
  run.close([])
  const drill = await verifyRun(run.path, KINDS)
  expect(drill.run.file).toMatchObject({ exitCode: 1, scenarios: [{ result: 'failed' }] })
  expect(drill.revisions).toMatchObject([{ derived: 'failed', isOtherResult: true }])
})
