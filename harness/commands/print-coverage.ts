import chalk from 'chalk'
import { readDrills, standingOf } from '../evidence/drills.ts'
import { type Drill, isInvalid } from '../evidence/verify.ts'
import { formatMs, hours } from '../lib/time.ts'
import { describeLimit, TESTED, type Tested, UNTESTED } from '../report/coverage.ts'
import { isBuiltIn } from '../report/read-run.ts'
import { RUNBOOK } from '../runbook/find-procedure.ts'
import { type Values, valuesOf } from '../runbook/values.ts'

const DAY_MS = hours(24)
/** RB 1: 99.9 % of the time. */
const BUDGET_MS = 30 * DAY_MS * 0.001

/**
 * Each promise with its last results in a folder of runs, and what is due.
 * @param runbook the folder whose `values.env` says when the team did it
 */
export async function describeCoverage(
  reports: string,
  runbook = RUNBOOK,
  now = Date.now(),
): Promise<readonly string[]> {
  const drills = await readDrills(reports)
  const past = drills.flatMap(resultsOf)
  const last = new Map(past.map((each) => [`${each.product} ${each.scenario}`, each]))
  const products = [...new Set(past.map(({ product }) => product))].sort()
  const tested = TESTED.flatMap((row) => [
    `${row.promise}${row.limit ? ` (${describeLimit(row.limit)})` : ''} ${chalk.dim(row.from)}`,
    `  ${describeResults(row, products, last, now)}`,
  ])
  const untested = UNTESTED.flatMap(({ promise, from }) => [
    `${promise} ${chalk.dim(from)}`,
    `  ${chalk.yellow('nothing tests it')}`,
  ])
  return [
    ...tested,
    ...untested,
    '',
    'Every 90 days',
    ...dueOf(drills, valuesOf(runbook), now),
    '',
    ...budgetOf([...last.values()]),
    ...drills
      .filter(isInvalid)
      .map(({ run }) => chalk.red(`${run.folder} is invalid: ${run.problems[0]?.text}`)),
  ]
}

type Result = ReturnType<typeof resultsOf>[number]

/** Of the built-in scenarios. Of one that was repeated, a result that did not pass comes last. */
const resultsOf = (drill: Drill) =>
  drill.run.scenarios
    .filter(isBuiltIn)
    .map(({ entry, plan, recovery }) => ({
      scenario: entry.name,
      product: plan.product,
      started: drill.run.file.started,
      result: isInvalid(drill) ? 'invalid' : entry.result,
      recoveryMs: recovery?.value,
    }))
    .sort((a, b) => Number(b.result === 'passed') - Number(a.result === 'passed'))

function describeResults(
  { testedBy: scenarios }: Tested,
  products: readonly string[],
  last: ReadonlyMap<string, Result>,
  now: number,
): string {
  const results = products.map((product) => {
    const found = scenarios.flatMap((name) => last.get(`${product} ${name}`) ?? [])
    if (found.length === 0) return `${product}: never`
    const oldest = Math.min(...found.map(({ started }) => Date.parse(started)))
    const bad = found.filter(({ result }) => result !== 'passed')
    const missing = scenarios.length - found.length
    const says = [
      bad.length === 0
        ? (missing > 0 ? chalk.yellow : chalk.green)('passed')
        : chalk.red(bad.map(({ scenario, result }) => `${scenario} ${result}`).join(', ')),
      ...(missing > 0 ? [`${missing} of ${scenarios.length} scenarios never`] : []),
      `${formatMs(now - oldest)} ago`,
    ]
    return `${product}: ${says.join(', ')}`
  })
  return results.length === 0 ? 'never' : results.join(' · ')
}

/** What the runbook wants every 90 days. */
function dueOf(drills: readonly Drill[], values: Values, now: number): readonly string[] {
  const drill = standingOf(drills, 'region:failback').lastGood?.run.file.started
  return Object.entries({
    'a signed region failover and the way back (RB 8.2): ./drill run region:failback': drill,
    'new recovery keys (RB 5.3): keys-rotated= in values.env': values['keys-rotated'],
    'a review of the runbook (RB, Document Status): runbook-reviewed= in values.env':
      values['runbook-reviewed'],
  }).map(([what, date = '']) => {
    const leftMs = Date.parse(date) + 90 * DAY_MS - now
    if (Number.isNaN(leftMs)) return `  ${chalk.red('due now')}: ${what}; no date is known`
    const day = date.slice(0, 10)
    return leftMs < 0
      ? `  ${chalk.red(`overdue by ${formatMs(-leftMs)}`)}: ${what}; the last one was on ${day}`
      : `  due in ${formatMs(leftMs)}: ${what}; the last one was on ${day}`
  })
}

/** How much of a month's error budget one disaster takes. */
function budgetOf(last: readonly Result[]): readonly string[] {
  const slowest = last
    .filter(({ scenario, recoveryMs = 0 }) => scenario !== 'snapshot-test' && recoveryMs > 0)
    .sort((a, b) => (b.recoveryMs ?? 0) - (a.recoveryMs ?? 0))
    .slice(0, 3)
  return [
    `Error budget of a month at 99.9 %: ${formatMs(BUDGET_MS)}`,
    ...slowest.map(({ scenario, product, recoveryMs = 0 }) => {
      const share = Math.round((100 * recoveryMs) / BUDGET_MS)
      return `  ${scenario} on ${product} takes ${formatMs(recoveryMs)}, ${share} % of it`
    }),
  ]
}
