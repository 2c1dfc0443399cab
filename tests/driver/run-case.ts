import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { STATE } from '../../harness/lib/state-folder.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import { callDrill } from '../support/call-drill.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { type Ended, runShell, shell } from '../support/run-shell.ts'
import { CASES, type CaseRun, EXIT_CODES, type Failure, needsContainers } from './cases.ts'

/** What a copy of the checkout needs to run a scenario. */
const CHECKOUT_PARTS = [
  'harness',
  'scenarios',
  'runbook',
  'load',
  'compose',
  'source-documents',
  'tests/scenarios',
  'vault-drill.yaml',
  'package.json',
  'version.json',
]

/**
 * Copies the files of a case, changes them, runs the command, and checks its answer. The copy and its
 * report stay in `reports/cases` until the next run.
 * @throws unless the command has the expected result, for the expected reasons
 */
export async function runCase(run: CaseRun): Promise<void> {
  const copy = copyFiles(run)
  for (const [file, text] of applyEdits(run)) writeFileSync(join(copy, file), text)
  if (run.setup) await shell(run.setup, copy)
  const { status, printed } = needsContainers(run)
    ? await startCommand(run, copy)
    : await callCommand(run, copy)

  const context = `${run.title ?? run.about}\n${copy}: vault-drill ${run.command}\n${printed}`
  const output = printed.replaceAll(/\s+/g, ' ')
  const missing = run.prints.filter((choices) => !choices.some((text) => output.includes(text)))
  expect({ status, missing }, context).toEqual({ status: EXIT_CODES[run.result], missing: [] })
  if (run['fails-with'].length === 0) return
  const { scenarios } = await readRun(join(copy, 'reports/latest'), KINDS)
  const failures = scenarios.flatMap(({ verdict }) => failuresOf(verdict))
  expect(failures, context).toEqual(expect.arrayContaining(run['fails-with']))
}

const sourceOf = ({ files, folder }: CaseRun): string =>
  files === 'checkout' ? CHECKOUT : join(CASES, folder)

/** The copy is inside the checkout, so that its programs find `node_modules`. */
function copyFiles(run: CaseRun): string {
  const copy = join(CHECKOUT, 'reports/cases', run.id.replaceAll(':', '-'))
  rmSync(copy, { recursive: true, force: true })
  for (const part of run.files === 'checkout' ? CHECKOUT_PARTS : ['.']) {
    cpSync(join(sourceOf(run), part), join(copy, part), { recursive: true })
  }
  if (run.files === 'checkout') {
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

/** The command runs in a shell, because some commands take keys from file descriptors. */
function startCommand(run: CaseRun, copy: string): Promise<Ended> {
  const cli = join(run.files === 'checkout' ? copy : CHECKOUT, 'harness/cli.ts')
  return runShell(`exec ${shellQuote(process.execPath)} ${shellQuote(cli)} ${run.command}`, copy)
}

async function callCommand({ command }: CaseRun, copy: string): Promise<Ended> {
  const words = [...command.matchAll(/"([^"]*)"|\S+/g)].map(([word, inQuotes]) => inQuotes ?? word)
  const before = process.cwd()
  process.chdir(copy)
  const { status, stdout, stderr } = await callDrill(words).finally(() => process.chdir(before))
  return { status, printed: stdout + stderr }
}

const failuresOf = ({ objectives, timeline }: Verdict): readonly Failure[] => [
  ...objectives.flatMap(({ id, result, isInformational, reason }): readonly Failure[] => {
    if (result !== 'missed' || isInformational || reason === undefined) return []
    return [reason === 'check' ? { check: id } : { objective: id, reason }]
  }),
  ...timeline.steps
    .filter(({ outcome }) => outcome === 'failed')
    .map(({ procedure, number }) => ({ procedure, step: number })),
]
