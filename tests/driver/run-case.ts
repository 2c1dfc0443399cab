import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { STATE } from '../../harness/lib/state-folder.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { WITH_PRIVATE_IMPORTS } from '../support/package.ts'
import { type Ended, runShell, shell } from '../support/run-shell.ts'
import { CASES, type CaseRun, EXIT_CODES, type Failure } from './cases.ts'

/** The example project and the test project. Both name applications in `scenarios`. */
const PROJECT_PARTS = ['vault-drill.yaml', 'source-documents', 'tests/scenarios', 'scenarios']
/** What a copy needs to run as a checkout. */
const SOURCE_PARTS = ['harness', 'scenarios', 'runbook', 'load', 'compose']

/**
 * Copies the files of a case, changes them, runs the command, and checks its answer. The copy and its
 * report stay in `reports/cases` until the next run.
 * @throws unless the command has the expected result, for the expected reasons
 */
export async function runCase(run: CaseRun): Promise<void> {
  const copy = copyFiles(run)
  for (const [file, text] of applyEdits(run)) writeFileSync(join(copy, file), text)
  if (run.setup) await shell(run.setup, copy)
  const { status, printed } = await startCommand(run, copy)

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

/** The command runs in a shell, because some commands take keys from file descriptors. */
function startCommand(run: CaseRun, copy: string): Promise<Ended> {
  return editsSource(run)
    ? runShell(`exec node harness/cli.ts ${run.command}`, copy)
    : runShell(`exec vault-drill ${run.command}`, copy, { env: WITH_PRIVATE_IMPORTS })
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
