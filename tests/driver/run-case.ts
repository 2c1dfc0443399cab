import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { STATE } from '../../harness/lib/state-folder.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { chooseExitCode, readRunFile } from '../../harness/verdict/record/run-file.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { useEngineProxy } from '../support/engine-proxy.ts'
import { WITH_PRIVATE_IMPORTS } from '../support/package.ts'
import { runShell, type ShellOptions, shell } from '../support/run-shell.ts'
import { CASES, type CaseRun, EXIT_CODES, type Failure, splitCommand } from './cases.ts'
import { joinBatch } from './schedule.ts'

/** The example project and the test project, with the applications and alerts that they read. */
const PROJECT_PARTS = [
  'vault-drill.yaml',
  'trading-platform',
  'tests/scenarios',
  'scenarios',
  'runbook/alerts.yml',
]
/** What a copy needs to run as a checkout. */
const SOURCE_PARTS = ['harness', 'scenarios', 'runbook', 'load', 'compose']

/**
 * Copies the files of a case, changes them, runs the command, and checks its answer. The copy and its
 * report stay in `reports/cases` until the next run.
 * @throws unless the command has the expected result, for the expected reasons
 */
export async function runCase(run: CaseRun): Promise<void> {
  const { status, printed, report, context } = await runCommand(run)
  const output = printed.replaceAll(/\s+/g, ' ')
  const missing = run.prints.filter((choices) => !choices.some((text) => output.includes(text)))
  expect({ status, missing }, context).toEqual({ status: EXIT_CODES[run.result], missing: [] })
  // A drill that passes shows that such a warning was false.
  if (run.result === 'passed' && !run.command.includes('--dry-run')) {
    expect(output, context).not.toContain('will be inconclusive')
  }
  if (run['fails-with'].length === 0) return
  const { scenarios } = await readRun(report, KINDS)
  const failures = scenarios.flatMap(({ verdict }) => failuresOf(verdict))
  expect(failures, context).toEqual(expect.arrayContaining(run['fails-with']))
  if (run.only) expect(failures, context).toHaveLength(run['fails-with'].length)
}

/** Only a command that hangs reaches this limit. The longest batch takes more than an hour. */
export const BATCH_LIMIT_MINUTES = 180

/**
 * Runs the scenarios of a batch with one command. No other test of this process may run meanwhile,
 * because the proxy changes the environment.
 * @throws if the command is refused or interrupted
 */
export async function runBatch(batch: readonly CaseRun[]) {
  const joined = joinBatch(batch)
  const withheld = joined.proxy ? await useEngineProxy({ forwardLateMs: 3000 }) : undefined
  const ended = await runCommand(joined, { limitMinutes: BATCH_LIMIT_MINUTES })
  const asked = splitCommand(joined).names.length
  const entries = existsSync(ended.report) ? readRunFile(ended.report).scenarios : []
  // An exit code that the scenarios do not explain fails every run of the batch.
  expect(ended.status, ended.context).toBe(chooseExitCode(entries, asked))
  if (withheld) expect(withheld.connections, ended.context).toBeGreaterThan(0)
  return { entries, context: ended.context }
}

/** @throws unless the scenarios of this run would have ended their own command with 0 */
export function checkInBatch(run: CaseRun, batch: Awaited<ReturnType<typeof runBatch>>): void {
  const { names } = splitCommand(run)
  const own = batch.entries.filter(({ name }) => names.includes(name))
  expect(chooseExitCode(own, names.length), batch.context).toBe(EXIT_CODES.passed)
}

/** The command runs in a shell, because some commands take keys from file descriptors. */
async function runCommand(run: CaseRun, options: ShellOptions = {}) {
  const copy = copyFiles(run)
  for (const [file, text] of applyEdits(run)) writeFileSync(join(copy, file), text)
  if (run.setup) await shell(run.setup, copy)
  // `prints` may name any step or check of a drill.
  const command =
    run.prints.length > 0 ? run.command.replace(/^run /, 'run --verbose ') : run.command
  const ended = await (editsSource(run)
    ? runShell(`exec node harness/cli.ts ${command}`, copy, options)
    : runShell(`exec vault-drill ${command}`, copy, { ...options, env: WITH_PRIVATE_IMPORTS }))
  const context = `${run.title ?? run.about}\n${copy}: vault-drill ${run.command}\n${ended.printed}`
  return { ...ended, report: join(copy, 'reports/latest'), context }
}

const sourceOf = ({ files, folder }: CaseRun): string =>
  files === 'checkout' ? CHECKOUT : join(CASES, folder)

/** Only a case that edits the source of vault-drill runs a checkout. All others run the package. */
const editsSource = ({ files, edits }: CaseRun): boolean =>
  files === 'checkout' && edits.some(([file]) => SOURCE_PARTS.includes(file.split('/')[0] ?? ''))

/** The copy is inside the checkout, so that its programs find `node_modules`. */
function copyFiles(run: CaseRun): string {
  const copy = join(CHECKOUT, 'reports/cases', run.id.replaceAll(':', '-'))
  rmSync(copy, { recursive: true, force: true })
  const parts = new Set([
    ...(run.files === 'checkout' ? PROJECT_PARTS : ['.']),
    ...(editsSource(run) ? [...SOURCE_PARTS, 'package.json', 'version.json'] : []),
  ])
  for (const part of parts) cpSync(join(sourceOf(run), part), join(copy, part), { recursive: true })
  if (editsSource(run)) {
    mkdirSync(STATE, { recursive: true })
    symlinkSync(STATE, join(copy, '.drill'))
    symlinkSync(join(CHECKOUT, 'node_modules'), join(copy, 'node_modules'))
  }
  return copy
}

/**
 * Applies the edits of a run in memory.
 * @returns the new text of each edited file, by its relative path
 * @throws when the text to replace is not in its file exactly once
 */
export function applyEdits(run: CaseRun): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const [file, from, to] of run.edits) {
    const parts = (texts.get(file) ?? readFileSync(join(sourceOf(run), file), 'utf8')).split(from)
    if (parts.length !== 2) {
      const found = `${file} has ${JSON.stringify(from)} ${parts.length - 1} times instead of once`
      throw new Error(`${found}: update the edit of ${run.id}`)
    }
    texts.set(file, parts.join(to))
  }
  return texts
}

function failuresOf({ objectives, timeline }: Verdict): readonly Failure[] {
  const missed = objectives.flatMap(({ id, result, isInformational, reason }): Failure | [] => {
    if (result !== 'missed' || isInformational || reason === undefined) return []
    return reason === 'check' ? { check: id } : { objective: id, reason }
  })
  const steps = timeline.steps.filter(({ outcome }) => outcome === 'failed')
  // The last run of a backup job is its bad night, which must fail.
  if (objectives.some(({ id, result }) => id.includes('fails-safely') && result === 'met'))
    steps.pop()
  return [...missed, ...steps.map(({ procedure, number }) => ({ procedure, step: number }))]
}
