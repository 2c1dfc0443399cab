import { writeFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import chalk from 'chalk'
import { Command, InvalidArgumentError, Option } from 'commander'
import { readDrills, standingOf } from '../evidence/drills.ts'
import { isIn, type Period, periodPage } from '../evidence/period-page.ts'
import type { Drill } from '../evidence/verify.ts'
import { formatMs, parseMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import {
  COMPARED,
  histogram,
  inOrder,
  medianOf,
  type PastResult,
  readPastResults,
  runFoldersIn,
  type Trend,
  trendsOf,
} from '../report/history.ts'
import { overviewOf } from '../report/overview.ts'

export const historyCommand = (): Command =>
  new Command('history')
    .description('recovery times over all runs on disk, what got slower, and what is flaky')
    .argument('[scenario]', 'only this one, with its distribution and newest results')
    .option('--from <folder>', 'the folder with the runs', 'reports')
    .addOption(
      new Option('--since <day>', 'the first day, such as 2026-10-01')
        .argParser(day)
        .default('0000-01-01', 'all'),
    )
    .addOption(
      new Option('--until <day>', 'the last day')
        .argParser(day)
        .default(new Date().toISOString().slice(0, 10), 'today'),
    )
    .option(
      '--page <file>',
      'write one page about the signed drills of this time, for auditors; exit with 1 unless it is green',
    )
    .addOption(
      new Option(
        '--max-age <time>',
        'exit with 1 when the last signed drill that passed is older, such as 90d, or a later one did not pass',
      )
        .argParser(parseMs)
        .conflicts(['page', 'since', 'until']),
    )
    .option(
      '--signers <file>',
      'with --page or --max-age: only drills count that these people have signed',
    )
    .action(async (scenario: string | undefined, options: Options) => {
      const { from, page, maxAge, signers, ...period } = options
      if (page !== undefined && scenario !== undefined) {
        throw new WrongInput(`--page shows all scenarios; leave out ${scenario}`)
      }
      if (period.since > period.until) {
        throw new WrongInput(`--since ${period.since} is after --until ${period.until}`)
      }
      if (page !== undefined || maxAge !== undefined) {
        const { text, isGood } = await summarize(scenario, options)
        process.stdout.write(`${text}\n`)
        process.exitCode = isGood ? 0 : 1
        return
      }
      const past = inOrder(runFoldersIn(from).flatMap(readPastResults)).filter(
        (each) => (scenario ?? each.scenario) === each.scenario && isIn(period, each.started),
      )
      const trends = trendsOf(past)
      if (trends.length === 0) {
        throw new WrongInput(
          `${from} has no run${scenario === undefined ? '' : ` of ${scenario}`}.`,
        )
      }
      const lines = [
        ...trends.map(summary),
        ...(scenario === undefined ? [] : trends.flatMap(details)),
        '',
        ...trends.flatMap(warnings),
      ]
      process.stdout.write(`${lines.join('\n').trimEnd()}\n`)
    })

type Options = Period & {
  readonly from: string
  readonly page?: string
  readonly maxAge?: number
  readonly signers?: string
}

function day(text: string): string {
  if (/^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(Date.parse(text))) return text
  throw new InvalidArgumentError('Write it like 2026-10-01.')
}

type Summary = { readonly text: string; readonly isGood: boolean }

async function summarize(scenario: string | undefined, options: Options): Promise<Summary> {
  const { from, page, maxAge = 0, signers, since, until } = options
  if (page !== undefined && since.startsWith('0')) {
    throw new WrongInput('--page needs --since, such as 2026-10-01')
  }
  const drills = await readDrills(from, { signers })
  if (page === undefined) return checkAge(drills, scenario, maxAge)
  const place = { folder: dirname(resolve(page)), signers }
  const { html, isGood, summary } = periodPage(drills, { since, until }, place)
  writeFileSync(page, html)
  return { text: `${summary}\npage ${page}`, isGood }
}

/** A good drill counts, and passed. */
function checkAge(
  drills: readonly Drill[],
  scenario: string | undefined,
  maxAgeMs: number,
): Summary {
  const what = `good drill${scenario === undefined ? '' : ` with ${scenario}`}`
  const { lastGood, bad, open } = standingOf(drills, scenario)
  const ageMs = lastGood ? Date.now() - Date.parse(lastGood.run.file.started) : Infinity
  const lines = [
    lastGood === undefined
      ? `there is no signed and ${what}`
      : `the last ${what} is ${formatMs(ageMs)} old: ${lastGood.run.folder}`,
    ...bad.map(({ run }) => {
      const { title, sentence, counts } = overviewOf(run)
      return `${chalk.red('✗')} ${run.folder}: ${title}. ${sentence} ${counts}`.trimEnd()
    }),
    ...open.map(({ failure }) => `${chalk.red('✗')} not corrected: ${failure}`),
  ]
  return { text: lines.join('\n'), isGood: ageMs <= maxAgeMs && bad.length + open.length === 0 }
}

const MARKS: Readonly<Record<PastResult['result'], string>> = {
  passed: chalk.green('✓'),
  failed: chalk.red('✗'),
  inconclusive: chalk.yellow('?'),
  error: chalk.magenta('!'),
}

function summary({ scenario, product, results, recoveriesMs }: Trend): string {
  const passed = results.filter(({ result }) => result === 'passed').length
  const [fastest, median, slowest] = [recoveriesMs[0], medianOf(recoveriesMs), recoveriesMs.at(-1)]
  const times =
    fastest === undefined || median === undefined || slowest === undefined
      ? ''
      : `${formatMs(median)} (${formatMs(fastest)} to ${formatMs(slowest)})`
  const marks = results.slice(-COMPARED).map(({ result }) => MARKS[result])
  const name = `${chalk.cyan(scenario.padEnd(26))} ${product.padEnd(8)}`
  return `${name} ${`${passed}/${results.length} passed`.padEnd(16)} ${times.padEnd(28)} ${marks.join('')}`
}

const BAR = 40
const NEWEST = 10

function details({ results, recoveriesMs }: Trend): readonly string[] {
  const bins = histogram(recoveriesMs)
  const most = Math.max(...bins.map(({ count }) => count))
  return [
    '',
    ...bins.map(({ from, to, count }) => {
      const label = `${formatMs(from)} to ${formatMs(to)}`.padStart(22)
      return `${label}  ${chalk.cyan('█'.repeat(Math.ceil((count / most) * BAR)))} ${count || ''}`
    }),
    '',
    ...results.slice(-NEWEST).map(({ run, version, result, recoveryMs }) => {
      const time = recoveryMs === undefined ? '' : formatMs(recoveryMs)
      return `${MARKS[result]} ${result.padEnd(13)} ${time.padEnd(12)} ${version.padEnd(9)} ${run}`
    }),
  ]
}

function warnings({ scenario, product, slower, changes }: Trend): readonly string[] {
  const name = chalk.yellow(`${scenario} on ${product}`)
  const lines: string[] = []
  if (slower !== undefined) {
    const { newestMs, usualMs, compared } = slower
    lines.push(
      `${name} got slower: ${formatMs(newestMs)}; the median of the ${compared} runs before is ${formatMs(usualMs)}.`,
    )
  }
  if (changes !== undefined) {
    lines.push(
      `${name} is flaky: its last ${COMPARED} runs changed ${changes} times between passed and not passed.`,
    )
  }
  return lines
}
