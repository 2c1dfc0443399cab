import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { checkRecord, snapshotTestRecord } from '../../tests/support/check-record.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import type { SnapshotPlan } from '../backup/record/plan.ts'
import { KINDS } from '../cli/kinds.ts'
import { readRun } from '../report/read-run.ts'
import type { RunRecord } from '../verdict/record/read-record.ts'
import type { EventBody } from '../verdict/record/record.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { type CorrectiveAction, listFindings } from './corrective-actions.ts'
import type { VerifiedRun } from './verify.ts'

type Reviewed = Pick<VerifiedRun, 'run' | 'review'>

import { readReview } from './review.ts'
import { CLAUSES, showsFacts } from './standards.ts'

const home = mkdtempSync(join(tmpdir(), 'corrections-'))
afterAll(() => rmSync(home, { recursive: true }))

async function drillOf(record: RunRecord, header: Partial<RunHeader> = {}): Promise<Reviewed> {
  const run = await readRun(writeRun(home, [record], header), KINDS)
  const review = readReview(run)
  const actions = review.actions.map((row) => ({ ...row, action: 'Repair it' }))
  return { run, review: { ...review, actions } }
}

const listOpenActions = (drills: readonly Reviewed[]) =>
  listFindings(drills.map((each) => ({ ...each, isSigned: true }))).filter(
    ({ closedBy }) => closedBy === undefined,
  )

const withRows = (drill: Reviewed, actions: readonly CorrectiveAction[]): Reviewed => ({
  ...drill,
  review: { ...drill.review, actions },
})

const BACKUP = {
  name: 's3://a/2.snap',
  sha256: 'ab',
  savedAt: '2026-01-17T00:00:00Z',
  peers: ['a'],
  policies: [],
  skipped: [],
  by: 'ada',
}
const check = (id: string): EventBody => ({
  type: 'check',
  kind: 'fact',
  id,
  title: 'any words',
  expected: '',
  saw: '',
  outcome: 'met',
})

describe('the corrective action of a failed snapshot test with --upgrade-to', () => {
  const settings = { location: 's3://a/', upgradeTo: '2.7.0' }
  type Change = {
    plan?: Partial<SnapshotPlan>
    header?: Partial<RunHeader>
    events?: readonly EventBody[]
  }
  const snapshotTest = (
    holds: boolean,
    { plan, header, events = [check('secrets-read')] }: Change,
  ) =>
    drillOf(snapshotTestRecord({ backup: BACKUP, ...plan }, { holds, events }), {
      settings,
      ...header,
    })

  test.each<[string, Change, open: number]>([
    ['ends when the same passes', {}, 0],
    [
      'ends with a newer backup',
      { plan: { backup: { ...BACKUP, savedAt: '2026-01-18T00:00:00Z' } } },
      0,
    ],
    ['ends on a newer release', { plan: { version: '2.6.10' } }, 0],
    ['stays open on an older release', { plan: { version: '2.5.0' } }, 1],
    ['stays open on another product', { plan: { product: 'vault' } }, 1],
    [
      'stays open after a plain snapshot test',
      { header: { settings: { location: 's3://a/' } } },
      1,
    ],
    [
      'stays open after another upgrade',
      { header: { settings: { ...settings, upgradeTo: '2.6.2' } } },
      1,
    ],
    [
      'stays open with another bucket',
      { header: { settings: { ...settings, location: 's3://b/' } } },
      1,
    ],
    [
      'stays open with a backup of other nodes',
      { plan: { backup: { ...BACKUP, peers: ['b'] } } },
      1,
    ],
    [
      'stays open with an older backup',
      { plan: { backup: { ...BACKUP, savedAt: '2025-01-01T00:00:00Z' } } },
      1,
    ],
    ['stays open when the secrets are not read again', { events: [] }, 1],
    [
      "stays open after a user's scenario of that name",
      { header: { userScenarios: ['snapshot-test'] } },
      1,
    ],
  ])('%s', async (_, change, open) => {
    expect(
      listOpenActions([await snapshotTest(false, {}), await snapshotTest(true, change)]),
    ).toHaveLength(open)
  })
})

describe('a corrective action', async () => {
  const failed = await drillOf(checkRecord('one', { holds: false }))
  const rows = (change: Partial<CorrectiveAction>) =>
    failed.review.actions.map((row) => ({ ...row, ...change }))
  const passed = await drillOf(checkRecord('one'))
  const other = await drillOf(checkRecord('two'))
  const unexplained = withRows(failed, rows({ action: '' }))

  test.each<[string, readonly Reviewed[], open: number]>([
    [
      'ends when its scenario passes, however its row is worded',
      [withRows(failed, rows({ failure: 'the key' })), passed],
      0,
    ],
    [
      'stays open when its row names a scenario that passes',
      [withRows(failed, rows({ failure: 'two: x' })), other],
      1,
    ],
    [
      'that was added by hand stays open when a scenario passes',
      [withRows(other, rows({ id: '' })), passed],
      1,
    ],
    [
      'stays open when the drill that failed says "done"',
      [withRows(failed, rows({ due: 'done' }))],
      1,
    ],
    [
      'stays open when a later review says "done by 1 March"',
      [failed, withRows(other, rows({ due: 'done by 1 March' }))],
      1,
    ],
    ['stays open after a pass, if no review states it', [unexplained, passed], 1],
    ['ends with a pass whose review states it', [unexplained, withRows(passed, rows({}))], 0],
    [
      'stays open when a later review says only "done"',
      [unexplained, withRows(other, rows({ action: '', due: 'done' }))],
      1,
    ],
    ['ends when a later review says "done"', [failed, withRows(other, rows({ due: 'done' }))], 0],
  ])('%s', (_, drills, open) => {
    expect(listOpenActions(drills)).toHaveLength(open)
  })

  test.each([
    ['ends when its scenario passes with the same limit', 1, 0],
    ['stays open when it passes with a looser limit', 2, 1],
  ])('%s', async (_, factor, open) => {
    const { plan, events, ...record } = readKeptRun('made-leader-crash-passed')
    const objectives = plan.objectives.map((each) =>
      each.kind === 'recovery' ? { ...each, withinMs: factor * each.withinMs } : each,
    )
    const withCheck = (holds: boolean) => [
      ...events,
      {
        at: 0,
        type: 'check',
        kind: 'fact',
        title: 'a',
        expected: '',
        saw: '',
        outcome: holds ? 'met' : 'missed',
      } as const,
    ]
    const drills = [
      await drillOf({ ...record, plan, events: withCheck(false) }),
      await drillOf({ ...record, plan: { ...plan, objectives }, events: withCheck(true) }),
    ]
    expect(listOpenActions(drills)).toHaveLength(open)
  })
})

describe('a drill', () => {
  const said = {
    operator: 'a',
    approver: 'b',
    others: '',
    reason: 'c',
    reportedTo: 'd',
  }
  const supportedBy = async (record: RunRecord, header?: Partial<RunHeader>) => {
    const { run, review } = await drillOf(record, header)
    return CLAUSES.filter(({ needs }) =>
      run.scenarios.some((each) => showsFacts(needs, each, { ...review, ...said })),
    ).map(({ name }) => name)
  }
  const step = (change: object = {}) =>
    checkRecord('one', {
      events: [
        {
          type: 'step',
          procedure: 'team/a.md',
          origin: 'user',
          number: 1,
          title: 'A',
          from: 0,
          to: 0,
          outcome: 'done',
          ...change,
        },
      ],
    })
  const snapshotTest = (...events: readonly EventBody[]) =>
    snapshotTestRecord({ backup: BACKUP }, { events })
  const worded = {
    type: 'check',
    kind: 'fact',
    title: 'nothing else; secrets can be read',
    expected: '',
    saw: '',
    outcome: 'met',
  } as const
  const FULL = 'NIST SP 800-53 Rev. 5, CP-4(3), (4)'

  test.each<[what: string, requirement: string, record: RunRecord, header?: Partial<RunHeader>]>([
    ['with a similar name', FULL, checkRecord('instead-of-full-restore')],
    [
      "of the user's with the same name",
      FULL,
      checkRecord('full-restore'),
      { userScenarios: ['full-restore'] },
    ],
    ['that failed', FULL, checkRecord('full-restore', { holds: false })],
    [
      'with a similar name',
      'Regulation 2024/1774, art. 25(2)(c)',
      checkRecord('region:failback-2'),
    ],
    ['with a built-in procedure', 'SOC 2, A1.3', step({ origin: 'built-in' })],
    ['whose user steps were all skipped', 'SOC 2, A1.3', step({ outcome: 'skipped' })],
    ['whose check only has the words', 'DORA, art. 12(3)', snapshotTest(worded)],
    ['whose check only has the words', 'SOC 2, A1.3, backups', snapshotTest(worded)],
    ['that wrote nothing', 'DORA, art. 12(6), (7)', checkRecord('one')],
    [
      'whose failure has no corrective action',
      'NIST SP 800-53 Rev. 5, CP-4',
      checkRecord('one', { holds: false }),
    ],
  ])('%s is no evidence for %s', async (_, requirement, record, header) => {
    expect(CLAUSES.map(({ name }) => name)).toContain(requirement)
    expect(await supportedBy(record, header)).not.toContain(requirement)
  })

  test('that shows the facts is evidence, for each requirement', async () => {
    const supported = [
      ...['full-restore', 'region:failback'].map((name) => checkRecord(name)),
      step(),
      snapshotTest(check('isolated'), check('secrets-read')),
      readKeptRun('made-leader-crash-passed'),
    ].map((record) => supportedBy(record))
    expect(new Set((await Promise.all(supported)).flat())).toEqual(
      new Set(CLAUSES.map(({ name }) => name)),
    )
  })
})
