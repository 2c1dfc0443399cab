import { BlockList } from 'node:net'
import { expect, test } from 'vitest'
import {
  checkEndless,
  computeRampMs,
  confineToBalancer,
  extendScenarios,
  type K6Options,
} from './options.ts'

const MINUTE = { duration: '1m0s' }
const LONG = { duration: '900000ms' }
const ITERATIONS = {}
const stages = (...targets: readonly number[]) => targets.map((target) => ({ ...MINUTE, target }))

test.for<[string, K6Options['scenarios'], object, number]>([
  ['a duration', { a: MINUTE }, { a: LONG }, 0],
  [
    'a ramp-down',
    { a: { stages: stages(9, 9, 0) } },
    { a: { stages: [...stages(9, 9), { ...LONG, target: 9 }] } },
    60_000,
  ],
  [
    'a spike',
    { a: { stages: stages(1, 9, 1) } },
    { a: { stages: [...stages(1, 9, 1), { ...LONG, target: 1 }] } },
    180_000,
  ],
  ['a warm-up', { a: MINUTE, b: { ...MINUTE, startTime: '1m0s' } }, { a: MINUTE, b: LONG }, 60_000],
  ['an overlap', { a: MINUTE, b: { ...MINUTE, startTime: '59s' } }, { a: LONG, b: LONG }, 59_000],
  ['iterations beside a duration', { a: ITERATIONS, b: MINUTE }, { b: LONG }, 0],
])('a script with %s keeps its last load', ([, scenarios, extended, rampMs]) => {
  checkEndless('shop.ts', { scenarios })
  expect(extendScenarios({ scenarios }, 900_000).scenarios).toMatchObject(extended)
  expect(computeRampMs({ scenarios })).toBe(rampMs)
})

test.for([ITERATIONS, { stages: stages(0) }])('a script with only %j is refused', (a) => {
  expect(() => checkEndless('shop.ts', { scenarios: { a } })).toThrow('shop.ts would end too early')
})

test('k6 may connect only to the load balancer', () => {
  const denied = new BlockList()
  for (const range of confineToBalancer('172.18.0.10').blacklistIPs.slice(0, -1)) {
    const [network = '', bits] = range.split('/')
    denied.addSubnet(network, Number(bits))
  }
  const addresses = ['10.0.0.1', '172.18.0.9', '172.18.0.10', '172.18.0.11', '203.0.113.1']
  expect(addresses.filter((each) => !denied.check(each))).toEqual(['172.18.0.10'])
})
