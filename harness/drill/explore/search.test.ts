import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { readRun } from '../../report/read-run.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Event } from '../../verdict/record/record.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { readRounds } from './findings.ts'
import { getSearchExitCode } from './search.ts'

const STEP_DOWN = 'step-down-time'
const HEALTHY = 'healthy'
const LINE = 'node is not the leader'

/** Its leader was killed at 17:25:00. */
const crash = readKeptRun('leader-crash')

const withEvents = (...events: readonly Event[]): RunRecord => ({
  ...crash,
  host: [],
  events: [...crash.events, ...events],
})

const at = crash.events.at(-1)?.at ?? 0
const missed = (id: string): Event => {
  return {
    at,
    type: 'check',
    kind: 'fact',
    id,
    title: 'any',
    expected: 'yes',
    saw: 'no',
    outcome: 'missed',
  }
}

/** Writes rounds, the first one with this line in a log, and reads what was seen in them. */
async function seenIn(records: readonly RunRecord[], line = '') {
  const out = mkdtempSync(join(tmpdir(), 'explore-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const folder = writeRun(
    out,
    records.map((record, i) => ({
      ...record,
      plan: { ...record.plan, name: `rounds-1:${i + 1}` },
    })),
  )
  writeFileSync(
    join((await readRun(folder, KINDS)).scenarios[0]?.folder ?? out, 'logs/vault-1.log'),
    line,
  )
  return readRounds(folder)
}

test.each([
  [
    'is known by its objective and its line',
    [STEP_DOWN],
    '17:25:10',
    LINE,
    'known-bug:gives-up-lead',
  ],
  ['with another line is new', [STEP_DOWN], '17:25:10', 'context canceled'],
  ['is new when only an election before the step-down has the line', [STEP_DOWN], '17:24:50', LINE],
  ['is new when only an earlier round has the line', [STEP_DOWN], '17:20:00', LINE],
  ['of another objective is new', [HEALTHY], '17:25:10', LINE],
  ['that came with another one is new', [STEP_DOWN, HEALTHY], '17:25:10', LINE],
])('a failure %s', async (_, ids, time, error, key = `check ${ids[0]}`) => {
  const line = {
    '@level': 'error',
    '@message': 'failed to acquire lock',
    '@module': 'core',
    '@timestamp': `2026-12-18T${time}.103994Z`,
    error,
  }
  const [round] = await seenIn([withEvents(...ids.map(missed))], JSON.stringify(line))
  expect(round).toMatchObject({ result: 'failed', problems: [{ key }] })
})

test.each<[code: number, results: readonly Verdict['result'][], hasUsedItsTime: boolean]>([
  [0, ['passed'], true],
  [1, ['passed', 'inconclusive', 'failed'], false],
  [2, ['passed', 'inconclusive'], true],
  [2, ['passed', 'error'], true],
  [2, ['passed'], false],
  [2, [], true],
])('a search ends with %i after %j', (code, results, hasUsedItsTime) => {
  expect(getSearchExitCode(new Set(results), hasUsedItsTime)).toBe(code)
})

test('two rounds that lost other writes have the same failure', async () => {
  const written = crash.history.filter((each) => each.lane === 'write' && each.outcome === 'ok')
  const lose = (some: typeof written): RunRecord => ({
    ...crash,
    history: crash.history.map((each) => {
      const isLost = each.lane === 'read-back' && some.some(({ key }) => key === each.key)
      return isLost ? { ...each, value: null } : each
    }),
  })
  const rounds = await seenIn([lose(written.slice(50, 51)), lose(written.slice(100, 103))])
  const problems = [{ key: 'lost-write lost-writes', title: 'missed: Lost writes' }]
  expect(rounds).toMatchObject([{ problems }, { problems }])
})

test('a failure counts although the round before it was stopped', async () => {
  const stopped = withEvents({
    at,
    type: 'error',
    blame: 'stopped',
    kind: 'other',
    message: 'stopped by you',
  })
  const rounds = await seenIn([stopped, withEvents(missed(HEALTHY))])
  expect(rounds).toMatchObject([{ number: 2, result: 'failed' }])
})

test('a procedure that stopped is named, whatever the result', async () => {
  const events = crash.events.map((event) =>
    event.type === 'step' && event.number === 1 ? { ...event, outcome: 'failed' as const } : event,
  )
  const [round] = await seenIn([{ ...crash, events }])
  expect(round?.problems.map(({ title }) => title)).toContain(
    'the procedure start-nodes stops at step 1: See that the key of the seal is enabled',
  )
})
