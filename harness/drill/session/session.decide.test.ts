import { expect, test } from 'vitest'
import { testDecision } from '../../../tests/support/test-decision.ts'
import { Secret } from '../../lib/secret.ts'
import { ExecTimeoutError } from '../../sandbox/engine/containers.ts'
import * as decide from './session.decide.ts'

const event = (expected: string, found: string, holds: boolean) => ({
  type: 'check',
  kind: 'fact',
  title: 'it',
  expected,
  saw: found,
  outcome: holds ? 'met' : 'missed',
})

test('a check of undefined against undefined is refused', () => {
  expect(() => decide.check('it', undefined, undefined)).toThrow('needs an expected value')
})

testDecision(decide.check, [
  ['texts are equal', ['it', 'a', 'a'], event('a', 'a', true)],
  ['texts differ', ['it', 'a', 'b'], event('a', 'b', false)],
  ['objects are equal', ['it', { a: [1] }, { a: [1] }], event('a = (1)', 'a = (1)', true)],
  ['the order of a list differs', ['it', [1, 2], [2, 1]], event('1, 2', '2, 1', false)],
  ['sets are equal', ['it', new Set([1, 2]), new Set([2, 1])], event('1, 2', '1, 2', true)],
  ['sets differ', ['it', new Set([1]), new Set()], event('1', 'none', false)],
  ['maps differ', ['it', new Map([[1, 2]]), new Map()], event('(1, 2)', 'none', false)],
  [
    'secrets differ',
    ['it', new Secret('first-secret'), new Secret('other-secret')],
    event('[secret]', '[secret] (another type or secret)', false),
  ],
  ['only the type differs', ['it', 1, '1'], event('1', '1 (another type or secret)', false)],
  ['nothing is found', ['it', null, undefined], event('null', 'nothing', false)],
  ['it has an ID', [{ id: 'x', title: 'it' }, 0, 0], { ...event('0', '0', true), id: 'x' }],
])

const ofEngine = Object.assign(new Error('server error'), { statusCode: 500 })
const hang = new ExecTimeoutError('operator', ['backup'], 1000)

testDecision(decide.describeFailure, [
  ['a request fails', [new Error('sealed')], 'failed: sealed'],
  ['a job hangs', [hang], `failed: ${hang.message}`],
  ['the container engine fails', [ofEngine], ofEngine],
  ['the scenario has a bug', [new TypeError('x')], new TypeError('x')],
])
