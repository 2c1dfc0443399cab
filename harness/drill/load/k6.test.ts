import { relative } from 'node:path'
import { expect, test } from 'vitest'
import { k6 } from './k6.ts'

test.for([
  [k6(), { perSecond: 90, lengthMs: 15_000, writes: 0.1 }],
  [k6({ rate: 5, writes: 0, lists: 1 }), { perSecond: 5, lengthMs: 15_000, writes: 0, lists: 1 }],
  [k6('approle', { rate: 100 }), { script: 'approle', lengthMs: 15_000, perSecond: 100 }],
  [k6('pki', { duration: '1min' }), { script: 'pki', lengthMs: 60_000 }],
  [k6('./k6.test.ts'), { script: relative('.', import.meta.filename), lengthMs: 15_000 }],
])('a load is %j', ([load, expected]) => {
  expect(load).toEqual(expected)
})

test.for<[unknown[], string]>([
  [['./none.ts'], 'there is no k6 script harness/drill/load/none.ts'],
  [['./shop.js', { rate: 5 }], 'sets its own rate'],
  [[{ duration: 15 }], "k6.duration must be a duration such as '15s'"],
  [[{ duration: '15' }], 'is not a positive duration'],
  [[{ writes: 10 }], 'k6.writes must be a share from 0 to 1'],
  [[{ lists: 0.95 }], 'add up to more than 1'],
])('k6(...%j) is refused', ([args, message]) => {
  expect(() => k6(...(args as []))).toThrow(message)
})
