import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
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
import { showsFacts } from './clauses.ts'
import { type CorrectiveAction, listFindings } from './corrective-actions.ts'
import { REVIEW, readReview, withFailures, writeReview } from './review.ts'
import { CLAUSES } from './standards.ts'
import type { VerifiedRun } from './verify.ts'

type Reviewed = Pick<VerifiedRun, 'run' | 'review'>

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
const check = (id: string, outcome: 'met' | 'missed' = 'met'): EventBody => ({
  type: 'check',
  kind: 'fact',
  id,
  title: 'any words',
  expected: '',
  saw: '',
  outcome,
})

describe('the corrective action of a failed snapshot test with --upgrade-to', () => {
  const settings = { location: 's3://a/', upgradeTo: '2.7.0' }
  type Change = {
    plan?: Partial<SnapshotPlan>
    header?: Partial<RunHeader>
    events?: readonly EventBody[]
  }
  const at = (value: string) => ({ setup: [{ part: 'backup location', value }] })
  const snapshotTest = ({ plan, header, events = [check('secrets-read')] }: Change) =>
    drillOf(snapshotTestRecord({ backup: BACKUP, ...at('s3://a/'), ...plan }, { events }), {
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
    ['stays open with another bucket', { plan: at('s3://b/') }, 1],
    ['stays open when the secrets are not read again', { events: [] }, 1],
    [
      "stays open after a user's scenario of that name",
      { header: { userScenarios: ['snapshot-test'] } },
      1,
    ],
  ])('%s', async (_, change, open) => {
    const failed = await snapshotTest({ events: [check('secrets-read', 'missed')] })
    expect(listOpenActions([failed, await snapshotTest(change)])).toHaveLength(open)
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

  test.each<[Record<string, string>, open: number]>([
    [{}, 0],
    [{ on: 'kubernetes' }, 1],
    [{ limit: 'rto=1h' }, 1],
  ])('after a pass with the options %j', async (settings, open) => {
    const later = await drillOf(checkRecord('one'), { settings })
    expect(listOpenActions([failed, later])).toHaveLength(open)
  })

  test('is added again if another row replaces it in the review', async () => {
    const { run } = await drillOf(checkRecord('one', { holds: false }))
    writeFileSync(
      join(run.folder, REVIEW),
      '| Finding | Corrective action | Owner | Due date |\n|-|-|-|-|\n| An old phone list | | | |\n',
    )
    writeReview(run, withFailures(run, []))
    expect(readReview(run).actions).toMatchObject([
      { failure: 'An old phone list' },
      { failure: expect.stringMatching(/^one/) },
    ])
  })

  test('is drafted for a scenario that was not run', async () => {
    const selection = { scenarios: ['one', 'two'], servers: [] }
    const drill = await drillOf(checkRecord('one'), { selection, shard: { index: 1, count: 2 } })
    expect(listOpenActions([drill])).toMatchObject([{ failure: 'two was not run' }])
  })

  test.each<[string, (failure: Reviewed) => readonly Reviewed[]]>([
    [
      'a review only repeats an earlier action',
      (next) => [failed, next, withRows(passed, rows({}))],
    ],
    [
      'the review of the next failure says "done"',
      (next) => [next, withRows(failed, rows({ due: 'done' }))],
    ],
  ])('of another failure stays open when %s', async (_, arrange) => {
    const drill = await drillOf(checkRecord('one', { events: [check('a', 'missed')] }))
    const next = withRows(
      drill,
      drill.review.actions.map((row) => ({ ...row, action: '' })),
    )
    const open = listOpenActions(arrange(next)).map(({ id }) => id)
    expect(open).toContain(next.review.actions[0]?.id)
  })

  test('of one review explains all earlier failures of its scenario, and of no other', async () => {
    const failAt = async (name: string, id: string) => {
      const drill = await drillOf(checkRecord(name, { events: [check(id, 'missed')] }))
      return withRows(
        drill,
        drill.review.actions.map((row) => ({ ...row, action: '' })),
      )
    }
    const earlier = [await failAt('one', 'a'), await failAt('one', 'b'), await failAt('two', 'a')]
    expect(listOpenActions([...earlier, passed, other])).toHaveLength(3)
    expect(listOpenActions([...earlier, failed, passed, other])).toMatchObject([
      { failure: expect.stringMatching(/^two/) },
    ])
    // A review cannot explain a failure that has not happened yet.
    expect(listOpenActions([failed, ...earlier, passed, other])).toHaveLength(3)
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
  /** A real restore, in which some procedures are of this origin. */
  const restore = (
    origin: 'user' | 'built-in',
    only = /./,
    outcome?: 'skipped',
    file = 'full-restore',
  ) => {
    const { events, ...record } = readKeptRun(file)
    const change = (each: (typeof events)[number]) =>
      each.type === 'step' && only.test(each.procedure)
        ? { ...each, origin, ...(outcome && { outcome }) }
        : each
    return { ...record, events: events.map(change) }
  }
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
    ['that only has the name', FULL, checkRecord('full-restore')],
    [
      "of the user's with the same name",
      'DORA, art. 11(6), cyber-attacks',
      checkRecord('deleted-backups'),
      { userScenarios: ['deleted-backups'] },
    ],
    ['that failed', FULL, checkRecord('full-restore', { holds: false })],
    [
      'with a similar name',
      'Regulation 2024/1774, art. 25(2)(c)',
      checkRecord('region:failback-2'),
    ],
    ['with a built-in procedure', 'SOC 2, A1.3', restore('built-in')],
    ["in which only the backup is the team's", 'SOC 2, A1.3', restore('user', /backup/)],
    [
      "with the team's own start-nodes",
      'SOC 2, A1.3',
      restore('user', /./, undefined, 'leader-crash'),
    ],
    ['of a restore', 'DORA, art. 11(6), cyber-attacks', restore('user')],
    ['of a restore', 'DORA, art. 11(6), switchovers', restore('user')],
    ['whose user steps were all skipped', 'SOC 2, A1.3', restore('user', /./, 'skipped')],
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
      ...['deleted-backups', 'region:failover', 'region:failback'].map((name) => checkRecord(name)),
      restore('user'),
      snapshotTest(check('isolated'), check('secrets-read')),
      readKeptRun('made-leader-crash-passed'),
    ].map((record) => supportedBy(record))
    expect(new Set((await Promise.all(supported)).flat())).toEqual(
      new Set(CLAUSES.map(({ name }) => name)),
    )
  })
})
