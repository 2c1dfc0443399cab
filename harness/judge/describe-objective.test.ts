import { expect, test } from 'vitest'
import { minutes, seconds } from '../lib/time.ts'
import * as objectives from '../record/objectives.ts'
import { describeObjective } from './judge.ts'

const source = 'test'
const { recovery, lossWindow, noOutage, latency } = objectives

test.each([
  [recovery(seconds(5), { source }), 'clients are served again within 5 s'],
  [
    recovery(seconds(5), { source, from: 'alert' }),
    'clients are served again within 5 s of the alert',
  ],
  [
    recovery(minutes(5), { source, includesManualSteps: true }),
    'clients are served again within 5 min, with the time of people',
  ],
  [lossWindow(minutes(60), { source }), 'a restore loses at most 1 h'],
  [
    lossWindow(minutes(60), { source, backupEveryMs: minutes(30) }),
    'a restore loses at most 1 h, with a backup every 30 min',
  ],
  [lossWindow(Number.POSITIVE_INFINITY, { source }), 'only the newest writes are lost'],
  [noOutage({ source }), 'no client request fails'],
  [noOutage({ source, ignoreBelowMs: 200 }), 'no outage lasts 200 ms'],
  [latency(99, 50, { source }), '99 % of requests are answered within 50 ms'],
  [latency(99, 50, { source, operation: 'write' }), '99 % of writes are answered within 50 ms'],
  [objectives.errors(0.001, { source }), 'at most 0.1 % of requests fail'],
  [objectives.alertWithin('Sealed', 1000, { source }), 'the alert Sealed is delivered within 1 s'],
])('%j reads: %s', (objective, text) => {
  expect(describeObjective(objective)).toBe(text)
})
