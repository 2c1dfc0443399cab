import { expect, test } from 'vitest'
import {
  control,
  DISTURBED,
  error,
  fault,
  type Parts,
  period,
  probeCalls,
  request,
  smallRun,
  step,
  traffic,
  witnessed,
} from '../../../tests/records/small-run.ts'
import { failover, rto } from '../../project/objective-factories.ts'
import { findCaveats } from '../../verdict/caveats.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Event } from '../../verdict/record/record.ts'
import type { DrillRecord } from '../record/plan.ts'
import { listControls } from './controls.ts'
import { deriveFacts } from './facts.ts'
import { judgeDrill } from './judge.ts'

const FUNCTION = fault(10_000, { kind: 'lockout', affects: ['unknown'], nodes: [], isFinal: true })

/** A function is injected at 10 s, its repair begins at 11 s, and its probe fails for `failsMs`. */
function buildRun({ plan, events = [], ...parts }: Parts = {}, failsMs = 4000): DrillRecord {
  const calls = probeCalls(0, 55_000, [10_000, 10_000 + failsMs])
  const clients = traffic()
  const history = clients.history.map((each) => ({ ...each, key: `${each.call}`, value: 'a' }))
  const readBack = history
    .filter(({ lane }) => lane === 'write')
    .map(({ key, value }) => request('read-back', 60_100, { key, value }))
  return smallRun({
    ...parts,
    plan: {
      ...clients.plan,
      steps: [{ title: 'lockout', affects: ['unknown'], procedures: [] }],
      objectives: [rto('1h') as Objective],
      holdMs: 3000,
      ...plan,
    },
    events: [
      period(10_000, 'fault'),
      FUNCTION,
      witnessed(10_000),
      period(11_000, 'repair'),
      ...calls.map((call): Event => ({ type: 'probe', step: 1, ...call })),
      {
        type: 'check',
        kind: 'replicas',
        at: 58_000,
        title: '',
        saw: '',
        outcome: 'met',
        entries: 9,
        different: 0,
      },
      ...events,
    ],
    history: [...history, ...readBack],
  })
}

const findResult = (run: DrillRecord, id: string) =>
  judgeDrill(run).objectives.find((each) => each.id === id)

test.each<[string, Event, string, string | undefined]>([
  ['keeps failing', control(7500, [0, 7500]), 'met', 'met'],
  ['passes as soon as with the repair', control(7500, [0, 4000]), 'inconclusive', undefined],
  ['passes within the margin', control(10_250, [0, 7000]), 'inconclusive', undefined],
  ['passes for less than the hold time', control(7500, [0, 2000], [4000, 7500]), 'met', 'met'],
  ['never fails', control(7500), 'met', 'inconclusive'],
  ['is watched too briefly', control(5000, [0, 5000]), 'met', 'inconclusive'],
  [
    'fails, and a step has failed too',
    { ...control(7500, [0, 7500]), problem: ['the cluster was changed'] },
    'met',
    'inconclusive',
  ],
])('without its repair, the probe %s', (_, event, ofRto, ofControl) => {
  const run = buildRun({ events: [event] })
  expect([findResult(run, 'rto')?.result, findResult(run, 'control')?.result]).toEqual([
    ofRto,
    ofControl,
  ])
})

test('a run passes with its control', () => {
  expect(judgeDrill(buildRun({ events: [control(7500, [0, 7500])] })).reasons).toEqual([])
})

test('damage that ends by itself is named, and gets no second attempt', () => {
  const run = buildRun({ events: [control(7500, [0, 4000])], host: DISTURBED })
  expect(judgeDrill(run)).toMatchObject({
    result: 'inconclusive',
    because: expect.stringContaining('"lockout" ends by itself'),
    runAgainAlone: false,
  })
})

test('a missed RTO stays missed if the damage ends by itself', () => {
  const plan = { objectives: [rto('2s') as Objective] }
  const run = buildRun({ plan, events: [control(7500, [0, 4000])] })
  expect(findResult(run, 'rto')?.result).toBe('missed')
})

test.each<[string, Parts, boolean]>([
  ['would pass', {}, true],
  ['is quick', { plan: { quick: true } }, false],
  ['has failed', { events: [error(50_000, 'cluster', 'step-failed')] }, false],
  ['has only a failover', { plan: { objectives: [failover('1min') as Objective] } }, false],
  [
    'has a built-in fault',
    { plan: { steps: [{ title: '', affects: ['nodes'], procedures: [] }] } },
    false,
  ],
  ['has the format 3', { plan: { format: 3 } }, false],
])('whether a run that %s lacks its control', (_, parts, lacks) => {
  expect(judgeDrill(buildRun(parts)).reasons.includes('no-control')).toBe(lacks)
})

test('an older record says that it has no control', () => {
  const { caveats } = judgeDrill(buildRun({ plan: { format: 3 } }))
  expect(findCaveats(caveats, 'older-format')).toMatchObject([{ check: 'control' }])
})

test.each([
  [4000, 7010],
  [40_000, 50_012.5],
])('after a recovery of %i ms, a control watches for %i ms, and for no person', (ms, withinMs) => {
  const manual = step(11_000, 11_000, { outcome: 'manual', manualMs: 600_000 })
  const facts = deriveFacts(buildRun({ events: [manual] }, ms))
  expect(listControls(facts)).toEqual([{ step: 1, withinMs }])
})
