import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { ScenarioRun } from '../../harness/report/run-kind.ts'
import { SUPERVISED } from './run-shell.ts'

const ROOT = join(import.meta.dirname, '../..')

/**
 * Runs `vault-drill run ARGS` for one scenario, in a process of its own. Its record is removed after the
 * test. `printed` has both output streams.
 */
export async function runDrill(
  ...args: readonly string[]
): Promise<ScenarioRun & { readonly printed: string }> {
  const out = mkdtempSync(join(tmpdir(), 'drill-run-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const command = [join(ROOT, 'harness/cli.ts'), 'run', ...args, '--out', out]
  const [program = '', ...rest] = [...SUPERVISED, process.execPath, ...command]
  const { stdout, stderr } = spawnSync(program, rest, { encoding: 'utf8', cwd: ROOT })
  const printed = stdout + stderr
  expect(existsSync(join(out, 'latest')), printed).toBe(true)
  const { scenarios } = await readRun(join(out, 'latest'), KINDS)
  expect(scenarios, printed).toHaveLength(1)
  return { ...(scenarios[0] as ScenarioRun), printed }
}
