import { expect, test } from 'vitest'
import type { Demand } from '../../evidence/demands.ts'
import type { Proof } from '../../report/run-kind.ts'
import { planAdditions } from './schedule.ts'

const drill = (name: string, value = 'Docker'): Proof => {
  return { name, objectives: [], setup: [{ part: 'sandbox', value }] }
}
const inPods = (name: string) => drill(name, 'Kubernetes')
const every = (every: Demand['every'], ...proofs: readonly Proof[]) => ({ every, proofs })
const WATCH = { name: 'watch:restore', cluster: 'staging', objectives: [], setup: [] }
const BACKUP = { name: 'snapshot-test', objectives: [], setup: [] }

test.for([
  ['a scenario of the suite', [every('day', drill('a'), drill('night'))], ['docker []: []']],
  ['a monthly scenario', [every('month', drill('a'), drill('b'))], ['docker []: [a]']],
  ['a weekly scenario', [every('week', drill('a'))], ['docker [a]: []']],
  ['a daily scenario', [every('day', drill('a'))], ['docker [a]: []']],
  ['two intervals', [every('year', drill('a')), every('week', drill('a'))], ['docker [a]: []']],
  ['either target', [every('year', inPods('a'), drill('b'))], ['docker []: [b]']],
  [
    "the suite's scenario on another target",
    [every('year', inPods('night'))],
    ['docker []: []', 'kubernetes []: [night]'],
  ],
  [
    'a scenario of the suite that does not apply',
    [every('year', { ...drill('night'), notApplicable: 'needs TLS' }, drill('a'))],
    ['docker []: [a]'],
  ],
  ['a real cluster or backup', [every('day', WATCH), every('day', BACKUP)], ['docker []: []']],
] as const)('the nightly and the weekly additions for %s', ([, demands, expected]) => {
  const planned = planAdditions(demands, { target: 'docker', scenarios: ['night'] })
  expect(
    planned.map(({ target, nightly, weekly }) => `${target} [${nightly}]: [${weekly}]`),
  ).toEqual(expected)
})
