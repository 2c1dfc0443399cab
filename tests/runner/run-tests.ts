import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { createVitest } from 'vitest/node'
import { print } from '../../harness/cli/print.ts'
import type { CaseRun } from '../driver/cases.ts'
import { CASES, nameOf, Recorder } from './recorder.ts'
import {
  exitCodeOf,
  forgetResult,
  isPending,
  readResult,
  saveResult,
  summarize,
} from './results.ts'
import { describeLeftOut, type Item, type Selection, select, toProject } from './selection.ts'

/**
 * Runs tests of the Vitest configuration in the working directory, and prints the summary.
 * @param cases the tests in the project `cases`. One that `needs` something is listed as not run,
 *   unless that is an environment variable which is set. It counts for the exit code only if a
 *   filter has selected it.
 * @returns the exit code: see `exitCodeOf`
 * @throws {WrongInput} for an invalid selection
 */
export async function runTests(
  options: Selection & { readonly resume?: boolean },
  cases: readonly Pick<CaseRun, 'id' | 'needs' | 'on-demand'>[],
): Promise<number> {
  const caseIds = cases.map(({ id }) => id)
  const commit = describeCommit()
  const recorder = new Recorder(commit)
  const vitest = await createVitest({
    watch: false,
    update: 'none',
    allowOnly: false,
    // One file has all cases, so a filter skips hundreds. The summary names each skipped test.
    hideSkippedTests: true,
    reporters: ['default', recorder],
    onUnhandledError: (error) => recorder.onUnhandledError(error),
  })
  await using cleanUp = new AsyncDisposableStack()
  cleanUp.defer(() => vitest.close())
  const files = await vitest.globTestSpecifications()
  const items = vitest.projects.flatMap(({ name: part }): readonly Item[] => {
    const project = toProject(part)
    if (project === 'scenarios') return [] // the cases run them, from the packed file
    const paths = files.filter((file) => file.project.name === part).map(nameOf)
    return project === CASES
      ? cases.map((run) => ({ project, name: run.id, isOnDemand: run['on-demand'] }))
      : paths.sort().map((name) => ({ project, name }))
  })
  const selected = select(items, options)
  const pending = selected.filter((item) => !options.resume || isPending(readResult(item), commit))
  for (const item of pending) forgetResult(item)
  const withoutInput = pending.filter((item) => {
    const { needs } = cases.find(({ id }) => id === item.name) ?? {}
    if (needs === undefined || process.env[needs]) return false
    saveResult({ ...readResult(item), commit, tests: [`needs ${needs}`] })
    return true
  })

  // Vitest exits on Ctrl-C, and an interrupted run needs its summary most.
  process.once('exit', () =>
    print(...summarize(selected.map(readResult)), ...describeLeftOut(items, options)),
  )
  const names = new Set(
    pending.filter((item) => !withoutInput.includes(item)).map(({ name }) => name),
  )
  const testNames = caseIds.filter((id) => names.has(id))
  const specifications = files.flatMap((file) => {
    if (file.project.name !== CASES) return names.has(nameOf(file)) ? file : []
    return testNames.length > 0
      ? file.project.createSpecification(file.moduleId, { testNames })
      : []
  })
  if (specifications.length > 0) {
    await vitest.standalone()
    await vitest.runTestSpecifications(specifications)
  }
  const required = selected.filter(
    (item) => options.filters.length > 0 || !withoutInput.includes(item),
  )
  // Vitest also fails for errors that belong to no item.
  return process.exitCode ? 1 : exitCodeOf(required.map(readResult), commit)
}

/** Returns `0a1b2c3d`, or `0a1b2c3d+4e5f` with a checksum of uncommitted changes. */
function describeCommit(): string {
  const git = (...args: readonly string[]) =>
    spawnSync('git', args, { encoding: 'utf8', maxBuffer: Infinity }).stdout?.trim() ?? ''
  const commit = git('rev-parse', '--short=8', 'HEAD') || 'unknown'
  const untracked = git('ls-files', '-z', '--others', '--exclude-standard').split('\0').slice(0, -1)
  const changes = git('diff', 'HEAD') + untracked.join() + git('hash-object', '--', ...untracked)
  return changes === '' ? commit : `${commit}+${hash('sha256', changes).slice(0, 4)}`
}
