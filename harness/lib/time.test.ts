import { expect, test } from 'vitest'
import { formatMs, hours, minutes, parseMs } from './time.ts'

test.for<[string, number]>([
  ['500ms', 500],
  ['1.5m', 90_000],
  [' 10 min ', minutes(10)],
  ['90d', hours(90 * 24)],
  ['1h30m', minutes(90)],
  ['0h30m', minutes(30)],
  ['2 min 33 s', 153_000],
  ['1m5ms', 60_005],
])('"%s" is a duration', ([text, ms]) => {
  expect(parseMs(text)).toBe(ms)
})

test.for([
  '',
  'soon',
  '5',
  '1h30',
  '-5s',
  '1h-30m',
  '0s',
  '0h0m',
  'x5s',
  '5x',
  '1,5h',
  '1 5s',
  '1M',
  '1:30',
])('"%s" is refused', (text) => {
  expect(() => parseMs(text)).toThrow(`"${text}" is not a positive duration such as`)
})

test.for<[number, string]>([
  [340, '340 ms'],
  [2240, '2.24 s'],
  [19_700, '19.7 s'],
  [153_000, '2 min 33 s'],
  [hours(1) - 1, '1 h'],
  [minutes(185), '3 h 5 min'],
  [hours(47), '47 h'],
  [hours(48), '2 days'],
  [hours(71), '2 days 23 h'],
])('%d ms prints as %s', ([ms, text]) => {
  expect(formatMs(ms)).toBe(text)
})
