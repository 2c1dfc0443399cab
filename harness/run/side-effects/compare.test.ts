import { expect, test } from 'vitest'
import { judgeSideEffects } from '../../judge/side-effects.ts'
import { covers } from '../../record/changes.ts'
import type { EventOf } from '../../record/record.ts'
import { findChanges } from './compare.ts'

const [v1, v2, v3] = [{ text: 1 }, { text: 2 }, { text: 3 }]

test.each([
  ['nothing differs', [{ a: v1 }], { a: v1 }, []],
  ['an item is new', [{}], { a: v1 }, ['adds a']],
  ['an item is gone', [{ a: v1 }], {}, ['removes a']],
  ['a setting differs', [{ a: v1 }], { a: v2 }, ['changes a']],
  ['a restore went back to its snapshot', [{ a: v2, b: v1 }, { a: v1 }], { a: v1 }, []],
  [
    'an item is neither as before nor as restored',
    [{ a: v2 }, { a: v1 }],
    { a: v3 },
    ['changes a'],
  ],
  ['an item of the snapshot is gone', [{ a: v2 }, { a: v1 }], {}, ['removes a']],
] as const)('the changes when %s', (_, baselines, after, wanted) => {
  const found = findChanges('policies', baselines, after)
  expect(found.map(({ verb, name }) => `${verb} ${name}`)).toEqual(wanted)
})

const change = { verb: 'removes', part: 'policies', name: 'app.read' } as const

test.each([
  ['removes policies', true],
  ['removes policies app.*', true],
  ['removes policies app', false],
  ['removes policies a.p*', false],
  ['adds policies', false],
  ['removes backups', false],
])('whether "%s" covers the removal of the policy app.read', (rule, wanted) => {
  expect(covers(rule, change)).toBe(wanted)
})

const recordWith = (found: Partial<EventOf<'side-effects'>>) => ({
  events: [
    { type: 'side-effects', at: 1, procedures: ['backup'], changes: [], unread: [], ...found },
  ] as const,
})

test.each([
  ['a change that is the job', { changes: [{ ...change, meant: 'job' }] }, 'met'],
  ['a declared change', { changes: [{ ...change, meant: 'declared' }] }, 'met'],
  ['any other change', { changes: [{ ...change, meant: 'no' }] }, 'missed'],
  ['a part that cannot be read', { unread: [{ part: 'policies', why: '403' }] }, 'inconclusive'],
] as const)('the result of %s', (_, found, result) => {
  expect(judgeSideEffects(recordWith(found))).toMatchObject([{ result }])
})

test('a side effect is named with the entry that declares it', () => {
  const [{ because } = {}] = judgeSideEffects(recordWith({ changes: [{ ...change, meant: 'no' }] }))
  expect(because).toContain('removed the policy app.read')
  expect(because).toContain('backup: ["removes policies app.read"]')
})

test('only a declared change is listed beside the verdict', () => {
  const listed = (meant: 'job' | 'declared') =>
    judgeSideEffects(recordWith({ changes: [{ ...change, meant }] }))[0]?.measured
  expect(listed('declared')).toContain('app.read')
  expect(listed('job')).toBe('none')
})
