import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readKeptRun } from '../support/kept-run.ts'
import { startedAt, writeRun } from '../support/write-run.ts'
import { benchmarkLongRecord } from './long-record.ts'

test('a stretched record passes, and is searched, signed and verified', async () => {
  using reports = mkdtempDisposableSync(join(tmpdir(), 'drill-benchmark-'))
  const record = startedAt('2026-01-18T02:00:00.000Z', readKeptRun('leader-crash-2'))
  const lines = await benchmarkLongRecord(writeRun(reports.path, [record]), 4000)
  expect(lines).toHaveLength(5)
  expect(lines[0]).toMatch(/^judge 4,000 requests \([\d.]+ MB\): passed, .+, peak RSS \d+ MB$/)
}, 60_000)
