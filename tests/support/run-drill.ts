import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { ScenarioRun } from '../../harness/report/run-kind.ts'
import { CHECKOUT } from './checkout.ts'
import { WITH_PRIVATE_IMPORTS } from './package.ts'
import { runShell } from './run-shell.ts'

/**
 * Runs the installed `vault-drill run ARGS` for one scenario, in the example project. Its record is
 * removed after the test. `printed` has both output streams.
 */
export async function runDrill(
  ...args: readonly string[]
): Promise<ScenarioRun & { readonly printed: string }> {
  const out = mkdtempSync(join(tmpdir(), 'drill-run-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const command = `exec vault-drill run ${[...args, '--out', out].map(shellQuote).join(' ')}`
  const { printed } = await runShell(command, CHECKOUT, { env: WITH_PRIVATE_IMPORTS })
  expect(existsSync(join(out, 'latest')), printed).toBe(true)
  const { scenarios } = await readRun(join(out, 'latest'), KINDS)
  expect(scenarios, printed).toHaveLength(1)
  return { ...(scenarios[0] as ScenarioRun), printed }
}
