import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { align } from '../../harness/lib/columns.ts'
import { writeJson } from '../../harness/lib/replace-file.ts'
import { formatMs } from '../../harness/lib/time.ts'
import type { Item } from './selection.ts'

const STATES = ['passed', 'failed', 'not run'] as const

/** An item counts as "not run" if any of its tests was skipped. */
export type Result = Item & {
  readonly state: (typeof STATES)[number]
  /** The commit is unset if the item has not ended. */
  readonly commit?: string
  readonly durationMs: number
  /** The titles of the tests that failed or were skipped. */
  readonly tests: readonly string[]
  readonly errors: readonly string[]
}

/** Each result has its own file, so shards are merged by copying them into one folder. */
const FOLDER = 'reports/tests'
const pathOf = ({ name }: Item): string => join(FOLDER, `${encodeURIComponent(name)}.json`)

/** Stores a result below the working directory. */
export function saveResult(result: Result): void {
  mkdirSync(FOLDER, { recursive: true })
  writeJson(pathOf(result), result)
}

/** Removes a stored result, so that an interrupted run cannot show it as its own. */
export const forgetResult = (item: Item): void => rmSync(pathOf(item), { force: true })

/** Returns the stored result of an item, or "not run". */
export const readResult = (item: Item): Result =>
  existsSync(pathOf(item))
    ? JSON.parse(readFileSync(pathOf(item), 'utf8'))
    : { ...item, state: 'not run', durationMs: 0, tests: [], errors: [] }

/** Whether `--resume` runs an item. A failure runs again only on other code: no test passes by retry. */
export const isPending = (result: Result, commit: string): boolean =>
  result.state === 'not run' || (result.state === 'failed' && result.commit !== commit)

/** Returns 1 if an item failed, 0 if all passed on this commit, and otherwise 2. */
export function exitCodeOf(results: readonly Result[], commit: string): number {
  if (results.some(({ state }) => state === 'failed')) return 1
  return results.every((each) => each.state === 'passed' && each.commit === commit) ? 0 : 2
}

/** Returns the lines of the summary: what failed or was skipped, and a row for each project and commit. */
export function summarize(results: readonly Result[]): readonly string[] {
  const problems = results
    .filter(({ state, commit }) => state !== 'passed' && commit !== undefined)
    .flatMap(({ state, name, tests }) => [`${state}: ${name}`, ...tests.map((each) => `  ${each}`)])
  const rows = [...Map.groupBy(results, ({ project }) => project)].flatMap(([project, ofProject]) =>
    [...Map.groupBy(ofProject, ({ commit = '-' }) => commit)].map(([commit, group]) => [
      project,
      ...STATES.map((state) => String(group.filter((each) => each.state === state).length)),
      formatMs(group.reduce((sum, { durationMs }) => sum + durationMs, 0)),
      commit,
    ]),
  )
  return [...problems, '', ...align([['project', ...STATES, 'test time', 'commit'], ...rows])]
}
