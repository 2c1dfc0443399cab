import { describe, expect, test } from 'vitest'
import { judgeSpoiled } from '../../../tests/records/judge-spoiled.ts'
import {
  BUSY,
  DISTURBED,
  fault,
  type Parts,
  period,
  smallFacts,
  step,
  traffic,
} from '../../../tests/records/small-run.ts'
import {
  bad,
  clients,
  crash,
  faultOf,
  inUsualCalm,
  type Spoil,
  silent,
  withObjectives,
} from '../../../tests/records/spoil.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { noOutage } from '../../project/objective-factories.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { judgeNoOutage } from './no-outage.ts'
import { buildDrillTimeline } from './timeline.ts'

const calm = withObjectives(noOutage({ source: 'test', ignoreBelow: '1s' }))(inUsualCalm(crash))
const judge = (...spoils: readonly Spoil[]) => judgeSpoiled(() => calm, ...spoils)

describe('no outage lasts 1 s', () => {
  test('two short outages with good service between them pass', () => {
    expect(judge(bad(1000, 1600), bad(2500, 3100)).result).toBe('passed')
  })

  test('a few successful requests between errors do not end an outage', () => {
    const flapping = [0, 900, 1800, 2700, 3600].map((at) => bad(at + 100, at + 800))
    expect(judge(...flapping)).toMatchObject({ result: 'failed', reasons: ['outage'] })
  })

  test('an outage that had not ended when the clients stopped has no known length', () => {
    const end = buildDrillTimeline(calm).watched.to - faultOf(calm)
    const verdict = judge(bad(end - 600, end + 1))
    expect(verdict.result).toBe('inconclusive')
    expect(verdict.objectives[0]).toMatchObject({ reason: 'short-watch', hasEnded: false })
  })

  test('an outage may have begun while the clients sent nothing', () => {
    const verdict = judge(silent(1000, 1300), bad(1300, 2000))
    expect(verdict).toMatchObject({ result: 'inconclusive', reasons: ['limit-inside'] })
  })

  test('without reads, the verdict names the missing clients and no interval', () => {
    const verdict = judge(clients({ read: 0 }))
    expect(verdict.objectives[0]).toMatchObject({
      result: 'inconclusive',
      measured: 'not observed',
    })
    expect(verdict.because).not.toContain('Infinity')
  })
})

const ONCE = traffic([10_000, 10_600])
const withManualStep = (to: number, about: Parameters<typeof step>[2]): Parts => ({
  ...ONCE,
  events: [step(10_200, to, { outcome: 'manual', ...about })],
})
const TWICE = traffic([10_000, 10_600], [10_700, 11_300])
const timeOut = (each: Operation) =>
  each.outcome === 'ok' ? each : { ...each, status: undefined, end: each.call + 500 }
const unsent = (from: number, to: number, { plan, history } = traffic()) => ({
  plan,
  history: history.filter(({ call }) => call <= from || call >= to),
})

test.each<[string, Parts, number, Outcome]>([
  ['is certainly shorter than the limit', ONCE, 611, 'met'],
  ['may be as long as the limit', ONCE, 610, 'limit-inside'],
  ['is certainly as long as the limit', ONCE, 500, 'outage'],
  ['is too long on a disturbed host', { ...ONCE, host: DISTURBED }, 0, 'disturbed'],
  ['is too long on a busy host', { ...ONCE, host: BUSY }, 500, 'outage'],
  ['has reached the limit at the end', traffic([59_500, 70_000]), 500, 'outage'],
  ['ends as the baseline begins', { ...ONCE, events: [period(10_610, 'baseline', 0)] }, 100, 'met'],
  ['outlasts a short manual step', withManualStep(10_300, { manualMs: 300 }), 1000, 'met'],
  ['outlasts a long manual step', withManualStep(10_300, { manualMs: 400 }), 1000, 'outage'],
  [
    'outlasts an untimed step',
    withManualStep(10_300, { lacksDuration: true }),
    1000,
    'no-duration',
  ],
  ['ends during a manual step', withManualStep(10_700, { manualMs: 400 }), 1000, 'met'],
  ['returns with errors', TWICE, 1000, 'outage'],
  ['returns with timeouts', { ...TWICE, history: TWICE.history.map(timeOut) }, 1000, 'met'],
  ['follows an unrelated hole', { ...unsent(1000, 3000, ONCE), events: [fault(5000)] }, 611, 'met'],
  [
    'follows a hole on a busy host',
    { ...unsent(9500, 10_000, ONCE), host: BUSY },
    1000,
    'limit-inside',
  ],
  ['may hide in a blind spot of the limit', unsent(1000, 1500), 500, 'met'],
  [
    'may hide in a longer one on a busy host',
    { ...unsent(1000, 1500), host: BUSY },
    499,
    'limit-inside',
  ],
  [
    'may hide in a tenth of the time',
    { ...unsent(56_000, 56_600), events: [fault(55_000)] },
    0,
    'met',
  ],
  [
    'may hide in more of the time',
    { ...unsent(56_000, 56_700), events: [fault(55_000)], host: BUSY },
    0,
    'limit-inside',
  ],
  [
    'may hide in more of the time, below the limit',
    { ...unsent(56_000, 56_700), events: [fault(55_000)] },
    1000,
    'met',
  ],
])('an outage that %s', (_, parts, ignoreBelowMs, outcome) => {
  expectJudgement(
    judgeNoOutage({ id: 'up', kind: 'no-outage', ignoreBelowMs }, smallFacts(parts)),
    outcome,
  )
})
