import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { buildRunLabels, isAbandoned } from './sweep.ts'

const OWNER = 'vault-drill.owner'
const old = { 'vault-drill.expires': '2026-01-18T02:00:00.000Z' }
const living = buildRunLabels('a')
/** Not even root can read this file. */
const hidden = { 'vault-drill.kept-by': '/dev/null/cluster.json' }

/** Labels of a process that has ended. */
function labelsOfDead(): Readonly<Record<string, string>> {
  const script = `
    const { buildRunLabels } = await import(${JSON.stringify(join(import.meta.dirname, 'sweep.ts'))})
    console.log(JSON.stringify(buildRunLabels('a')))`
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', script])
  return JSON.parse(String(stdout))
}

/** A file that says which cluster is kept. */
function keptBy(run: string): Readonly<Record<string, string>> {
  const folder = mkdtempSync(join(tmpdir(), 'sandbox-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'cluster.json'), JSON.stringify({ run }))
  return { 'vault-drill.kept-by': join(folder, 'cluster.json') }
}

test.each([
  ['of a living run', false, () => living],
  ['of a living run that is older than 12 h', false, () => ({ ...living, ...old })],
  ['of a killed run', true, labelsOfDead],
  ['of vault-drill up, for days', false, () => ({ ...labelsOfDead(), ...old, ...keptBy('a') })],
  ['of an earlier vault-drill up', true, () => ({ ...labelsOfDead(), ...keptBy('b') })],
  ['that another user may keep', false, () => ({ ...labelsOfDead(), ...hidden })],
  ['of an old killed run of another user', true, () => ({ ...labelsOfDead(), ...old, ...hidden })],
  [
    'of vault-drill up of another user, for days',
    false,
    () => ({ ...labelsOfDead(), ...old, ...hidden, 'vault-drill.run': 'up-a' }),
  ],
  ['of a run elsewhere', false, () => ({ ...living, [OWNER]: 'elsewhere|1|1' })],
  ['of an old run elsewhere', true, () => ({ ...living, ...old, [OWNER]: 'elsewhere|1|1' })],
])('the next run removes a container %s: %s', (_, isRemoved, labels) => {
  expect(isAbandoned(labels())).toBe(isRemoved)
})
