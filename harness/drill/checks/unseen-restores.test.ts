import { expect, test } from 'vitest'
import type { Event } from '../../verdict/record/record.ts'
import { findUnseenRestores, findUnseenSnapshots } from './unseen-restores.ts'

/** Both forms in which a server writes its log. */
const json = (time: string) =>
  `{"@level":"info","@message":"restored user snapshot","@module":"storage.raft","@timestamp":"2026-12-24T${time}Z","index":3165}\n`
const text = (time: string) =>
  `2026-12-24T${time}Z [INFO]  storage.raft: restored user snapshot: index=3165\n`

test.each<[string, string, readonly number[], readonly number[]]>([
  ['a restore that the record lacks', json('08:00:20.500000'), [], [20_500]],
  ['it in plain text, too', text('08:00:20.500'), [], [20_500]],
  ['the second of two', json('08:00:20.5') + json('08:00:40.0'), [20_000], [40_000]],
  ['nothing new when the command line has reported it', json('08:00:20.500000'), [20_000], []],
  ['nothing of an earlier run', json('07:59:50.000000'), [], []],
])('the log of a server tells of %s', (_, log, reported, found) => {
  const events: readonly Event[] = [
    { at: 0, type: 'clock', utc: '2026-12-24T08:00:00.000Z' },
    ...reported.map((from) => {
      return { at: from + 100, type: 'restore', from, to: from + 100, sha256: 'abc' } as const
    }),
  ]
  const unseen = findUnseenRestores({ 'vault-1': '', 'vault-2': log }, events, [])
  expect(unseen).toEqual(found.map((at) => ({ type: 'restore', from: at, to: at, sha256: '' })))
})

test('a restore that was interrupted needs no report', () => {
  const step = { procedure: 'restore-cluster', number: 5, title: '', from: 19_000, to: 20_000 }
  const events: readonly Event[] = [
    { at: 0, type: 'clock', utc: '2026-12-24T08:00:00.000Z' },
    { at: 20_000, type: 'step', origin: 'built-in', ...step, outcome: 'interrupted' },
  ]
  expect(findUnseenRestores({ 'vault-1': text('08:00:20.500') }, events, [])).toEqual([])
})

const START = { at: 0, type: 'clock', utc: '2026-12-24T08:00:00.000Z' } as const
const stored = (sha256: string, bytes: number, afterMs = 10_000) => {
  return { sha256, bytes, savedAt: Date.parse(START.utc) + afterMs }
}
const COPIED_JSON = '{"@message":"copied to local snapshot","bytes":83173}\n'
const COPIED_TEXT = '[INFO]  storage.raft: copied to local snapshot: bytes=83173\n'

test.each([
  ['the one of that size', COPIED_JSON, [stored('a', 100), stored('b', 83173)], 'b'],
  ['it in plain text, too', COPIED_TEXT, [stored('b', 83173)], 'b'],
  ['one that is stored twice', COPIED_TEXT, [stored('b', 83173), stored('b', 83173)], 'b'],
  ['none if two have that size', COPIED_TEXT, [stored('a', 83173), stored('b', 83173)], ''],
  ['none if no stored one has it', COPIED_TEXT, [stored('a', 100)], ''],
  ['none if the size is not logged', '', [stored('a', 83173)], ''],
])('as the restored snapshot, the log identifies %s', (_, copied, all, sha256) => {
  const logs = { 'vault-0': copied + text('08:00:20.500') }
  const unseen = findUnseenRestores(logs, [START], all)
  expect(unseen).toMatchObject([{ sha256 }])
  const recorded = unseen.map((restore) => ({ at: 60_000, ...restore }))
  expect(findUnseenRestores(logs, [START, ...recorded], all)).toEqual([])
})

test.each([
  ['gets its time from the stored file', stored('a', 1), [{ from: 5000, to: 11_000, sha256: 'a' }]],
  ['stays unknown if it is older than the run', stored('a', 1, -10_000), []],
  ['stays unknown if it is not stored', stored('b', 1), []],
])('a restored snapshot that was saved in a pod %s', (_, file, found) => {
  const restore = { at: 20_100, type: 'restore', from: 20_000, to: 20_100, sha256: 'a' } as const
  expect(findUnseenSnapshots([START, restore], [file])).toMatchObject(found)
})

test.each([
  ['5 s before its archive if it is small', 100_000, 20_000, 95_000],
  ['with its step if it is large', 1e9, 20_000, 20_000],
  ['no earlier than its size explains', 50e6, 20_000, 85_000],
  ['before a step that only waits for it', 1e9, 99_000, 95_000],
  ['as early as its size explains if no step ran', 50e6, 105_000, 85_000],
])('a snapshot that was saved in a pod may have begun %s', (_, bytes, stepFrom, from) => {
  const step = { procedure: 'backup', number: 1, title: '', from: stepFrom, to: 110_000 }
  const events: readonly Event[] = [
    START,
    { at: 110_000, type: 'step', origin: 'user', ...step, outcome: 'done' },
    { at: 200_000, type: 'restore', from: 190_000, to: 200_000, sha256: 'a' },
  ]
  expect(findUnseenSnapshots(events, [stored('a', bytes, 100_000)])).toMatchObject([{ from }])
})
