/** This file is outside of `harness/`, so its stack frames count as those of a scenario. */

import assert from 'node:assert'
import { expect, test } from 'vitest'
import { describeDrillError } from '../harness/drill/session/describe-error.ts'
import {
  findDeclaredProcedure,
  requireDeclaredFaults,
} from '../harness/drill/session/session.decide.ts'
import { freeze, kill, runbook, step } from '../harness/index.ts'
import { until } from '../harness/lib/until.ts'

const declared = step('mine', () => {}, {
  uses: [kill(), runbook('backup', { values: { a: 'b' } })],
})
const fail = () => Promise.reject(new Error('the value is wrong'))

test.each<[string, () => unknown, string, string]>([
  ['node:assert', () => assert.equal(1, 2), 'cluster', 'assertion'],
  ["Vitest's expect", () => expect(1).toBe(2), 'cluster', 'assertion'],
  ['any other library', fail, 'cluster', 'assertion'],
  ['a bug in the code', () => JSON.parse('{'), 'harness', 'other'],
  ['a wait', () => until('never', fail, { withinMs: 0 }), 'cluster', 'timeout'],
  ['an undeclared fault', () => requireDeclaredFaults(declared, [freeze()]), 'input', 'other'],
  ['an undeclared procedure', () => findDeclaredProcedure(declared, 'upgrade'), 'input', 'other'],
])('the error of %s', async (_, act, blame, kind) => {
  const error = await Promise.try(act).catch((thrown) => thrown)
  const message = expect.stringMatching(
    kind === 'timeout' ? /^waited/ : /step-errors.test.ts:\d+: /,
  )
  expect(describeDrillError('cluster', error)).toMatchObject({ blame, kind, message })
})

test('a step may aim a declared fault at another node, and gets its declared values', () => {
  expect(() => requireDeclaredFaults(declared, [kill('vault-2')])).not.toThrow()
  expect(findDeclaredProcedure(declared, 'backup').values).toEqual({ a: 'b' })
})
