import { expect, test } from 'vitest'
import { CONSENT, STORED } from '../../tests/support/example-consent.ts'
import { minutes } from '../lib/time.ts'
import { findStopReason, type Observation } from './stop-conditions.ts'

const AT_THE_LIMITS: Observation = {
  drillMs: minutes(15),
  noLeaderMs: minutes(2),
  unservedMs: minutes(2),
  tokenRefusedMs: 1999,
  downMs: { a: 0, b: 1999 },
  sinceProcedureMs: Number.POSITIVE_INFINITY,
  stored: { ...STORED },
}

test.for<[string, Partial<Observation>, string]>([
  ['it takes too long', { drillMs: minutes(15) + 1 }, 'longest_drill'],
  ['no node leads for too long', { noLeaderMs: minutes(2) + 1 }, 'longest_outage'],
  ['clients are not served for too long', { unservedMs: minutes(2) + 1 }, 'longest_outage'],
  ['the consent changes', { stored: { ...STORED, faults: '' } }, 'consent has changed'],
  ['the consent is deleted', { stored: undefined }, 'consent has changed'],
  ['its token is revoked', { tokenRefusedMs: 2000 }, "refuses the drill's token"],
  ['a second node fails', { downMs: { a: 0, b: 2000 } }, 'b does not serve'],
])('a drill stops when %s', ([, changes, why]) => {
  expect(findStopReason(CONSENT, { ...AT_THE_LIMITS, ...changes })).toContain(why)
})

test.for<[string, Partial<Observation>]>([
  ['no limit is exceeded', {}],
  ['a procedure has just restarted a node', { downMs: { b: 9000 }, sinceProcedureMs: 14_000 }],
  ['a restore has not brought the token back yet', { tokenRefusedMs: 9000, sinceProcedureMs: 0 }],
])('a drill goes on when %s', ([, changes]) => {
  expect(findStopReason(CONSENT, { ...AT_THE_LIMITS, ...changes })).toBeUndefined()
})
