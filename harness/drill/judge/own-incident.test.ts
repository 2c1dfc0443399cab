import { describe, expect, test } from 'vitest'
import {
  error,
  fault,
  healed,
  probe as health,
  period,
  smallRun,
  step,
  traffic,
  witnessed,
} from '../../../tests/records/small-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { failover, noOutage, rto } from '../../project/objective-factories.ts'
import { findCaveats, listHeadlinePhrases } from '../../verdict/caveats.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { judgeDrill } from './judge.ts'

type Spans = readonly (readonly [from: number, to: number])[]

/** Judges an objective, or the first of a list, in an incident that begins at 10 s. The hold time is 3 s. */
function judge(
  objective: unknown,
  events: readonly Event[],
  outages: Spans = [],
  more: readonly Operation[] = [],
) {
  const { plan, history } = traffic(...outages)
  const steps = [{ title: '', affects: [], procedures: [] }]
  const { objectives, caveats } = judgeDrill(
    smallRun({
      plan: { ...plan, steps, holdMs: 3000, objectives: [objective].flat() as Objective[] },
      events: [period(10_000, 'fault'), ...events],
      history: [...history, ...more],
    }),
  )
  return { ...objectives[0], all: objectives, caveats, phrases: listHeadlinePhrases(caveats) }
}

/** A probe runs every 250 ms until 50 s, and fails in these intervals. */
const probe = (...failures: Spans): Event[] =>
  Array.from({ length: 200 }, (_, i) => 250 * i).map((from) => {
    const fails = failures.some(([begin, end]) => begin <= from && from < end)
    return { type: 'probe', step: 1, from, at: from + 10, ...(fails && { error: '403' }) }
  })

const FUNCTION = fault(10_000, { kind: 'no policy', affects: ['unknown'], nodes: [] })
const SEEN = [FUNCTION, witnessed(10_000)]
const KILL = fault(10_000)
const REPAIR = period(12_000, 'repair')

describe('with a probe', () => {
  test.each<[string, Spans, Spans, string, number]>([
    ['ends with the probe', [[10_000, 29_750]], [], 'met', 19_760],
    ['is missed although clients saw nothing', [[10_000, 30_500]], [], 'missed', 20_510],
    [
      'includes a relapse',
      [
        [10_000, 12_000],
        [35_000, 35_250],
      ],
      [],
      'missed',
      25_260,
    ],
    ['begins at the fault, even if the probe fails later', [[20_000, 25_000]], [], 'met', 15_010],
    [
      'ends with the clients if they recover later',
      [[10_000, 12_000]],
      [[10_000, 15_000]],
      'met',
      5010,
    ],
  ])('the RTO %s', (_, failures, outages, result, value) => {
    expect(judge(rto('20s'), [...SEEN, ...probe(...failures)], outages)).toMatchObject({
      result,
      value,
    })
  })

  test.each<[string, Event[], string]>([
    ['never fails after a function', [FUNCTION, ...probe()], 'inconclusive'],
    ['never fails after a built-in fault', [KILL, ...probe()], 'met'],
    [
      'never fails after a fault that clients cannot see',
      [{ ...KILL, affects: ['metrics'] }, ...probe()],
      'inconclusive',
    ],
    ['passes for the hold time', [...SEEN, ...probe([10_000, 46_500])], 'met'],
    ['passes for less', [...SEEN, ...probe([10_000, 48_000])], 'inconclusive'],
    [
      'times out',
      [
        ...SEEN,
        ...probe([10_000, 60_000]),
        { type: 'probe-timeout', step: 1, from: 0, at: 50_000 },
      ],
      'missed',
    ],
    [
      'fails when its procedure stops',
      [...SEEN, ...probe([10_000, 60_000]), error(50_000, 'cluster', 'step-failed')],
      'missed',
    ],
    [
      'fails when the run is stopped',
      [...SEEN, ...probe([10_000, 60_000]), error(50_000, 'stopped', 'other')],
      'inconclusive',
    ],
  ])('the RTO if the probe %s', (_, events, result) => {
    expect(judge(rto('1h'), events).result).toBe(result)
  })

  test.each<[string, unknown, string]>([
    ['failover() alone', failover('5s'), 'missed'],
    ['failover() beside rto()', [failover('5s'), rto('1h')], 'met'],
    [
      'failover() beside an informational rto()',
      [failover('5s'), rto('1h', { informational: true })],
      'missed',
    ],
    ['noOutage()', [noOutage(), rto('1h')], 'met'],
  ])('a probe fails for 30 s while clients are served: %s', (_, objectives, result) => {
    expect(judge(objectives, [KILL, ...probe([10_000, 40_000])]).result).toBe(result)
  })

  test.each<[string, Event[], Spans, readonly string[]]>([
    ['passes within the limit', [], [[10_000, 14_000]], ['met']],
    [
      'fails again within the hold time',
      [],
      [
        [10_000, 14_000],
        [16_000, 16_500],
      ],
      ['missed'],
    ],
    [
      'fails briefly after the hold time',
      [],
      [
        [10_000, 14_000],
        [30_000, 32_000],
      ],
      ['met', 'met'],
    ],
    [
      'fails for long after the hold time',
      [],
      [
        [10_000, 14_000],
        [30_000, 36_000],
      ],
      ['met', 'missed'],
    ],
    [
      'passes only after a repair in code has begun',
      [REPAIR],
      [[10_000, 14_000]],
      ['inconclusive'],
    ],
    ['fails once, long after the fault', [], [[20_000, 20_250]], ['met', 'met']],
    ['fails twice, long after the fault', [], [[20_000, 20_500]], ['missed']],
    ['fails only during the repair', [REPAIR], [[20_000, 22_000]], ['met', 'met']],
    ['passes before the repair', [REPAIR], [[10_000, 11_500]], ['met']],
  ])('a failover and its later outage, if the probe %s', (_, events, failures, results) => {
    const { all } = judge(failover('5s'), [KILL, ...events, ...probe(...failures)])
    expect(all.filter(({ kind }) => kind === 'recovery').map(({ result }) => result)).toEqual(
      results,
    )
  })

  test.each<[string, Spans, string]>([
    ['still fails', [[10_000, 22_000]], 'met'],
    ['has passed for less than the hold time', [[10_000, 18_000]], 'met'],
    ['has passed for the hold time', [[10_000, 16_500]], 'inconclusive'],
    [
      'has passed, and the repair causes an outage',
      [
        [10_000, 12_000],
        [21_000, 25_000],
      ],
      'inconclusive',
    ],
    [
      'has passed for a while, and fails again',
      [
        [10_000, 12_000],
        [19_000, 25_000],
      ],
      'met',
    ],
    ['has not failed yet', [[21_000, 25_000]], 'met'],
  ])('the RTO if, when the repair begins, the probe %s', (_, failures, result) => {
    const events = [...SEEN, period(20_000, 'repair'), ...probe(...failures)]
    expect(judge(rto('1min'), events).result).toBe(result)
  })

  test('a recovery before the repair can still miss the RTO', () => {
    const events = [...SEEN, period(20_000, 'repair'), ...probe([10_000, 16_500])]
    expect(judge(rto('5s'), events).result).toBe('missed')
  })

  test.each([
    [11_000, 'an RTO', rto('1h'), { isDoubted: true, phrases: [] }],
    [
      11_000,
      'a failover',
      failover('1h'),
      { isDoubted: false, phrases: ['the probe passed before the repair'] },
    ],
    [13_000, 'an RTO', rto('1h'), { isDoubted: false, phrases: [] }],
  ])('a probe that passes at %i ms, under %s', (at, _, objective, wanted) => {
    const { caveats, phrases } = judge(objective, [...SEEN, REPAIR, ...probe([10_000, at])])
    const isDoubted = findCaveats(caveats, 'doubt').some(({ text }) =>
      /before the repair/.test(text),
    )
    expect({ isDoubted, phrases }).toEqual(wanted)
  })
})

test.each([
  ['damage-noticed', []],
  ['fails-safely', []],
  ['backup-stored', ['procedure start-nodes stopped at its step 1']],
])('a procedure fails, and then the postcondition %s is checked', (id, phrases) => {
  const failed: Event = { ...step(12_000, 13_000), outcome: 'failed' }
  const about = { kind: 'postcondition', procedure: 'start-nodes', id, title: '' } as const
  const checked: Event = { type: 'check', at: 14_000, ...about, outcome: 'met', saw: '' }
  expect(judge(noOutage(), [failed, checked]).phrases).toEqual(phrases)
})

test.each([
  ['that has run it', 11_000, []],
  ['that began later', 13_500, ['procedure start-nodes stopped at its step 1']],
])('a procedure fails, and then a check is met %s', (_, from, phrases) => {
  const failed: Event = { ...step(12_000, 13_000), outcome: 'failed' }
  const about = { kind: 'fact', title: '', outcome: 'met', saw: '' } as const
  const checked: Event = { type: 'check', from, at: 14_000, ...about }
  expect(judge(noOutage(), [failed, checked]).phrases).toEqual(phrases)
})

describe.each(['clients', 'probe'])('a fault is healed at 20 s, and then the %s', (who) => {
  const END = period(15_000, 'hold')
  const ENDED = 'vault-drill ended "kill a" after 10 s'
  const ran = step(12_000, 13_000)

  test.each<[string, Event[], number, string, string[]]>([
    ['recover without a repair', [], 22_000, 'met', [ENDED]],
    ['recover after an idle procedure', [REPAIR, ran, END], 22_000, 'missed', [ENDED]],
    ['recover after idle code', [REPAIR, END], 22_000, 'missed', [ENDED]],
    [
      'recover after a caught failure',
      [REPAIR, { ...ran, outcome: 'failed' }, END],
      22_000,
      'missed',
      ['procedure start-nodes stopped at its step 1', ENDED],
    ],
    [
      "recover through the scenario's own code",
      [REPAIR, ran],
      22_000,
      'met',
      ['the scenario ended "kill a" after 10 s'],
    ],
    ['have recovered already', [REPAIR, ran, END], 19_500, 'met', []],
    ["have recovered before the scenario's own code", [REPAIR, ran], 19_500, 'met', []],
  ])('%s', (_, events, at, result, phrases) => {
    const down = [10_000, at] as const
    const all = [KILL, healed(10_000, 20_000), ...events, ...(who === 'probe' ? probe(down) : [])]
    expect(judge(rto('1h'), all, who === 'probe' ? [] : [down])).toMatchObject({ result, phrases })
  })
})

test.each([
  ['counts', {}, 'missed'],
  ['does not count after the recovery', { isAfterRecovery: true }, 'met'],
] as const)('a manual step after a repair in code %s', (_, mark, result) => {
  const manual = step(20_000, 20_000, { outcome: 'manual', manualMs: 600_000, ...mark })
  expect(judge(rto('5min'), [KILL, REPAIR, manual], [[10_000, 14_000]]).result).toBe(result)
})

test.each<[string, Event[], Operation[], string]>([
  ['the leader', [KILL], [], 'met'],
  ['a standby', [{ ...KILL, nodes: ['b'] }], [], 'inconclusive'],
  [
    "a standby and the leader's KMS",
    [
      { ...KILL, nodes: ['b'] },
      { ...KILL, affects: ['seal'] },
    ],
    [],
    'inconclusive',
  ],
  ['a policy', SEEN, [], 'inconclusive'],
  ['the leader by a function', SEEN, [health('b', 12_000, 'leader')], 'met'],
  [
    'the leader by a function, with the election in the hold',
    [...SEEN, period(10_500, 'hold')],
    [health('b', 12_000, 'leader')],
    'met',
  ],
  [
    'a policy, and a new leader after the repair',
    [...SEEN, period(13_000, 'repair'), period(14_000, 'hold')],
    [health('b', 15_000, 'leader')],
    'inconclusive',
  ],
  [
    'a policy, and a new leader after the healing',
    [...SEEN, period(13_000, 'hold'), healed(10_000, 14_000)],
    [health('b', 15_000, 'leader')],
    'inconclusive',
  ],
  [
    'the leader, with a procedure during the outage',
    [KILL, step(11_000, 14_000)],
    [],
    'inconclusive',
  ],
  ['the leader, with a procedure after the outage', [KILL, step(13_000, 14_000)], [], 'met'],
])('a failover after the loss of %s', (_, events, healths, result) => {
  expect(judge(failover('5s'), events, [[10_000, 12_000]], healths).result).toBe(result)
})

test.each<[Spans, string]>([
  [[], 'inconclusive'],
  [[[12_000, 13_000]], 'met'],
])('the RTO of a procedure without a fault, and with the outages %j, is %s', (outages, result) => {
  expect(judge(rto('5s'), [step(11_000, 30_000)], outages).result).toBe(result)
})

test.each([
  ['leader-crash', ['nodes'], 'met'],
  ['leader-crash', ['unknown'], 'inconclusive'],
  ['full-restore', ['unknown'], 'met'],
])('the RPO of %s with a fault that affects %j is %s', (name, affects, result) => {
  const run = readKeptRun(name)
  const events = run.events.map((each) => (each.type === 'fault' ? { ...each, affects } : each))
  const objectives = [{ id: 'rpo', kind: 'rpo', withinMs: 3_600_000, backupEveryMs: 1000 }] as const
  expect(
    judgeDrill({ ...run, events, plan: { ...run.plan, objectives } }).objectives[0]?.result,
  ).toBe(result)
})

test.each([
  [undefined, 'met'],
  [30_000, 'inconclusive'],
])('the RTO of a fault that ends by itself, if the repair first waits for %s ms', (ms, result) => {
  const { plan, history } = traffic()
  const steps = [{ title: '', affects: [], procedures: [], repairDelayMs: ms }]
  const objectives = [rto('1min') as Objective]
  const events = [period(10_000, 'fault'), ...SEEN, REPAIR, ...probe([10_000, 20_000])]
  const run = smallRun({ plan: { ...plan, steps, holdMs: 3000, objectives }, events, history })
  expect(judgeDrill(run).objectives[0]?.result).toBe(result)
})

test.each([
  ['shamir', 13_000, 'inconclusive'],
  ['shamir', 16_000, 'met'],
  ['awskms', 13_000, 'met'],
] as const)('with the seal %s, restart() at %i ms leaves the RTO %s', (seal, from, result) => {
  const { plan, history } = traffic([10_000, 15_000])
  const restart: Event = { type: 'restart', node: 'a', from, to: from + 1000, at: from + 1000 }
  const events = [period(10_000, 'fault'), KILL, REPAIR, restart]
  const objectives = [rto('1min') as Objective]
  const run = smallRun({ plan: { ...plan, objectives }, events, history })
  const cluster = { ...run.plan.cluster, seal }
  expect(judgeDrill({ ...run, plan: { ...run.plan, cluster } }).objectives[0]?.result).toBe(result)
})

test('a restore in another step does not show what a function has lost', () => {
  const run = readKeptRun('full-restore')
  const end = run.events.at(-1)?.at ?? 0
  const later = [period(end + 1, 'fault', 9), { ...FUNCTION, at: end + 2, issued: end + 2 }]
  const objectives = [{ id: 'rpo', kind: 'rpo', withinMs: 3_600_000, backupEveryMs: 1000 }] as const
  const [rpo] = judgeDrill({
    ...run,
    events: [...run.events, ...later],
    plan: { ...run.plan, objectives },
  }).objectives
  expect(rpo).toMatchObject({
    result: 'inconclusive',
    because: expect.stringContaining('no snapshot was restored'),
  })
})

test.each(['quorum-loss-disks-lost', 'service-manager-restart', 'deleted-tenant'])(
  'the results of %s do not depend on the name of its fault',
  (name) => {
    const run = readKeptRun(name)
    const events = run.events.map((each) =>
      each.type === 'fault' ? { ...each, kind: 'other' } : each,
    )
    const [usual, renamed] = [run, { ...run, events }].map((each) =>
      judgeDrill(each).objectives.map(({ kind, result, isInformational }) => [
        kind,
        result,
        isInformational,
      ]),
    )
    expect(renamed).toEqual(usual)
  },
)
