import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readRun } from '../report/read-run.ts'

const scenario = join(import.meta.dirname, '../../tests/scenarios/old-disk.scenario.ts')

test('a node that returns with its disk from before a restore is found, though it reports that it is healthy', () => {
  const out = mkdtempSync(join(tmpdir(), 'old-disk-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const cli = join(import.meta.dirname, '../cli.ts')
  const options = ['--product', 'both', '--offline', '--parallel', '1', '--out', out]
  const run = spawnSync(process.execPath, [cli, 'run', scenario, ...options], { encoding: 'utf8' })
  const [folder = ''] = readdirSync(out)
  const { scenarios } = readRun(join(out, folder))
  expect(scenarios.length, run.stdout + run.stderr).toBe(2)
  for (const { verdict } of scenarios) {
    expect(verdict?.result).toBe('failed')
    // It has other data than the others, or it never applies what they write.
    expect(verdict?.because).toMatch(/on vault-\d|vault-\d at entry/)
  }
})
