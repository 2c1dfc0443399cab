import { expect, test } from 'vitest'
import { judgeChecks, listCheckCaveats } from '../../verdict/judge/checks.ts'
import { migrate } from '../../verdict/record/migrate.ts'
import { checkRestored, type TouchedItem } from './restored.ts'

const none = undefined
const item = (before: unknown, afterFault: unknown, now: unknown, more = {}): TouchedItem => {
  return { part: 'policies', name: 'shop', before, afterFault, now, inSnapshots: [], ...more }
}

function judge(items: readonly TouchedItem[], declared = {}, procedures = ['page.md']) {
  const check = checkRestored({ incident: 'oops', procedures, items }, declared)
  const events = [{ type: 'check', at: 1, ...check } as const]
  return { ...judgeChecks(events)[0], caveats: listCheckCaveats(events).map(({ code }) => code) }
}

test.each([
  ['removed, and is back', item(1, none, 1), 'met', []],
  ['removed, and is missing', item(1, none, none), 'missed', []],
  ['removed, and is back with other settings', item(1, none, 2), 'missed', []],
  ['removed, and is as in the snapshot', item(1, none, 2, { inSnapshots: [2] }), 'met', []],
  [
    'removed, and is newer than the snapshot',
    item(1, none, none, { inSnapshots: [none] }),
    'met',
    [],
  ],
  ['changed, and is back', item(1, 2, 1), 'met', []],
  ['changed, and stays so', item(1, 2, 2), 'met', ['worked-around']],
  ['changed, and has third settings', item(1, 2, 3), 'missed', []],
  ['changed, and is missing', item(1, 2, none), 'missed', []],
  ['added, and is gone', item(none, 2, none), 'met', []],
  ['added, and stays', item(none, 2, 2), 'met', ['worked-around']],
  ['added, and is corrected', item(none, 2, 3), 'met', []],
])('an item that the fault has %s', (_, touched, result, caveats) => {
  expect(judge([touched])).toMatchObject({ result, caveats })
})

test.each([
  [{ 'page.md': ['changes policies shop'] }, 'met'],
  [{ oops: ['changes policies sh*'] }, 'met'],
  [{ 'page.md': ['removes policies shop'] }, 'missed'],
  [{ 'other.md': ['changes policies'] }, 'missed'],
])('with the rules %j, other settings are %s', (declared, result) => {
  expect(judge([item(1, none, 2)], declared).result).toBe(result)
})

test.each([
  [['page.md'], 'page.md: ["removes policies shop"]'],
  [[], 'oops: ["removes policies shop"]'],
])('after the procedures %j, the advice is %s', (procedures, entry) => {
  expect(judge([item(1, none, none)], {}, procedures).explanation?.join()).toContain(entry)
})

test.each([
  [{ items: ['the policy a'] }, { type: 'check', outcome: 'missed' }],
  [{ items: ['the policy a'], isDifferent: true }, { type: 'doubt' }],
  [
    { items: ['the auth method a/'], isDifferent: true },
    { type: 'check', outcome: 'not-checked' },
  ],
])('the event %j of an earlier format becomes %j', (fields, wanted) => {
  expect(migrate('events.jsonl', { type: 'not-restored', at: 1, ...fields })).toMatchObject(wanted)
})

test('a missing mount stands for its content', () => {
  const missing = (part: string, name: string) => item(1, none, none, { part, name })
  const items = [
    missing('secrets-engines', 'shop/'),
    missing('secrets', 'shop/db'),
    missing('entries', 'auth/approle/role/a'),
  ]
  expect(judge(items).measured).toBe(
    'the secrets engine shop/ is missing, the entry auth/approle/role/a is missing',
  )
})
