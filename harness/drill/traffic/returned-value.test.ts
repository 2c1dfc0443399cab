import { expect, test } from 'vitest'
import {
  findLostValue,
  findSignaledFailure,
  findUnfinished,
  listPlacesWithValue,
} from './returned-value.ts'

const response = (status: number) => new Response('', { status })

test.each<[string, unknown, string | undefined]>([
  ['false', false, 'it returned false'],
  ['a list with false', [true, false], 'it returned false'],
  ['a failed response', response(403), 'it returned the status 403'],
  ['a list with a failed response', [response(200), response(503)], 'it returned the status 503'],
  ['a good response', response(200), undefined],
  ['nothing', undefined, undefined],
  ['zero', 0, undefined],
  ['an empty text', '', undefined],
  ['an object with false', { sealed: false }, undefined],
])('the failure that %s signals', (_, result, wanted) => {
  expect(findSignaledFailure(result)).toBe(wanted)
})

test.each<[unknown, unknown, boolean]>([
  ['one', undefined, true],
  ['one', null, true],
  [{ data: {} }, undefined, true],
  [['one', 'two'], ['one', undefined], true],
  [[], undefined, true],
  [0, undefined, true],
  ['one', '', false],
  ['one', 0, false],
  [undefined, undefined, false],
  [['one', undefined], ['one', undefined], false],
  [['one', 'two'], ['one'], false],
])('a probe that returned %j, and now returns %j, fails: %s', (before, now, fails) => {
  const lost = findLostValue(now, new Set(listPlacesWithValue(before)))
  expect(lost !== undefined).toBe(fails)
})

test.each([
  [undefined, true],
  [null, true],
  [false, true],
  [0, false],
  [true, false],
])('whether until() goes on after %j is %s', (result, goesOn) => {
  expect(findUnfinished(result) !== undefined).toBe(goesOn)
})
