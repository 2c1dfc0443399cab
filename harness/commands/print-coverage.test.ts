import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkRecord } from '../test-support/check-record.ts'
import { readKeptRun } from '../test-support/kept-run.ts'
import { startedAt, writeRun } from '../test-support/write-run.ts'
import { describeCoverage } from './print-coverage.ts'

test('each promise has the last result of its scenarios, and what nobody ran is said', async () => {
  const reports = mkdtempSync(join(tmpdir(), 'coverage-'))
  onTestFinished(() => rmSync(reports, { recursive: true }))
  const on = (day: number) => `2026-01-0${day}T02:00:00.000Z`
  writeRun(reports, [startedAt(on(1), readKeptRun('full-restore'))])
  writeRun(
    reports,
    ['balancer-lost', 'region:failover'].map((name) => checkRecord(name, { started: on(3) })),
  )
  writeRun(reports, [checkRecord('balancer-lost', { started: on(4), holds: false })])
  writeFileSync(join(reports, 'values.env'), 'keys-rotated=2025-09-28')
  const lines = await describeCoverage(reports, reports, Date.parse('2026-01-08T02:00:00.000Z'))
  const resultOf = (promise: string) =>
    lines[lines.findIndex((line) => line.startsWith(promise)) + 1]?.trim()
  expect(resultOf('The balancer is lost')).toBe('openbao: balancer-lost failed, 4 days ago')
  expect(resultOf('DNS sends clients')).toBe('openbao: passed, 2 of 3 scenarios never, 5 days ago')
  expect(resultOf('The failover destroys')).toBe('openbao: never')
  expect(resultOf('Keys lie in 1Password')).toBe('nothing tests it')
  expect(lines.join('\n')).toContain('overdue by 12 days: new recovery keys')
  expect(lines).toContain('  full-restore on openbao takes 4 min 39 s, 11 % of it')
})
