import { expect, test } from 'vitest'
import { CONSENT, STORED } from '../../tests/support/example-consent.ts'
import { VaultError } from '../cluster/vault/api.ts'
import { minutes } from '../lib/time.ts'
import { findStopReason, type Observation, Observer } from './stop-conditions.ts'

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
  [
    'a node stays sealed after a procedure',
    { downMs: { b: 9000 }, sinceProcedureMs: 15_000 },
    'b does not serve',
  ],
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

test.for<[string, readonly string[], Partial<Observation>]>([
  ['all serve', ['leader standby standby'], { noLeaderMs: 0, downMs: { a: 0, b: 0, c: 0 } }],
  [
    'none leads',
    ['standby standby', 'standby sealed'],
    { noLeaderMs: 9000, downMs: { a: 0, b: 8000, c: 0 } },
  ],
  [
    'a leader comes and goes',
    ['sealed', 'leader', 'sealed'],
    { noLeaderMs: 7000, downMs: { a: 7000, b: 9000, c: 0 } },
  ],
])('the nodes are probed each second after a fault on c, and %s', ([, probes, seen]) => {
  const observer = new Observer(['a', 'b', 'c'], CONSENT)
  for (const [i, states] of probes.entries()) {
    const healths = new Map(states.split(' ').map((state, node) => ['abc'.charAt(node), state]))
    observer.noteNodes(healths, new Set('c'), 1000 * i)
  }
  expect(observer.observe(false, 9000)).toMatchObject(seen)
})

const refused = (status: number) =>
  ({ status: 'rejected', reason: new VaultError('a', 'GET', 'consent', status, {}) }) as const

test.for<[string, readonly PromiseSettledResult<unknown>[], Partial<Observation>]>([
  [
    'is not served',
    [refused(503), refused(403)],
    { unservedMs: 9000, tokenRefusedMs: 8000, stored: STORED },
  ],
  [
    'is deleted',
    [refused(403), { status: 'fulfilled', value: undefined }],
    { unservedMs: 0, tokenRefusedMs: 0, stored: undefined },
  ],
])('the consent is read each second, and %s', ([, reads, seen]) => {
  const observer = new Observer([], CONSENT)
  for (const [i, read] of reads.entries()) observer.noteConsent(read, 1000 * i)
  expect(observer.observe(false, 9000)).toMatchObject({ drillMs: 9000, ...seen })
})

test('the time since a procedure counts from when it was last seen running', () => {
  const observer = new Observer([], CONSENT)
  const seen = [false, true, true, false].map((isRunning, i) =>
    observer.observe(isRunning, 1000 * i),
  )
  expect(seen.map(({ sinceProcedureMs }) => sinceProcedureMs)).toEqual([Infinity, 0, 0, 1000])
})
