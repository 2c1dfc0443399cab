import chalk from 'chalk'
import {
  type CoverageRow,
  type Evidence,
  findLastResults,
  groupNotApplicable,
  listDutyDates,
  readCoverage,
} from '../evidence/coverage.ts'
import { readDrills } from '../evidence/drills.ts'
import { isInvalid } from '../evidence/verify.ts'
import { wrap } from '../lib/columns.ts'
import { count } from '../lib/count.ts'
import { formatMs, hours } from '../lib/time.ts'
import type { Project } from '../project/project.ts'
import { KINDS } from './kinds.ts'
import { listNotApplicable } from './print-verdict.ts'

/**
 * Lists each objective and requirement of a project, its scenarios, and their last results.
 * @param reports the folder with the runs
 * @throws {WrongInput} for a malformed run or requirements file
 */
export async function describeCoverage(
  reports: string,
  project: Project,
  now = Date.now(),
): Promise<readonly string[]> {
  const { objectives, requirements } = await readCoverage(project)
  const drills = await readDrills(reports, KINDS)
  const describeRow = (row: CoverageRow) => {
    const { title, target, source, tests, notTested } = row
    const heading = `${title}${target ? `: ${target}` : ''}  ${chalk.dim(source)}`
    if (notTested !== undefined) return [heading, `  ${chalk.yellow('not tested')}: ${notTested}`]
    const names = tests.flatMap(({ scenario, notApplicable }) => (notApplicable ? [] : scenario))
    const results = describeResults(findLastResults(row, drills, project), names.length, now)
    const lines = [
      ...(names.length > 0 ? [results] : []),
      ...(names.length > 0 ? wrap(names.join(', '), 96) : []).map((line) => chalk.dim(line)),
      ...listNotApplicable(groupNotApplicable(row)),
    ]
    return [heading, ...lines.map((line) => `  ${line}`)]
  }
  const section = (title: string, rows: readonly CoverageRow[]) =>
    rows.length === 0 ? [] : [chalk.bold(title), ...rows.flatMap(describeRow), '']
  return [
    ...section(`Objectives (${project.file ?? 'defaults'})`, objectives),
    ...section(`Requirements (${project.requirements})`, requirements),
    ...listDutyDates(project).map(([what, day]) => {
      const days = Math.floor((now - Date.parse(day)) / hours(24))
      return `${what}: ${day}${days > 0 ? `, ${count(days, 'day')} ago` : ''}`
    }),
    ...drills
      .filter(isInvalid)
      .map(({ run }) => chalk.red(`${run.folder} is invalid: ${run.problems[0]?.text}`)),
  ]
}

/** Summarizes results: `vault: 2 passed, 5 days ago; 2 of 4 never run`. The age is the oldest. */
function describeResults(all: readonly Evidence[], scenarios: number, now: number): string {
  if (all.length === 0) return chalk.yellow('never run')
  const products = [...Map.groupBy(all, ({ product }) => product)].map(([product, results]) => {
    const others = results.filter(({ result }) => result !== 'passed')
    const passed = results.length - others.length
    const oldest = Math.min(...results.map(({ drill }) => Date.parse(drill.run.file.started)))
    const parts = [
      ...(passed > 0 ? [chalk.green(`${passed} passed`)] : []),
      ...others.map(({ scenario, result }) =>
        chalk.red(
          `${scenario} ${result === 'looser' ? 'ran with a looser limit or less data' : result}`,
        ),
      ),
      `${formatMs(Math.max(0, now - oldest))} ago`,
    ]
    const missing = scenarios - results.length
    const rest = missing > 0 ? `; ${chalk.yellow(`${missing} of ${scenarios} never run`)}` : ''
    return `${product}: ${parts.join(', ')}${rest}`
  })
  return products.sort().join(' · ')
}
