import { expect, test } from 'vitest'
import {
  fault,
  healed,
  period,
  probe,
  repairCheck,
  smallFacts,
  step,
  traffic,
} from '../../../tests/records/small-run.ts'
import { listInjectedFaults } from '../../verdict/judge/timeline.ts'
import type { Event, EventOf, Operation } from '../../verdict/record/record.ts'
import { type DrillRecord, USUAL_CLIENTS } from '../record/plan.ts'
import { buildDrillTimeline, findDataLosses } from './timeline.ts'

/** One request; `second` is when it was sent. */
const asked = (second: number, rest: Partial<Operation>): Operation => {
  const call = 1000 * second
  const about = { id: 0, client: 'a', lane: 'read', f: 'read', key: 'a', via: 'balancer' } as const
  return { ...about, due: call, call, end: call + 10, outcome: 'ok', ...rest }
}

const timeline = (history: readonly Operation[]) =>
  buildDrillTimeline({
    plan: { clients: USUAL_CLIENTS },
    events: [],
    history,
  } as unknown as DrillRecord)

test('each second has the share of each region', () => {
  const { regions } = timeline([
    asked(0, { region: 'east' }),
    asked(1, { region: 'east' }),
    asked(2, { region: 'east' }),
    asked(2.1, { region: 'west' }),
  ])
  expect(regions).toEqual([
    { text: 'east 100 %', from: 0, to: 2000 },
    { text: 'east 50 %, west 50 %', from: 2000, to: 3000 },
  ])
})

test('a node leads from the first response that says so to the last one', () => {
  const says = (second: number, key: string, value: string) =>
    asked(second, { lane: 'health', f: 'health', key, value })
  const { leaders } = timeline([
    says(0, 'vault-1', 'leader'),
    says(0, 'vault-2', 'standby'),
    says(1, 'vault-1', 'leader'),
    says(2, 'vault-1', 'standby'),
    says(2, 'vault-2', 'leader'),
    says(3, 'vault-1', 'leader'),
    says(3, 'vault-2', 'leader'),
  ])
  expect(leaders).toEqual([
    { node: 'vault-1', from: 10, to: 1010 },
    { node: 'vault-2', from: 2010, to: 3010 },
    { node: 'vault-1', from: 3010, to: 3010 },
  ])
})

test('data losses are in the order of their times, also where a restore was recorded late', () => {
  const restore = (at: number, from: number) => ({ type: 'restore', at, from, to: from + 5 })
  const record = { events: [restore(60, 50), restore(90, 10)] } as unknown as DrillRecord
  expect(findDataLosses(record, timeline([]), []).map(({ from }) => from)).toEqual([10, 50])
})

const destroy = (at: number, nodes: string, kind = 'host-destroyed') =>
  fault(at, { kind, nodes: [...nodes] })
const ONE_BY_ONE = [destroy(5000, 'a'), destroy(10_000, 'b')]

test.each<[string, readonly Event[], readonly Operation[], string]>([
  ['one disk is lost', [destroy(10_000, 'a')], [], ''],
  ['all servers are killed', [destroy(10_000, 'abc', 'kill')], [], ''],
  ['two data files are damaged', [destroy(10_000, 'ab', 'data-file-damaged')], [], '10000-12010'],
  ['two nodes are initialized again', [destroy(10_000, 'ab', 'second-init')], [], '10000-12010'],
  ['the namespace is lost', [destroy(10_000, 'abc', 'namespace-lost')], [], '10000-12010 backup'],
  ['Kubernetes is lost', [destroy(10_000, 'abc', 'kubernetes-lost')], [], '10000-12010 backup'],
  [
    'the first of two nodes is still gone',
    ONE_BY_ONE,
    [
      probe('a', 5000, 'leader'),
      probe('a', 6000, 'sealed'),
      probe('c', 6000, 'leader'),
      probe('a', 10_000, 'standby'),
    ],
    '10000-12010',
  ],
  ['the first of two nodes is a standby again', ONE_BY_ONE, [probe('a', 6000, 'standby')], ''],
  ['the first of two nodes leads again', ONE_BY_ONE, [probe('a', 6000, 'leader')], ''],
  [
    'a disk is lost again in the same outage',
    [...ONE_BY_ONE, destroy(12_010, 'a')],
    [],
    '10000-12010',
  ],
  [
    'disks are lost without an outage',
    [destroy(1000, 'ab'), period(5000, 'after'), destroy(20_000, 'a')],
    [],
    '1000-1000, 20000-20000',
  ],
])('when data may go back, if %s', (_, events, probes, expected) => {
  const { plan, history } = traffic([10_000, 12_000])
  const { dataLosses } = smallFacts({ plan, events, history: [...history, ...probes] })
  const losses = dataLosses.map(
    ({ from, to, needsBackup }) => `${from}-${to}${needsBackup ? ' backup' : ''}`,
  )
  expect(losses.join(', ')).toBe(expected)
})

const restarts = (at: number, node = 'a'): Event => ({
  type: 'service-manager',
  at,
  node,
  decision: 'restarts',
})

test.each<[string, Partial<EventOf<'fault'>>, readonly Event[], true?]>([
  ['restarts its server', {}, [restarts(1000)], true],
  ['restarted it before the fault', {}, [restarts(999)]],
  ['restarts it after the healing', { kind: 'crash' }, [healed(1000, 2000), restarts(2001)]],
  ['restarts it after the repair', {}, [{ at: 2000, ...repairCheck(1000) }, restarts(2001)]],
  [
    'restarts it after another healing',
    {},
    [healed(1, 1500), restarts(2000), healed(1000, 2000)],
    true,
  ],
  ['restarts one of two servers', { nodes: ['a', 'b'] }, [restarts(2000)]],
  ['restarts a server whose disk is lost', { isFinal: true }, [restarts(2000)]],
  [
    'restarts it before any command of the repair',
    {},
    [
      step(1, 2),
      step(1100, 1100, { outcome: 'manual' }),
      step(1200, 1200, { outcome: 'skipped' }),
      restarts(2000),
    ],
    true,
  ],
])('whether a fault ends by itself when systemd %s', (_, about, events, expected) => {
  const [found] = listInjectedFaults([fault(1000, { endsWithRestart: true, ...about }), ...events])
  expect(found?.endsByItself).toBe(expected)
})
