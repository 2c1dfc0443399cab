import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Cluster } from '../../cluster/cluster.ts'
import { Clock } from '../../lib/time.ts'
import { NotYet, pause } from '../../lib/until.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { getFaultKind } from './catalogue.ts'
import {
  aim,
  checkSelector,
  type FaultKind,
  healFaults,
  injectFaults,
  type PlannedFault,
  planFault,
  waitUntilFaultGone,
} from './fault.ts'
import { latencyAdded } from './network.ts'
import { kill } from './processes.ts'

test.each<[string, string, string, Readonly<Record<string, string>>, string]>([
  ['an unknown setting', 'kill', 'leader', { how: 'x' }, 'kill has no setting "how"'],
  ['a number that is too large', 'packet-loss', 'leader', { percent: '100' }, 'from 1 to 99'],
  ['an empty number', 'packet-loss', 'leader', { percent: '' }, 'percent=: give a number'],
  [
    'an unknown choice',
    'aws-unreachable',
    'all',
    { how: 'slowly' },
    'the setting "how" of aws-unreachable must be refused or timeout or reset, not "slowly"',
  ],
])('a fault rejects %s', (_, kind, selector, settings, message) => {
  expect(() => aim(getFaultKind(kind), selector, settings)).toThrow(message)
})

const SITE = { ...DEFAULT_NAMES, hosts: ['kv-a.acme.io', 'kv-b.acme.io', 'kv-c.acme.io'] }
const check = ({ selector }: { selector: string }) => checkSelector(selector, SITE)

test('a selector has the node names of the site, and no others', () => {
  expect(() => check(kill('first, kv-b, kv-c.acme.io'))).not.toThrow()
  expect(() => check(kill('leader, vault-1'))).toThrow(/unknown selector "vault-1".*kv-a.acme.io/)
})

test('a misspelled selector or setting does not compile, and is rejected at run time', () => {
  // @ts-expect-error
  expect(() => check(kill('laeder'))).toThrow('unknown selector "laeder"; did you mean leader?')
  // @ts-expect-error
  expect(() => check(kill('leader,standy'))).toThrow('unknown selector "standy"')
  // @ts-expect-error
  expect(() => latencyAdded('all', '1ms', { mss: 1 })).toThrow('latency has no setting "mss"')
})

test('a selector may be a list, or a node name that is known only at run time', () => {
  const node: string = 'vault-2'
  const faults = [kill(), kill('leader, vault-3'), kill(node), kill(`${node},standby`)]
  expect(faults.map(({ selector }) => selector)).toEqual([
    'leader',
    'leader, vault-3',
    'vault-2',
    'vault-2,standby',
  ])
})

test('a fault takes the given settings, and defaults for the rest', () => {
  const { settings } = aim(getFaultKind('latency'), 'all', { ms: '250', to: 'aws' })
  expect(settings).toEqual({ ms: 250, jitterMs: 0, to: 'aws' })
})

function openLog(): EventLog {
  const folder = mkdtempSync(join(tmpdir(), 'faults-'))
  const events = new EventLog(folder, new Clock())
  onTestFinished(() => {
    events.close()
    rmSync(folder, { recursive: true })
  })
  return events
}

/** A fault on no host, whose functions need no cluster. */
const ownFault = (id: number, functions: Partial<FaultKind>): PlannedFault => ({
  id,
  on: [],
  settings: {},
  found: {},
  kind: { ...getFaultKind('freeze'), witness: () => [], remains: () => [], ...functions },
})

test('the time of a fault begins before its injection', async () => {
  const events = openLog()
  let injectedAt = 0
  const inject = async () => {
    await pause(5)
    injectedAt = events.clock.now()
    await pause(5)
  }
  await injectFaults({} as Cluster, [ownFault(1, { inject })], events)
  const [fault] = ofType(events.all, 'fault')
  expect(fault?.issued).toBeLessThan(injectedAt)
  expect(fault?.effective).toBeGreaterThan(injectedAt)
})

const sees = async () => 'it is frozen'
const misses = () => Promise.reject(new NotYet('it is not frozen'))
const fails = () => Promise.reject(new Error('it cannot be inspected'))

test.for([
  ['each of its nodes shows it', [sees, sees], 'witnessed'],
  ['only one of its nodes shows it', [sees, misses], 'not-witnessed'],
  ['none of its nodes shows it', [misses, misses], 'not-witnessed'],
  ['one of its nodes cannot be inspected', [sees, fails], 'not-witnessed'],
] as const)('whether a fault counts, if %s', async ([, probes, type]) => {
  const events = openLog()
  const fault = ownFault(1, {
    inject: async () => {},
    witness: () => probes,
    seenWithinMs: () => 0,
  })
  await injectFaults({} as Cluster, [fault], events)
  expect(events.all.map((each) => each.type)).toEqual(['fault', type])
})

test.for([
  ['no node', [misses, misses], true],
  ['one node', [sees, misses], false],
  ['no node, but one cannot be inspected', [fails, misses], false],
] as const)('whether a fault is gone that remains on %s', async ([, probes, isGone]) => {
  const gone = waitUntilFaultGone({} as Cluster, ownFault(1, { remains: () => probes }), {
    withinMs: 0,
  })
  expect(await gone.then(() => true).catch(() => false)).toBe(isGone)
})

test('a fault that is active already is not injected, because its witness would prove nothing', async () => {
  const cluster = { nodes: ['vault-1', 'vault-2', 'vault-3'], names: DEFAULT_NAMES } as never
  const plan = (remains: NonNullable<FaultKind['remains']>) => {
    const { kind } = ownFault(1, { prepare: async () => {}, remains })
    return planFault(cluster, aim(kind, 'vault-1'), 1)
  }
  await expect(plan(() => [sees])).rejects.toThrow('is active already: it is frozen')
  await expect(plan(() => [misses])).resolves.toMatchObject({ on: ['vault-1'] })
})

test('a fault that needs a leader is healed again after the others', async () => {
  let leads = false
  const needLeader = async () => {
    if (!leads) throw new Error('no leader')
  }
  const startLeader = async () => {
    leads = true
  }
  const faults = [ownFault(1, { heal: needLeader }), ownFault(2, { heal: startLeader })]
  expect(await healFaults({} as Cluster, faults, openLog())).toEqual([])
})

test('a healing without an error is not enough while the fault remains', async () => {
  const stop = new AbortController()
  const stillActive = async () => {
    stop.abort(new Error('the wait is over'))
    return 'it is still frozen'
  }
  const fault = ownFault(1, { heal: async () => {}, remains: () => [stillActive] })
  expect(await healFaults({} as Cluster, [fault], openLog(), stop.signal)).toHaveLength(1)
})

test('a delay that is too long is repeated as it was written', () => {
  expect(() => latencyAdded('all', '15s')).toThrow("a delay of at most 5s, not '15s'")
})
