import { expect, test } from 'vitest'
import { period, smallFacts } from '../../../tests/records/small-run.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { LoadSample } from '../../verdict/record/record.ts'
import { judgeLoad } from '../judge/latency.ts'
import { judgeThreshold } from '../judge/thresholds.ts'
import { buildMetricOptions, type Metric, planThresholds, readThresholds } from './thresholds.ts'

const plan = (metric: string, expression: string) =>
  planThresholds('shop.ts', { scenarios: {}, thresholds: { [metric]: [expression] } })[0]

test('k6 judges only the thresholds that the samples cannot decide, and never aborts', () => {
  const aborts = { threshold: 'rate>0.9', abortOnFail: true }
  const thresholds = {
    checks: [aborts],
    logins: [aborts],
    'http_req_duration{scenario:a}': ['p(95)<200', 'max>=0'],
    http_req_failed: ['rate<0.01'],
    http_req_waiting: ['p(99.9)<9'],
  }
  expect(buildMetricOptions(planThresholds('', { scenarios: {}, thresholds }))).toEqual({
    thresholds: {
      logins: ['rate>0.9'],
      'http_req_duration{scenario:a}': ['max>=0'],
      http_req_waiting: ['p(99.9)<9'],
    },
    systemTags: expect.arrayContaining(['scenario']),
    summaryTrendStats: expect.arrayContaining(['p(99.9)']),
  })
})

const SLOW = { ms: 110 }
const FAILED = { ok: false }

test.for<[string, string, Partial<LoadSample>, string]>([
  ['http_req_duration', 'p(90) < 11', SLOW, 'met'],
  ['http_req_duration', 'p(90.1)<11', SLOW, 'missed'],
  ['http_req_duration', 'med<11', SLOW, 'met'],
  ['http_req_duration', 'max<=110', SLOW, 'met'],
  ['http_req_duration', 'max<110', SLOW, 'missed'],
  ['http_req_duration', 'avg<=20', SLOW, 'met'],
  ['http_req_duration', 'avg<20', SLOW, 'missed'],
  ['http_req_duration', 'avg<20', FAILED, 'missed'],
  ['http_req_duration{a:b}', 'med<11', { ...SLOW, filters: ['a:b'] }, 'missed'],
  ['http_req_duration{a:b}', 'med<11', { filters: ['a:c'] }, 'inconclusive'],
  ['http_req_failed', 'rate<=0.1', FAILED, 'met'],
  ['http_req_failed', 'rate<0.1', FAILED, 'missed'],
  ['http_req_failed', 'rate==0', SLOW, 'met'],
  ['http_req_failed', 'rate==0', FAILED, 'missed'],
  ['http_req_failed{a:b}', 'rate<0.5', { ...FAILED, filters: ['a:b'] }, 'missed'],
])('%s %s, with %j in every tenth request, is %s', ([metric, expression, change, result]) => {
  const load = Array.from({ length: 1300 }, (_, i) => {
    return { at: 10 * i, ms: 10, operation: 'read', ok: true, ...(i % 10 === 0 && change) }
  })
  const objective = plan(metric, expression) as ObjectiveOf<'latency' | 'errors'>
  const periods = [period(0, 'baseline', 0)]
  expect(judgeLoad({ ...objective, periods }, smallFacts({ load, events: periods })).result).toBe(
    result,
  )
})

test.for<[Metric['type'], string, Metric['values'], boolean, string]>([
  ['rate', 'rate<0.1', { rate: 0, passes: 0, fails: 1 }, true, 'met'],
  ['rate', 'rate<0.1', { rate: 1, passes: 1, fails: 0 }, false, 'missed'],
  ['rate', 'rate<0.1', { rate: 0, passes: 0, fails: 0 }, true, 'inconclusive'],
  ['trend', 'p(95)<9', { count: 1, 'p(95)': 0 }, true, 'met'],
  ['trend', 'p(95)<9', { count: 0, 'p(95)': 0 }, true, 'inconclusive'],
  ['counter', 'count<1', { count: 0 }, true, 'met'],
])('a %s with %s and %j, for which k6 says %s, is %s', ([type, expression, values, ok, result]) => {
  const thresholds = readThresholds({ own: { type, values, thresholds: { [expression]: { ok } } } })
  const events = [{ type: 'k6', at: 0, version: '1.2.3', thresholds }] as const
  const objective = plan('own', expression) as ObjectiveOf<'threshold'>
  expect(judgeThreshold(objective, smallFacts({ events })).result).toBe(result)
})
