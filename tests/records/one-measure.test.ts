import { describe, expect, test } from 'vitest'
import { randomNumber } from '../../harness/lib/choose.ts'
import { pickWorst } from '../../harness/verdict/judge/judgement.ts'
import type { Objective } from '../../harness/verdict/record/objectives.ts'
import type { LoadLine } from '../../harness/verdict/record/record.ts'
import { CALL_MS, EFFECTIVE, EVERY_MS, ISSUED, OBSERVERS, toCalls } from './observers.ts'

type Name = keyof typeof OBSERVERS
const ALL = Object.keys(OBSERVERS) as Name[]

/** Returns a text such as `missed 45750-46260`, or `missed 45750-` for a time that has not ended. */
function judge(name: Name, pattern: string, withinMs: number, isFailover = false) {
  const kind = {
    kind: 'recovery',
    includesManualSteps: !isFailover,
    ...(isFailover && { isFailover }),
  } as const
  const all = OBSERVERS[name](toCalls(pattern), { id: 'limit', withinMs, ...kind })
  const { result, low, value, hasEnded } =
    pickWorst(all.filter(({ id }) => /limit$/.test(id))) ?? {}
  return hasEnded === false ? `${result} ${value}-` : `${result} ${low}-${value}`
}

/** The last column has what an observer knows beyond its calls. */
describe.each<[string, number, string, Partial<Record<Name, string>>?]>([
  ['down 10, up 6', 10_260, 'met 9750-10260'],
  ['down 10, up 6', 10_259, 'inconclusive 9750-10260'],
  ['down 10, up 6', 9750, 'inconclusive 9750-10260'],
  ['down 10, up 6', 9749, 'missed 9750-10260'],
  ['down 20, up 6, down 20, up 6', 30_000, 'missed 45750-46260'],
  ['down 1, up 40, down 1, up 6', 30_000, 'missed 41750-42260'],
  ['down 1, up 0.25, down 1, up 0.5, down 1, up 6', 5000, 'met 3500-4010'],
  ['down 1, pause 10, down 1, up 6', 10_000, 'missed 11750-12260'],
  ['down 1, pause 10, up 6', 10_000, 'inconclusive 750-11260'],
  ['down 1, up 6, pause 6, down 1, up 6', 10_000, 'missed 13750-14260'],
  ['down 20', 10_000, 'missed 19750-', { deletion: 'missed 20010-' }],
  // Deleted secrets do not return by themselves.
  ['down 8', 10_000, 'inconclusive 7750-', { deletion: 'missed 8010-' }],
  // Stored secrets do not flap, so they need no hold time, and a pause hides nothing.
  ['down 8, up 2', 10_000, 'inconclusive 7750-', { deletion: 'met 7750-8260' }],
  ['down 1, up 6, pause 6, up 6', 10_000, 'inconclusive 750-13260', { deletion: 'met 750-1260' }],
  // A client that logs in only after a 403 fails once for each token.
  ['down 1, up 9, down 0.25, up 6', 5000, 'missed 10000-10510', { application: 'met 750-1260' }],
])('"%s" against an RTO of %i ms is %s', (pattern, limit, expected, own = {}) => {
  test.each(ALL)('for the %s', (name) => {
    expect(judge(name, pattern, limit)).toBe(own[name] ?? expected)
  })
})

describe.each<[string, number, string, Partial<Record<Name, string>>?]>([
  ['down 4, up 6', 5000, 'met 3750-4260'],
  ['down 4, up 2.5, down 1, up 6', 5000, 'missed 7250-7760'],
  ['down 4, up 3, down 1, up 6', 5000, 'met 3750-4260'],
  // A watch cannot rule out that a further fault came just after its last successful probe.
  ['down 4, up 20, down 6, up 6', 5000, 'missed 5750-6010', { watch: 'missed 5750-6260' }],
  ['down 4, up 2', 5000, 'inconclusive 3750-'],
])('"%s" against a failover limit of %i ms is %s', (pattern, limit, expected, own = {}) => {
  test.each(['clients', 'probe', 'watch'] as const)('for the %s', (name) => {
    expect(judge(name, pattern, limit, true)).toBe(own[name] ?? expected)
  })
})

test('each observer measures 150 random series from the fault to the last failure', () => {
  let drawn = 0
  const random = () => randomNumber('one measure', `${drawn++}`) / 2 ** 32
  const draw = (least: number, most: number) => least + Math.floor(random() * (most - least + 1))
  const results = new Set<string>()
  for (let i = 0; i < 150; i++) {
    const down = () => `down ${draw(2, 16) / 4}`
    const between = () => (random() < 0.2 ? `pause ${draw(4, 6)}` : `up ${draw(1, 28) / 4}`)
    const relapses = Array.from({ length: draw(0, 3) }, () => [between(), down()])
    const pattern = [down(), ...relapses.flat(), 'up 6'].join(', ')
    const lastBad = toCalls(pattern).findLast(({ isServed }) => !isServed)?.from ?? Number.NaN
    const [low, high] = [lastBad - EFFECTIVE, lastBad + EVERY_MS + CALL_MS - ISSUED]
    const limit = Math.max(1000, low + draw(-600, 1200))
    const result = (high <= limit && 'met') || (low > limit ? 'missed' : 'inconclusive')
    results.add(result)
    const judged = ALL.map((name) => judge(name, pattern, limit))
    expect(judged, `${pattern} against ${limit} ms`).toEqual(
      ALL.map(() => `${result} ${low}-${high}`),
    )
  }
  expect(results.size).toBe(3)
})

describe.each(ALL.filter((name) => name !== 'watch'))('with outages of the %s', (name) => {
  /** k6 sends 50 requests a second. Those in the span are bad: they fail, or else are slow. */
  function judgeSlo(kind: 'errors' | 'latency', from: number, to: number) {
    const load = Array.from({ length: 2500 }, (_, i): LoadLine => {
      const isBad = from <= 20 * i && 20 * i < to
      const ms = isBad && kind === 'latency' ? 60 : 5
      return { at: 20 * i, operation: 'read', ms, ok: !isBad || kind === 'latency' }
    })
    const limits = { id: 'slo', atMost: 0, percentile: 99, withinMs: 50 }
    const objective = { ...limits, kind, periods: [{ kind: 'fault', step: 1 }] } as Objective
    const calls = toCalls('down 5, up 10, down 5, up 30')
    return OBSERVERS[name](calls, objective, { load })[0]?.result
  }

  test.each([
    ['from the fault on', 5200, 10_250, 'met'],
    ['in a relapse', 20_200, 25_250, 'met'],
    ['between two outages', 12_000, 13_000, 'missed'],
    ['just before an outage', 19_900, 25_250, 'missed'],
    ['just after an outage', 20_200, 25_500, 'missed'],
  ])('the error rate of requests that fail %s', (_, from, to, result) => {
    expect(judgeSlo('errors', from, to)).toBe(result)
  })

  test('slow requests count only if Vault itself was served', () => {
    expect(judgeSlo('latency', 20_200, 25_250)).toBe(name === 'application' ? 'missed' : 'met')
  })
})
