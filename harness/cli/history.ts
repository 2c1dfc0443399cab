import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import chalk from 'chalk'
import { Command, Option } from 'commander'
import { align } from '../lib/columns.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import {
  buildHistogram,
  buildTrends,
  COMPARED,
  getMedian,
  readHistory,
  type Trend,
} from '../report/history.ts'
import { RESULT_MARKS } from '../report/overview.ts'
import type { ScenarioResult } from '../verdict/record/run-file.ts'
import { printText } from './print.ts'
import { COLORS } from './print-verdict.ts'

export const FROM = new Option('--from <folder>', 'the folder with the runs')
  .default('reports')
  .argParser(requireRunsFolder)

/** Rejects a wrong path, which would otherwise look like a period without drills. */
function requireRunsFolder(path: string): string {
  if (!existsSync(path) || !statSync(path).isDirectory()) {
    throw new WrongInput(`${path} is not a folder; set --from to the folder with the runs`)
  }
  if (existsSync(join(path, 'run.json'))) {
    throw new WrongInput(
      `${path} is a single run, but --from needs a folder of runs; name the folder that contains it: --from ${join(path, '..')}`,
    )
  }
  return path
}

export const historyCommand = (): Command =>
  new Command('history')
    .argument('[scenario]', 'only this scenario, with its distribution and latest results')
    .addOption(FROM)
    .action(history)

function history(scenario: string | undefined, { from }: { readonly from: string }): void {
  const past = readHistory(from).filter((each) => (scenario ?? each.scenario) === each.scenario)
  const trends = buildTrends(past)
  if (trends.length === 0) {
    throw new WrongInput(
      `The folder ${from} has no run${scenario === undefined ? '' : ` of ${scenario}`}. Quick runs do not count.`,
    )
  }
  const lines = [
    ...align([HEADING.map((text) => chalk.dim(text)), ...trends.map(summarizeTrend)]),
    ...(scenario === undefined ? [] : trends.flatMap(describeDistribution)),
    '',
    ...trends.flatMap(listTrendWarnings),
  ]
  printText(lines.join('\n').trimEnd())
}

const formatMark = (result: ScenarioResult): string => COLORS[result](RESULT_MARKS[result])

const HEADING = [
  'Scenario',
  'Product',
  'Results',
  'Measured recovery: median (range)',
  'Newest last',
]

function summarizeTrend({ scenario, product, results, recoveriesMs }: Trend): readonly string[] {
  const countOf = (wanted: string) => results.filter(({ result }) => result === wanted).length
  const counts = [
    `${countOf('passed')}/${results.length} passed`,
    ...['flaky', 'noisy'].filter(countOf).map((result) => `${countOf(result)} ${result}`),
  ]
  const median = getMedian(recoveriesMs)
  const range = [...recoveriesMs.slice(0, 1), ...recoveriesMs.slice(-1)].map((ms) => formatMs(ms))
  const times = median === undefined ? '' : `${formatMs(median)} (${range.join(' to ')})`
  const setting = results[0]?.setting === undefined ? '' : chalk.dim(`  ${results[0].setting}`)
  const marks = results.slice(-COMPARED).map(({ result }) => formatMark(result))
  return [chalk.cyan(scenario), product, counts.join(', '), times, `${marks.join('')}${setting}`]
}

const BAR = 40
const NEWEST = 10

function describeDistribution({ results, recoveriesMs }: Trend): readonly string[] {
  const bins = buildHistogram(recoveriesMs)
  const most = Math.max(...bins.map(({ count }) => count))
  return [
    '',
    ...bins.map(({ from, to, count }) => {
      const label = `${formatMs(from)} to ${formatMs(to)}`.padStart(22)
      return `${label}  ${chalk.cyan('█'.repeat(Math.ceil((count / most) * BAR)))} ${count || ''}`
    }),
    '',
    ...results.slice(-NEWEST).map(({ run, version, result, recoveryMs, because }) => {
      const time = recoveryMs === undefined ? '' : formatMs(recoveryMs)
      return `${formatMark(result)} ${result.padEnd(13)} ${time.padEnd(12)} ${version.padEnd(9)} ${run}${because ? `  ${because}` : ''}`
    }),
  ]
}

function listTrendWarnings(trend: Trend): readonly string[] {
  const { scenario, product, results, slower, changes, oftenFlaky } = trend
  const qualified = results.slice(-COMPARED).findLast(({ because }) => because)
  const name = chalk.yellow(`${scenario} on ${product}`)
  return [
    slower &&
      `${name} got slower: ${formatMs(slower.newestMs)}; the median of the ${slower.compared} runs before is ${formatMs(slower.usualMs)}.`,
    changes &&
      `${name} is unstable: its last ${COMPARED} runs changed ${changes} times between passed and not passed.`,
    oftenFlaky && `${name} was ${oftenFlaky}.`,
    qualified && `${name} was ${qualified.result} in ${qualified.run}. ${qualified.because}`,
  ].filter((line) => typeof line === 'string')
}
