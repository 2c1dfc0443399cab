import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { adoptRun, writeRun } from '../../tests/support/write-run.ts'

test.each([
  ['is used', '2.6.2', 'pull nowhere/openbao:2.6.2: a pull is not allowed (offline)', 10],
  ['with another release is not used', '2.6.1', '', 0],
])('when a run is resumed, an image of DRILL_IMAGE_* %s', (_, tag, says, status) => {
  const out = mkdtempSync(join(tmpdir(), 'resume-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const run = adoptRun(writeRun(out, [readKeptRun('leader-crash-2')]))
  const ended = spawnSync(
    process.execPath,
    [join(import.meta.dirname, '../cli.ts'), 'run', '--resume', run, '--offline'],
    { encoding: 'utf8', env: { ...process.env, DRILL_IMAGE_OPENBAO: `nowhere/openbao:${tag}` } },
  )
  expect(ended.stderr).toContain(says)
  expect(ended.status).toBe(status)
})
