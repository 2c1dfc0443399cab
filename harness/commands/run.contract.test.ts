import { expect, test } from 'vitest'
import { runDrill } from '../test-support/run-drill.ts'
import { isForgiven } from './test.ts'

test.each([
  ['leader-crash', 'openbao'],
  ['leader-crash', 'vault'],
  ['full-restore', 'vault'],
])('%s passes on %s with the built-in runbook', (scenario, product) => {
  const { verdict, printed } = runDrill(scenario, '--product', product)
  expect(isForgiven(verdict), printed).toBe(true)
})
