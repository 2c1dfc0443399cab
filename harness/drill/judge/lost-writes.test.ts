import { expect, test } from 'vitest'
import { NO_CLIENTS } from '../../../tests/records/no-clients.ts'
import {
  fault,
  type Parts,
  period,
  request,
  smallFacts,
  transfer,
} from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { judgeWrites } from './lost-writes.ts'

/** Each character is the write of one second from 1 s on: `.` is kept, `x` is lost, `?` is not read. */
const journal = (writes: string): readonly Operation[] =>
  [...writes].flatMap((state, i) => {
    const [key, call] = [`journal/${i + 1}`, 1000 * (i + 1)]
    const found = {
      key,
      value: state === 'x' ? null : 'a',
      outcome: state === '?' ? 'unknown' : 'ok',
    } as const
    return [request('write', call, { key, value: 'a' }), request('read-back', 50_000, found)]
  })

const restored = (from: number, to: number) => [
  transfer('snapshot', from, to),
  fault(8500),
  transfer('restore', 8600, 9000),
]
const USUAL = restored(5500, 5600)
const DISKS = [fault(8500, { kind: 'host-destroyed', nodes: ['a', 'b'] })]
const TWICE = [
  transfer('snapshot', 1500, 1600, 'old'),
  fault(2500),
  transfer('restore', 2600, 3000, 'old'),
  ...USUAL,
  fault(20_000),
]

test.each<[string, string, readonly Event[], number, Outcome]>([
  ['ten writes are kept', '..........', [fault(20_000, { keepsWrites: true })], 0, 'met'],
  ['nothing has happened', '..........', [], 0, 'not-tested'],
  ['nine writes are kept', '.........', [fault(20_000, { keepsWrites: true })], 0, 'few-writes'],
  [
    'the run ends before its fault',
    '..........',
    [{ type: 'error', at: 11_000, blame: 'harness', kind: 'other', message: 'no image' }],
    0,
    'not-tested',
  ],
  [
    'an earlier incident came after the backup',
    '..xxxxxx..',
    [
      transfer('snapshot', 2500, 2600),
      period(3000, 'fault'),
      fault(3500),
      period(8000, 'step', 2),
      transfer('restore', 8600, 9000),
    ],
    4000,
    'old-loss',
  ],
  [
    'one backup is restored twice',
    '..xxxxxx..',
    [
      transfer('snapshot', 2500, 2600),
      fault(4500),
      transfer('restore', 4600, 4900),
      fault(8500),
      transfer('restore', 8600, 9000),
    ],
    6000,
    'old-loss',
  ],
  ['a restore loses nothing', '..........', USUAL, 1000, 'met'],
  ['loss and schedule equal the limit', '.....xxx..', USUAL, 4500, 'met'],
  ['the schedule alone exceeds the limit', '..........', USUAL, 999, 'old-loss'],
  ['the upper end of a loss equals the limit', '.....xxx..', DISKS, 3500, 'met'],
  ['the lower end of a loss equals the limit', '.....xxx..', DISKS, 2490, 'limit-inside'],
  ['the lower end of a loss exceeds the limit', '.....xxx..', DISKS, 2489, 'old-loss'],
  [
    'a write from the start of the snapshot is lost',
    '....xxxx..',
    restored(5010, 5600),
    9000,
    'met',
  ],
  [
    'a write from before the snapshot is lost',
    '....xxxx..',
    restored(5011, 5600),
    9000,
    'lost-write',
  ],
  ['a write from the end of the snapshot is kept', '......xx..', restored(5500, 6000), 9000, 'met'],
  [
    'a write from after the snapshot is kept',
    '......xx..',
    restored(5500, 5999),
    9000,
    'mixed-data',
  ],
  ['a write from the end of the restore is lost', '.....xxxx.', USUAL, 9000, 'met'],
  ['a write from after the disks is lost', '.....xxxx.', DISKS, 9000, 'lost-write'],
  ['a write among the lost ones is not read', '.....x?x..', USUAL, 9000, 'not-read-back'],
  ['only the first of two restores loses writes', '.xx.......', TWICE, 9000, 'met'],
  ['both restores lose writes', '.xx..xxx..', TWICE, 9000, 'met'],
  [
    'a restore has no fault',
    '.....xxx..',
    USUAL.filter(({ type }) => type !== 'fault'),
    9000,
    'met',
  ],
  ['an unknown snapshot loses all writes', 'xxxxxxxx..', USUAL.slice(1), 9000, 'lost-write'],
])('the RPO with a backup every second, when %s', (_, writes, events, withinMs, outcome) => {
  const objective = { id: 'rpo', kind: 'rpo', withinMs, backupEveryMs: 1000 } as const
  expectJudgement(judgeWrites(objective, smallFacts({ events, history: journal(writes) })), outcome)
})

const aged = (from: number, byMs: number): Event => ({ type: 'backups-aged', at: from, from, byMs })

test.each<[string, readonly Event[], number, string]>([
  ['the newest backup', [aged(2000, 60_000), aged(5000, 1000), ...USUAL], 1000, 'met'],
  ['the previous backup', [aged(2000, 60_000), aged(7000, 1000), ...USUAL], 2000, 'met'],
  ['the oldest backup', [aged(5700, 60_000), aged(7000, 1000), ...USUAL], 62_000, 'missed'],
  [
    'an unknown file with the oldest data',
    [aged(7000, 60_000), ...USUAL.slice(1)],
    61_000,
    'missed',
  ],
  ['a backup that aged only afterwards', [...USUAL, aged(9500, 60_000)], 1000, 'met'],
])('the RPO has a measured and an assumed part for %s', (_, events, assumedMs, result) => {
  const objective = { id: 'rpo', kind: 'rpo', withinMs: 9000, backupEveryMs: 1000 } as const
  const judged = judgeWrites(objective, smallFacts({ events, history: journal('.....xxx..') }))
  expect(judged).toMatchObject({ result, assumedMs, value: assumedMs + 3500 })
})

const overhead = (from: number, to: number): Event => ({ type: 'overhead', at: to, from, to })
const WAITED = [transfer('snapshot', 5500, 5600), overhead(6000, 8000)]
const RESTORE = transfer('restore', 8600, 9000)

test.each<[string, readonly Event[], number]>([
  ['between the backup and the fault', [...WAITED, fault(8500), RESTORE], 1500],
  ['before the backup', [overhead(1000, 5000), ...USUAL], 3500],
  ['in which the backup was saved', [overhead(5000, 8000), ...USUAL], 1100],
  ['after the fault', [...USUAL, overhead(8520, 8590)], 3500],
  ['in which a backup replicates', [...WAITED, fault(8500, { backupLagMs: 500 }), RESTORE], 2000],
  ['shorter than a replication', [...WAITED, fault(8500, { backupLagMs: 9000 }), RESTORE], 3500],
  ['before a loss that needs no backup', [overhead(6200, 8000), ...DISKS], 3500],
])("the measured loss with the drill's own wait %s", (_, events, value) => {
  const objective = { id: 'rpo', kind: 'rpo', withinMs: 9000, backupEveryMs: 0 } as const
  const judged = judgeWrites(objective, smallFacts({ events, history: journal('.....xxx..') }))
  expect(judged).toMatchObject({ result: 'met', value })
  expect(judged.detail).toContain('3 of 10 writes rolled back')
})

test.each([
  ['a write from before the backup is lost', '....xxxx..', 'lost-write'],
  ['a write from that wait is kept among lost ones', '.....x.x..', 'mixed-data'],
] as const)("the drill's own wait hides nothing when %s", (_, writes, reason) => {
  const objective = { id: 'rpo', kind: 'rpo', withinMs: 9000, backupEveryMs: 1000 } as const
  const events = [...WAITED, fault(8500), RESTORE]
  expectJudgement(judgeWrites(objective, smallFacts({ events, history: journal(writes) })), reason)
})

test('a looser RPO never gives a worse result, or another measurement', () => {
  const facts = smallFacts({ events: USUAL, history: journal('.....xxx..') })
  const judged = [1000, 3000, 5000, 13_000, 14_000].map((withinMs) =>
    judgeWrites({ id: 'rpo', kind: 'rpo', withinMs, backupEveryMs: 10_000 }, facts),
  )
  expect(judged.map(({ result }) => result).join(' ')).toBe('missed missed missed inconclusive met')
  expect(new Set(judged.map(({ value }) => value))).toEqual(new Set([13_500]))
})

const burst = (perSecond: number) => ({ clients: { ...NO_CLIENTS, burst: perSecond } })

test.each<[string, Parts, Outcome]>([
  ['two were planned', { plan: burst(2) }, 'met'],
  ['three were planned', { plan: burst(3) }, 'few-writes'],
])('one write in the second before a fault, when %s', (_, parts, outcome) => {
  const facts = smallFacts({ ...parts, events: [fault(5010)], history: journal('..........') })
  expectJudgement(judgeWrites({ id: 'lost', kind: 'no-lost-writes' }, facts), outcome)
})
