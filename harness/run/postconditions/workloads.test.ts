import { expect, test } from 'vitest'
import { checkSchedules } from './workloads.ts'

const hourly = { namespace: 'ops', name: 'backup', schedule: '0 * * * *' }

test('a CronJob may come back under another name', () => {
  expect(() => checkSchedules([hourly], [{ ...hourly, name: 'snapshot' }])).not.toThrow()
})

test.each([
  ['is gone', []],
  ['now has "0 0 1 1 *"', [{ ...hourly, schedule: '0 0 1 1 *' }]],
])('backups do not continue when the CronJob %s', (says, now) => {
  expect(() => checkSchedules([hourly], now)).toThrow(says)
})
