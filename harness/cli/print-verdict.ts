import chalk from 'chalk'
import { products } from '../cluster/vault/products.ts'
import { formatMs } from '../lib/time.ts'
import { adviceFor } from '../report/advice.ts'
import { ASSUMPTION, curvesOf, describeCrossing, rowsOf } from '../drill/report/growth.ts'
import { missingIn, type Run } from '../report/read-run.ts'
import {
  countSubstitutions,
  describeCaveat,
  findCaveats,
  listHeadlinePhrases,
} from '../verdict/caveats.ts'
import type { NotApplicable } from '../verdict/record/run-header.ts'
import type { ObjectiveResult, Verdict } from '../verdict/record/verdict.ts'
import { align, wrap } from './print.ts'

const COLORS = {
  passed: chalk.green,
  failed: chalk.red,
  inconclusive: chalk.yellow,
  error: chalk.magenta,
}

const MARKS = { met: chalk.green('✓'), missed: chalk.red('✗'), inconclusive: chalk.yellow('?') }

/**
 * The lines of a verdict: the result, its reason unless it passed, a table of objectives, and the
 * checks.
 * @param name of the scenario or the snapshot
 * @param isFinal `false`: the scenario runs again
 */
export function describeVerdict(name: string, verdict: Verdict, isFinal = true): readonly string[] {
  const { result, product, version, because, procedures, caveats } = verdict
  const substitutions = findCaveats(caveats, 'substitution')
  const server = version && ` (${products[product].title} ${version})`
  const substituted = substitutions.length > 0 ? ` with ${countSubstitutions(substitutions)}` : ''
  const gaps = listHeadlinePhrases(caveats)
    .map((gap) => `; ${gap}`)
    .join('')
  const next = isFinal ? adviceFor(verdict) : 'This host was busy, so it runs again alone.'
  // The title of a check is a sentence, which would make the first column too wide.
  const isCheck = ({ kind }: ObjectiveResult) => kind === 'check' || kind === 'fault-repaired'
  const copies = verdict.objectives.filter(({ kind }) => kind === 'application')
  const objectives = verdict.objectives.filter((each) => !isCheck(each) && !copies.includes(each))
  const checks = verdict.objectives.filter(isCheck)
  const rows = [
    ...align(objectives.map(cellsOf)),
    ...align(copies.map(cellsOf), Infinity),
    ...checks.map((check) => `${markOf(check)} ${check.label}: ${check.measured}`),
  ]
  const usedBy = result === 'passed' ? undefined : verdict.clusterUsedBy
  const body = [
    ...(result === 'passed' ? [] : [because]),
    ...[...objectives, ...copies, ...checks].flatMap((each, i) => [
      rows[i],
      ...explain(each, verdict),
    ]),
    ...(verdict.data === undefined ? [] : [`Data: ${verdict.data.text}`]),
    ...(usedBy === undefined ? [] : [`The cluster had served: ${usedBy.join(', ')}`]),
    ...(procedures === undefined ? [] : [`Procedures: ${procedures || 'none'}`]),
    ...caveats.map(describeCaveat),
    ...(next === undefined ? [] : [`Next: ${next}`]),
  ]
  return [
    `${wordOf(result)} ${chalk.bold(name)}${server}${substituted}${gaps}`,
    ...body.map((line) => `  ${line}`),
  ]
}

const wordOf = (result: Verdict['result']): string => COLORS[result].bold(result.toUpperCase())

function markOf({ kind, result, target, isInformational }: ObjectiveResult): string {
  // A check mark beside "200 days" would say that this age is good.
  const isUnjudged = kind === 'snapshot-age' && result === 'met' && target === undefined
  return isInformational || isUnjudged ? '·' : MARKS[result]
}

function cellsOf(objective: ObjectiveResult): readonly string[] {
  const { label, measured, target, detail, source, isInformational, result } = objective
  const notes = [
    isInformational ? `informational, ${result}` : undefined,
    detail,
    target && source && chalk.dim(`[${shortSource(source)}]`),
  ]
  return [
    `${markOf(objective)} ${label}`,
    measured,
    target === undefined ? '' : `target ${target}`,
    notes.filter((note) => note !== undefined).join('  '),
  ]
}

/** The first clause. The report has the whole source. */
const shortSource = (source: string): string => source.replace(/[;:] .*/, '')

/** Why a row has a `?` or an application has failed, unless the verdict's own reason says it. */
function explain(
  { kind, result, isInformational, because, reason }: ObjectiveResult,
  verdict: Verdict,
): readonly string[] {
  const isExplained = result === 'inconclusive' || (result === 'missed' && kind === 'application')
  if (!isExplained || isInformational) return []
  // Without a restore, all rows are open for one reason. The row of the restore has it.
  const restore = verdict.objectives.find((each) => each.kind === 'restore')
  if (kind !== 'restore' && restore !== undefined && restore.result !== 'met') return []
  return (kind === 'restore' ? [] : [because ?? reason ?? ''])
    .filter((why) => !verdict.because.toLowerCase().includes(why.toLowerCase()))
    .map((why) => `    ${why}`)
}

/** The end of a run: each scenario that did not pass, and the counts. */
export function describeTotals(run: Run): readonly string[] {
  const { scenarios, started, ended, notApplicable = [] } = run.file
  const missing = missingIn(run)
  const counts = Object.entries(COLORS).flatMap(([result, color]) => {
    const { length } = scenarios.filter((entry) => entry.result === result)
    return length === 0 ? [] : color(`${length} ${result}`)
  })
  if (missing.length > 0) counts.push(chalk.yellow(`${missing.length} without a result`))
  const total = scenarios.length + missing.length
  const time = ended === undefined ? '' : ` in ${formatMs(Date.parse(ended) - Date.parse(started))}`
  const others = notApplicable.flatMap((each) => each.scenarios).length
  return [
    ...listNotApplicable(notApplicable),
    ...align(
      scenarios
        .filter(({ result }) => result !== 'passed')
        .map(({ result, name, because }) => [wordOf(result), name, because]),
    ),
    ...(missing.length > 0 ? [`no result for ${missing.join(', ')}`] : []),
    `${total} ${total === 1 ? 'scenario' : 'scenarios'}${time}: ${counts.join(', ')}${others > 0 ? `; ${others} more not applicable` : ''}`,
  ]
}

/** Where each time crosses its objective, with its numbers. Empty for a run with one size. */
export function describeGrowth(run: Run): readonly string[] {
  const curves = curvesOf(run)
  const lines = curves.flatMap((curve) => [
    '',
    chalk.bold(curve.title),
    ...[...wrap(describeCrossing(curve), 98), ...align(rowsOf(curve))].map((line) => `  ${line}`),
  ])
  return curves.length === 0 ? [] : [...lines, '', ...wrap(ASSUMPTION, 100)]
}

/** Each reason, with its scenarios below it. */
export const listNotApplicable = (groups: readonly NotApplicable[]): readonly string[] =>
  groups.flatMap(({ why, scenarios }) => [
    `${chalk.yellow('not applicable')}: ${why}`,
    ...wrap(scenarios.join(', '), 98).map((line) => chalk.dim(`  ${line}`)),
  ])
