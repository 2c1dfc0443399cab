import { expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import type { Lane, Operation } from '../record/record.ts'
import { mayLagIn } from './standby-reads.ts'
import { timelineOf } from './timeline.ts'

const request = (lane: Lane, call: number, end: number): Operation => ({
  ...{ id: call, client: 'a', lane, f: 'read', key: 'a', via: 'balancer' },
  ...{ due: call, call, end, outcome: 'ok' },
})

/** The leader is frozen from 1 s to 10 s, and is a standby afterwards. */
const history: readonly Operation[] = [
  { ...request('health', 900, 910), value: 'leader' },
  { ...request('health', 1000, 2000), outcome: 'unknown' },
  { ...request('health', 8900, 9900), outcome: 'unknown' },
  { ...request('health', 10_000, 10_010), value: 'standby' },
]

test.each([
  ['ends while the former leader is frozen', 3000, request('read', 5000, 5010), false],
  ['is sent to the frozen leader, and ends later', 3000, request('read', 5000, 10_005), true],
  ['follows the thaw', 3000, request('read', 12_000, 12_010), true],
  ['stays on its connection', undefined, request('read', 40_000, 40_010), true],
  ['connects soon after the step-down', undefined, request('fresh', 20_000, 20_010), true],
  ['connects long after the step-down', undefined, request('fresh', 40_000, 40_010), false],
])('whether a read may lag that %s', (_, reachableMs, read, mayLag) => {
  const standbyReads = reachableMs === undefined ? {} : { reachableMs }
  const record = { ...checkRecord('freeze', { plan: { standbyReads } }), history }
  expect(mayLagIn(record, timelineOf(record))(read)).toBe(mayLag)
})
