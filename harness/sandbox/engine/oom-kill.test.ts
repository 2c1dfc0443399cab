import { expect, test } from 'vitest'
import { isOomKill } from './oom-kill.ts'

const UNREPORTED = { exitCode: 137, signals: [], isLimited: true }

test.for([
  ['a SIGKILL under a limit that Docker has not reported', {}],
  ['a kill after a reload', { signals: [1] }],
  ['a reported kill without a limit', { isLimited: false, isReported: true }],
] as const)('%s is an OOM kill', ([, change]) => {
  expect(isOomKill({ ...UNREPORTED, ...change })).toBe(true)
})

test.for([
  ['a SIGKILL without a limit', { isLimited: false }],
  ['"docker kill" under a limit', { signals: [9] }],
  ['"docker kill" while the flag of an earlier kill is set', { signals: [9], isReported: true }],
  ['a stop whose SIGKILL has no event', { signals: [15] }],
  ['a signal that Podman does not name', { signals: [Number.NaN] }],
  ['a crash under a limit', { exitCode: 139 }],
  ['a failed start while the flag of an earlier kill is set', { exitCode: 1, isReported: true }],
] as const)('%s is no OOM kill', ([, change]) => {
  expect(isOomKill({ ...UNREPORTED, ...change })).toBe(false)
})
