import { expect, test } from 'vitest'
import { ofType } from '../../harness/verdict/record/find-events.ts'
import { judgeRun } from '../support/judge-run.ts'
import { readKeptRun } from '../support/kept-run.ts'

// A playbook has restored an encrypted backup. Without the saves that curl reported, only the data
// can identify the snapshot.
const kept = readKeptRun('encrypted-restore')
const run = { ...kept, events: kept.events.filter(({ type }) => type !== 'snapshot') }
const backup = ofType(run.events, 'step').findLast(({ procedure }) => procedure === 'backup')
const begun = backup?.from ?? 0

/** Judges the run as if the writes that were sent in this span had been lost too. */
function judgeWithout(from: number, to: number) {
  const writes = run.history.filter(
    ({ lane, call }) => lane === 'write' && from <= call && call < to,
  )
  const keys = new Set(writes.map(({ key }) => key))
  const history = run.history.map((each) =>
    each.lane === 'read-back' && keys.has(each.key) ? { ...each, value: null } : each,
  )
  return judgeRun({ ...run, history }).objectives.find(({ id }) => id === 'rpo')
}

test('data that ends within a backup step identifies the snapshot', () => {
  expect(judgeWithout(0, 0)).toMatchObject({ result: 'met' })
})

test('a write that is lost before the backup misses the RPO', () => {
  expect(judgeWithout(begun - 1000, begun - 500)).toMatchObject({ result: 'missed' })
})

test('data that ends outside every backup step never meets the RPO', () => {
  expect(judgeWithout(begun - 1000, begun + 5000)).toMatchObject({ reason: 'foreign-snapshot' })
})

test.each([
  ['a restore', 'no-write-refused', true],
  ['only a bad night of the job', 'fails-safely', false],
])('whether an unchecked backup is tolerated if %s follows', (_, id, isInformational) => {
  const stored = ofType(kept.events, 'check').find((check) => check.id === 'backup-stored')
  const events = kept.events.map((event) =>
    event.type === 'check' && event.at > (stored?.at ?? 0) ? { ...event, id } : event,
  )
  const { objectives } = judgeRun({ ...kept, events })
  expect(objectives.find(({ id }) => id === 'postcondition:backup-stored')).toMatchObject({
    result: 'inconclusive',
    isInformational,
  })
})
