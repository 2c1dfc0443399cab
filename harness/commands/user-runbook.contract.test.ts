import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readRun } from '../report/read-run.ts'
import { isForgiven } from './test.ts'

const ROOT = join(import.meta.dirname, '../..')

/** Runs a scenario with the runbook of a fixture project, and returns its verdict. */
function runWith(runbook: string, scenario: string) {
  const out = mkdtempSync(join(tmpdir(), 'user-runbook-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const folder = join('fixtures/runbooks', runbook)
  const options = ['--product', 'openbao', '--project', folder, '--out', out]
  const { stdout, stderr } = spawnSync(
    process.execPath,
    [join(ROOT, 'harness/cli.ts'), 'run', scenario, ...options],
    { encoding: 'utf8', cwd: ROOT },
  )
  const [run = ''] = readdirSync(out)
  const [{ verdict } = {}] = readRun(join(out, run)).scenarios
  expect(verdict, stdout + stderr).toBeDefined()
  return verdict
}

const done = { outcome: 'done' }
const manual = { outcome: 'manual' }

test.each([
  [
    'brings a killed leader back',
    'operations',
    'leader-crash',
    'fixtures/runbooks/operations/vault-operations.md',
    [done, done, done, manual],
  ],
  [
    'restores a lost cluster from S3',
    'northwind',
    'full-restore',
    'fixtures/runbooks/northwind/VAULT_DR.md',
    [done, manual, manual, done, done, manual, done, done, done, manual],
  ],
])("a user's runbook %s, run as written", (_, runbook, scenario, procedure, steps) => {
  const verdict = runWith(runbook, scenario)
  // A busy host may leave the recovery time open; the runbook has worked all the same.
  expect(verdict && isForgiven(verdict), verdict?.because).toBe(true)
  expect(verdict?.procedures).toBe(procedure)
  expect(verdict?.timeline.steps.filter(({ number }) => number > 0)).toMatchObject(steps)
})

test('a procedure that ends well and saves no backup fails', () => {
  const verdict = runWith('no-backup', 'runbook:backup')
  expect(verdict?.because).toMatch(/backup did not do its job: .* nothing new is in s3:/)
  expect(verdict?.result).toBe('failed')
})
