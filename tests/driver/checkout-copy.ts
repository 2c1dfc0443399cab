import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { STATE } from '../../harness/lib/state-folder.ts'
import type { Product } from '../../harness/record/plan.ts'
import type { Verdict } from '../../harness/record/verdict.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { CHECKOUT } from './cases.ts'

const PARTS = [
  'harness',
  'scenarios',
  'runbook',
  'load',
  'compose',
  'source-documents',
  'vault-drill.yaml',
  'package.json',
  'version.json',
]

type ChangedRun = {
  readonly scenario: string
  /** Missing: the default target. */
  readonly on?: string | undefined
  /** Missing: Vault. Some sabotage changes settings that OpenBao takes from another place. */
  readonly product?: Product | undefined
  /** The new text of each changed file, by its path in the checkout. */
  readonly files: ReadonlyMap<string, string>
  /** The folder for the report, below `reports/`. It is emptied first. */
  readonly out: string
}

/**
 * Runs a scenario in a temporary copy of the checkout that has these files changed.
 * @throws with all that the run printed, when it has no verdict
 */
export async function runInChangedCopy({
  scenario,
  on,
  product = 'vault',
  files,
  ...more
}: ChangedRun): Promise<{ readonly verdict: Verdict; readonly printed: string }> {
  const out = join(CHECKOUT, 'reports', more.out)
  rmSync(out, { recursive: true, force: true })
  const copy = mkdtempSync(join(tmpdir(), 'checkout-'))
  using cleanUp = new DisposableStack()
  cleanUp.defer(() => rmSync(copy, { recursive: true }))
  for (const part of PARTS) cpSync(join(CHECKOUT, part), join(copy, part), { recursive: true })
  mkdirSync(STATE, { recursive: true })
  symlinkSync(STATE, join(copy, '.drill'))
  symlinkSync(join(CHECKOUT, 'node_modules'), join(copy, 'node_modules'))
  for (const [file, content] of files) writeFileSync(join(copy, file), content)
  const command = [join(copy, 'harness/cli.ts'), 'run', scenario, '--project', copy, '--out', out]
  const options = ['--product', product, ...(on === undefined ? [] : ['--on', on])]
  const child = spawn(process.execPath, [...command, ...options])
  const [stdout, stderr] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ])
  const printed = `${stdout}${stderr}`
  const verdict =
    existsSync(join(out, 'latest')) && readRun(join(out, 'latest')).scenarios[0]?.verdict
  if (!verdict) throw new Error(`${scenario} has no verdict:\n${printed}`)
  return { verdict, printed }
}
