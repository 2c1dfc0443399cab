import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { tableRows } from '../lib/markdown-table.ts'
import { readRun } from '../report/read-run.ts'

const ROOT = join(import.meta.dirname, '../..')

/**
 * Each row of docs/bugs.md has a scenario, a release on which it fails, and one on which it passes.
 * When every release has the bug, it names a scenario that passes on the same one.
 */
const pairs = tableRows(readFileSync(join(ROOT, 'docs/bugs.md'), 'utf8')).flatMap(
  ([, scenario = '', bad = '', good = '']) => [
    { scenario, release: bad, result: 'failed' },
    good.startsWith('known-bug:')
      ? { scenario: good, release: bad, result: 'passed' }
      : { scenario, release: good, result: 'passed' },
  ],
)

test.for(pairs)('$scenario on $release: $result', ({ scenario, release, result }, { skip }) => {
  const out = mkdtempSync(join(tmpdir(), 'known-bug-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const [product = '', version = ''] = release.toLowerCase().split(' ')
  const command = [join(ROOT, 'harness/cli.ts'), 'run', scenario, '--out', out]
  const options = [
    '--product',
    product,
    '--vault-version',
    version,
    '--project',
    join(ROOT, 'tests/scenarios'),
  ]
  const { stderr } = spawnSync(process.execPath, [...command, ...options], { encoding: 'utf8' })
  if (stderr.includes('There is no image for')) skip(`${release} can't be had: ${stderr}`)
  const [run] = readRun(join(out, 'latest')).scenarios
  expect(run?.entry, stderr).toMatchObject({ result })
  // Another reason to fail would prove nothing.
  const missed = run?.verdict?.objectives.filter(({ result }) => result === 'missed') ?? []
  for (const { kind } of missed) expect(['check', 'recovery']).toContain(kind)
})
