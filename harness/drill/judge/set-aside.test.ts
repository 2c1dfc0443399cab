import { expect, test } from 'vitest'
import { second } from '../../../tests/records/small-run.ts'
import type { HostSample } from '../../verdict/record/record.ts'
import { findDisturbances } from './set-aside.ts'

const stolen = (at: number, steal: number) => second(at, { steal })

test.each<[string, readonly HostSample[], readonly (readonly number[])[]]>([
  ['noise at its thresholds', [second(1000, { steal: 0.03, foreign: 0.1 })], []],
  ['other programs without pressure', [second(1000, { foreign: 0.5, pressure: 0.05 })], []],
  ['both kinds of noise', [second(2000, { steal: 0.25, foreign: 0.25 })], [[950, 3000, 2500]]],
  ['seconds that touch', [stolen(2000, 0.5), stolen(4050, 0.25)], [[950, 4550, 2500]]],
  [
    'separate seconds',
    [stolen(2000, 0.5), stolen(4051, 0.25)],
    [
      [950, 3000, 2500],
      [3001, 4551, 1250],
    ],
  ],
])('the disturbances of %s', (_, host, spans) => {
  expect(findDisturbances(host).map(({ from, to, delayMs }) => [from, to, delayMs])).toEqual(spans)
})
