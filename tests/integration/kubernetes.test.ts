import { expect, test } from 'vitest'
import { runDrill } from '../support/run-drill.ts'

test('a failover passes in Kubernetes', async () => {
  const options = ['--product', 'vault', '--on', 'kubernetes', '--limit', 'failover=1min']
  const { verdict, printed } = await runDrill('leader-crash', ...options)
  expect(verdict.result, printed).toBe('passed')
})
