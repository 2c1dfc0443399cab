import { expect, test } from 'vitest'
import { runDrill } from '../../tests/support/run-drill.ts'
import { readRecord } from '../record/read-record.ts'
import { isForgiven } from './test.ts'

test.each([
  ['leader-crash', 'openbao'],
  ['leader-crash', 'vault'],
  ['full-restore', 'vault'],
])('%s passes on %s with the built-in runbook', async (scenario, product) => {
  const { verdict, printed, folder } = runDrill(scenario, '--product', product)
  expect(isForgiven(verdict), printed).toBe(true)
  // Only a sampler that has recognized the cluster's containers knows the foreign share.
  const { host } = await readRecord(folder)
  expect(host.filter(({ foreign }) => foreign !== undefined).length).toBeGreaterThan(5)
})
