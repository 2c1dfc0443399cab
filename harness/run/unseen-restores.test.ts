import { expect, test } from 'vitest'
import type { Event } from '../record/record.ts'
import { findUnseenRestores } from './unseen-restores.ts'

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
  const unseen = findUnseenRestores({ 'vault-1': '', 'vault-2': log }, events)
  expect(unseen).toEqual(found.map((at) => ({ type: 'restore', from: at, to: at, sha256: '' })))
})

test('a restore that was interrupted needs no report', () => {
  const step = { procedure: 'restore-cluster', number: 5, title: '', from: 19_000, to: 20_000 }
  const events: readonly Event[] = [
    { at: 0, type: 'clock', utc: '2026-12-24T08:00:00.000Z' },
    { at: 20_000, type: 'step', origin: 'built-in', ...step, outcome: 'interrupted' },
  ]
  expect(findUnseenRestores({ 'vault-1': text('08:00:20.500') }, events)).toEqual([])
})
