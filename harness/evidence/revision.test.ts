import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { HEADER, HOST, writeRecord } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { DRILL } from '../drill/kind.ts'
import type { DrillRecord } from '../drill/record/plan.ts'
import { RunFolder } from '../runner/run-folder.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { listFindings } from './corrective-actions.ts'
import { withFailures, writeReview } from './review.ts'
import { describeRevision } from './revision.ts'
import { verifyRun } from './verify.ts'

const out = mkdtempSync(join(tmpdir(), 'revision-'))
afterAll(() => rmSync(out, { recursive: true }))

type Stored = readonly [record: DrillRecord, revise?: (verdict: Verdict) => Partial<Verdict>]

/** Writes a run of another version, whose verdicts differ from today's by `revise`. */
function writeOtherRun(...attempts: readonly [Stored, ...Stored[]]): string {
  const run = RunFolder.create(DRILL, out, 'run', HEADER, [attempts[0][0].plan])
  for (const plan of run.plans) {
    for (const [record, revise] of attempts) {
      writeRecord(run.begin(plan, HOST), record)
      const verdict = judgeRun({ ...record, plan })
      run.end(plan, { ...verdict, ...revise?.(verdict) })
    }
  }
  run.close([])
  return run.path
}

const check = (holds: boolean, minute = 0) =>
  checkRecord('one', { holds, started: `2026-01-18T02:0${minute}:00.000Z` })
const failed = () => ({ result: 'failed', reasons: ['check'] }) as const

test('a failure gets no second attempt by a forged verdict, also in a run of another commit', async () => {
  const folder = writeOtherRun([check(false), () => ({ runAgainAlone: true })], [check(true, 5)])
  const drill = await verifyRun(folder, KINDS)
  expect(drill.run.file).toMatchObject({ exitCode: 1, scenarios: [{ result: 'failed' }] })
  expect(drill.revisions).toMatchObject([{ derived: 'failed', isOtherResult: true }])
})

test.each([
  ['passed', check(true)],
  [
    'inconclusive',
    checkRecord('one', { events: [{ type: 'doubt', kind: 'input-changed', text: 'a' }] }),
  ],
])('a recorded failure counts, although this version derives %s', async (derived, record) => {
  const drill = await verifyRun(writeOtherRun([record, failed]), KINDS)
  expect(drill.run).toMatchObject({ problems: [], file: { exitCode: 1 } })
  expect(drill.run.scenarios[0]?.verdict).toMatchObject(failed())
  expect(drill.revisions.map(describeRevision)).toEqual([
    `one was recorded as failed, and this version derives ${derived}; the recorded failure still counts`,
  ])
  expect(listFindings([drill])).toHaveLength(1)
})

test('a first attempt that now passes does not hide the failure of the second', async () => {
  const unclear = () => ({ result: 'inconclusive', runAgainAlone: true }) as const
  const { run } = await verifyRun(writeOtherRun([check(true), unclear], [check(false, 5)]), KINDS)
  expect(run.file).toMatchObject({ exitCode: 1, scenarios: [{ result: 'failed' }] })
})

test('a flaky scenario stays flaky, although its first attempt now passes', async () => {
  const missed = () => ({ ...failed(), runAgainAlone: true })
  const { run } = await verifyRun(writeOtherRun([check(true), missed], [check(true, 5)]), KINDS)
  expect(run.file.scenarios).toMatchObject([{ result: 'flaky' }])
})

test('a recorded miss of the RTO stays in its objective, and in the time that an audit judges', async () => {
  const miss = { result: 'missed', reason: 'slow-recovery', value: 7_200_000 } as const
  const folder = writeOtherRun([
    readKeptRun('full-restore'),
    ({ objectives }) => ({
      ...failed(),
      objectives: objectives.map((each) => (each.id === 'recovery' ? { ...each, ...miss } : each)),
    }),
  ])
  const { verdict } = (await verifyRun(folder, KINDS)).run.scenarios[0] ?? {}
  expect(verdict?.objectives.find(({ id }) => id === 'recovery')).toMatchObject({
    ...miss,
    measured: '2 h',
  })
  expect(verdict?.disasters).toMatchObject([{ rto: { result: 'missed' }, rpo: { result: 'met' } }])
})

test.each([
  ['a step', undefined],
  ['the consistency', 'consistency'],
])('a recorded failure of %s proves no time in an audit', async (_, missedId) => {
  const folder = writeOtherRun([
    readKeptRun('full-restore'),
    ({ objectives }) => ({
      ...failed(),
      objectives: objectives.map((each) =>
        each.id === missedId ? { ...each, result: 'missed' } : each,
      ),
    }),
  ])
  const { verdict } = (await verifyRun(folder, KINDS)).run.scenarios[0] ?? {}
  const missed = { result: 'missed' }
  expect(verdict?.disasters).toMatchObject([{ rto: missed, rpo: missed }])
})

test('a review still explains its failure when this version finds more objectives missed', async () => {
  const folder = writeOtherRun([check(false), () => ({ objectives: [] })])
  const judge = (record: DrillRecord) => ({ ...DRILL.judge(record), objectives: [] })
  const { run } = await verifyRun(folder, [{ ...DRILL, judge }])
  writeReview(run, withFailures(run, []))
  const path = join(folder, 'review.md')
  writeFileSync(path, readFileSync(path, 'utf8').replace('| | | |', '| Repair it | Ada | done |'))
  const drill = await verifyRun(folder, KINDS)
  expect(readFileSync(path, 'utf8')).not.toContain(drill.review.actions[0]?.id)
  const findings = listFindings([{ ...drill, isSigned: true }])
  expect(findings).toMatchObject([
    { action: 'Repair it', failed: [{ folder: join(folder, 'one') }] },
  ])
})

test.each([
  ['the failover of a failed run', 'failover', failed(), 'missed'],
  ['an informational objective', 'failover-informational', failed(), 'met'],
  ['the failover of an inconclusive run', 'failover', { result: 'inconclusive' }, 'met'],
] as const)('a recorded miss of %s', async (_, id, result, expected) => {
  const folder = writeOtherRun([
    readKeptRun('nightly-leader-crash'),
    ({ objectives }) => ({
      ...result,
      // Without a missed limit, a failure would count against every time.
      objectives: [
        {
          id: 'dns',
          kind: 'dns',
          label: 'DNS',
          measured: '',
          isInformational: false,
          result: 'missed',
        },
        ...objectives.map((each) =>
          each.id === id ? { ...each, result: 'missed' as const } : each,
        ),
      ],
    }),
  ])
  const { verdict } = (await verifyRun(folder, KINDS)).run.scenarios[0] ?? {}
  expect(verdict?.disasters).toMatchObject([{ failover: { result: expected } }])
  expect(verdict?.objectives.find((each) => each.id === 'failover')?.result).toBe(expected)
  expect(verdict?.objectives.find((each) => each.id === 'consistency')?.result).toBe('met')
})
