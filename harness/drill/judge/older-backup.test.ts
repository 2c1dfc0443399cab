import { expect, test } from 'vitest'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { expectJudgement, formatValue } from '../../../tests/support/verdict-text.ts'
import { hours, minutes } from '../../lib/time.ts'
import { LIVE_CLUSTER } from '../../live/judge/live-drill.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { findDoubts } from './doubts.ts'
import { deriveFacts } from './facts.ts'
import { judgeWrites } from './lost-writes.ts'

const run = readKeptRun('full-restore')
const FAULT_AT = 51_000

/** The run on a live cluster, with a backup of this age. All writes from before the fault are lost. */
function restore(ageMs: number | undefined, change = (each: Operation) => each) {
  const events = run.events.flatMap((event): readonly Event[] => {
    if (event.type !== 'snapshot') return [event]
    return ageMs ? [{ ...event, from: FAULT_AT - ageMs - 5000, to: FAULT_AT - ageMs + 1000 }] : []
  })
  const early = new Set(run.history.filter(({ call }) => call < FAULT_AT).map(({ key }) => key))
  const history = run.history.map((each) =>
    each.lane === 'read-back' && early.has(each.key) ? { ...each, value: null } : change(each),
  )
  return deriveFacts({ ...run, events, history }, LIVE_CLUSTER)
}

const RPO = {
  id: 'rpo',
  kind: 'rpo',
  withinMs: hours(1),
  backupEveryMs: minutes(30),
  source: '',
} as const

test.for([
  [1.5, 'met'],
  [45, 'met'],
  [60, 'inconclusive'],
  [600, 'missed'],
] as const)('a backup that is %s min old has that RPO, and 1 h is %s', ([age, result]) => {
  const judged = judgeWrites(RPO, restore(minutes(age)))
  expect(judged.result).toBe(result)
  expect(formatValue(judged)).toMatchSnapshot()
  const { low = 0, value = 0, assumedMs = 0 } = judged
  expect(value).toBeGreaterThanOrEqual(RPO.backupEveryMs)
  expect(low - assumedMs).toBeCloseTo(minutes(age) - 1506, -1)
  expect(value - assumedMs).toBeCloseTo(minutes(age) + 5481, -1)
})

test('the verdict does not call a measured RPO assumed', () => {
  const { events, history } = restore(minutes(2))
  expect(judgeRun({ ...run, events, history }).caveats).toContainEqual({
    code: 'rpo-from-one-backup',
  })
})

test('a recent backup does not excuse a schedule that misses the RPO', () => {
  const judged = judgeWrites({ ...RPO, backupEveryMs: hours(2) }, restore(minutes(2)))
  expect(judged).toMatchObject({ result: 'missed', value: hours(2) })
})

test('a backup of unknown age neither meets nor misses the RPO', () => {
  expectJudgement(judgeWrites(RPO, restore(undefined)), 'foreign-snapshot')
})

test.for([minutes(2), undefined])(
  'a write that is lost after the restore is a miss: %s',
  (ageMs) => {
    const facts = restore(ageMs, (each) =>
      each.lane === 'read-back' ? { ...each, value: null } : each,
    )
    expect(judgeWrites(RPO, facts)).toMatchObject({ result: 'missed', reason: 'lost-write' })
  },
)

test("a backup from before the drill's token is not the fault of the runbook", () => {
  const facts = restore(minutes(2), (each) =>
    each.call > FAULT_AT ? { ...each, outcome: 'refused', status: 403 } : each,
  )
  expect(findDoubts(facts)[0]).toMatchObject({ reason: 'token-refused', about: 'all' })
})
