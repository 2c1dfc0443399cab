import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { STATE } from '../lib/state-folder.ts'
import { loadProject } from '../project/project.ts'
import { readRun } from '../report/read-run.ts'
import { readCatalogue } from '../run/catalogue.ts'
import { CONTROLS, type Edit } from './controls.ts'
import { failuresOf, sabotage } from './sabotage.ts'

const ROOT = join(import.meta.dirname, '../..')
const PARTS = [
  'harness',
  'scenarios',
  'runbook',
  'load',
  'compose',
  'source-documents',
  'vault-drill.yaml',
]

const { scenarios } = await readCatalogue([], loadProject(ROOT))
const wanted = process.env.DRILL_TEST_NAMES?.split(' ').filter(Boolean) ?? []

for (const name of wanted.length > 0 ? wanted : Object.keys(CONTROLS)) {
  test(name, () => {
    const control = CONTROLS[name]
    if (control === undefined) {
      throw new Error(
        `there is no control "${name}": choose from ${Object.keys(CONTROLS).join(', ')}`,
      )
    }
    const { scenario, edits, failsWith } = control
    const out = join(ROOT, 'reports/controls', name)
    rmSync(out, { recursive: true, force: true })
    const on = scenarios.get(scenario)?.on
    const copy = sabotagedCopy(edits)
    const command = [join(copy, 'harness/cli.ts'), 'run', scenario, '--project', copy, '--out', out]
    // Some sabotage changes settings that OpenBao takes from another place.
    const options = ['--product', 'vault', ...(on === undefined ? [] : ['--on', on])]
    const { stdout, stderr } = spawnSync(process.execPath, [...command, ...options], {
      encoding: 'utf8',
    })
    const printed = `${stdout}${stderr}`
    expect(() => readRun(join(out, 'latest')), printed).not.toThrow()
    const [run] = readRun(join(out, 'latest')).scenarios
    expect(
      run && { result: run.verdict.result, failsWith: failuresOf(run.verdict) },
      printed,
    ).toEqual({
      result: 'failed',
      failsWith: expect.arrayContaining([...failsWith]),
    })
  })
}

/** Returns the folder of a copy of the checkout with these edits. It is removed after the test. */
function sabotagedCopy(edits: readonly Edit[]): string {
  const copy = mkdtempSync(join(tmpdir(), 'control-'))
  onTestFinished(() => rmSync(copy, { recursive: true }))
  for (const part of [...PARTS, 'package.json', 'version.json']) {
    cpSync(join(ROOT, part), join(copy, part), { recursive: true })
  }
  mkdirSync(STATE, { recursive: true })
  symlinkSync(STATE, join(copy, '.drill'))
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'))
  for (const [file, text] of sabotage(ROOT, edits)) writeFileSync(join(copy, file), text)
  return copy
}
