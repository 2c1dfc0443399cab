import { mkdirSync, mkdtempSync, readlinkSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { linkLatest, mergeRuns, readRunFile } from './run-file.ts'

const reports = (): string => {
  const folder = mkdtempSync(join(tmpdir(), 'reports-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

test('reports/latest leads to the newest run', () => {
  const folder = reports()
  linkLatest(join(folder, 'first'))
  linkLatest(join(folder, 'second'))
  expect(readlinkSync(join(folder, 'latest'))).toBe('second')
})

test("a user's folder of that name stays", () => {
  const folder = reports()
  mkdirSync(join(folder, 'latest'))
  linkLatest(join(folder, 'first'))
  expect(statSync(join(folder, 'latest')).isDirectory()).toBe(true)
})

test('what one host could not run, and another one did, is not missing in the whole', () => {
  const folder = reports()
  const leftOut = ['leader-crash', 'region:failover']
  const parts = [
    writeRun(folder, [readKeptRun('standby-loss')], { leftOut }),
    writeRun(folder, [readKeptRun('leader-crash')]),
  ]
  mergeRuns(parts, join(folder, 'all'), KINDS)
  expect(readRunFile(join(folder, 'all')).leftOut).toEqual(['region:failover'])
})
