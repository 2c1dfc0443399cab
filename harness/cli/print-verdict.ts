import chalk from 'chalk'
import { products } from '../cluster/vault/products.ts'
import { wrap } from '../lib/columns.ts'
import { count } from '../lib/count.ts'
import { formatMs } from '../lib/time.ts'
import { listRunSections, listVerdictSections } from '../report/content.ts'
import { listFailureSections } from '../report/failure.ts'
import { buildOverview } from '../report/overview.ts'
import { describePass } from '../report/passes.ts'
import { listMissingScenarios, type Run } from '../report/read-run.ts'
import { renderTerminal, type Section } from '../report/section.ts'
import { countSubstitutions, findCaveats, listHeadlinePhrases } from '../verdict/caveats.ts'
import { getScenarioResult, type ScenarioResult } from '../verdict/record/run-file.ts'
import type { NotApplicable } from '../verdict/record/run-header.ts'
import type { StoredVerdict, Verdict } from '../verdict/record/verdict.ts'

const COLORS = {
  passed: chalk.green,
  flaky: chalk.yellow,
  noisy: chalk.yellow,
  failed: chalk.red,
  inconclusive: chalk.yellow,
  error: chalk.magenta,
}

type Options = {
  readonly sections?: readonly Section[]
  readonly failure?: readonly Section[]
  readonly first?: StoredVerdict | undefined
}

/**
 * Returns the lines of a verdict: the result, its reason unless it passed, and its sections.
 * @param name the name of the scenario or the snapshot
 * @param options `sections` replaces the common sections, and `failure` the failure's details;
 *   `first` is the first attempt, if this is the second
 */
export function describeVerdict(
  name: string,
  verdict: Verdict,
  {
    sections = listVerdictSections(verdict),
    failure = listFailureSections(verdict),
    first,
  }: Options = {},
): readonly string[] {
  const { result, product, version, because, caveats } = verdict
  const server = version && ` (${products[product].title} ${version})`
  const substitutions = countSubstitutions(findCaveats(caveats, 'substitution'))
  const title = `${formatResultWord(getScenarioResult(verdict, first))} ${chalk.bold(name)}${server}${substitutions && ` with ${substitutions}`}`
  const body = [
    ...(result === 'passed' ? [describePass(verdict, first) ?? []].flat() : [because]),
    ...renderTerminal([...failure, ...sections]),
  ]
  return [[title, ...listHeadlinePhrases(caveats)].join('; '), ...body.map((line) => `  ${line}`)]
}

const formatResultWord = (result: ScenarioResult): string =>
  COLORS[result].bold(result.toUpperCase())

/** Returns the summary of a run. The worst failure is last, where a CI log opens. */
export function describeTotals(run: Run): readonly string[] {
  const { scenarios, started, ended, notApplicable = [] } = run.file
  const missing = listMissingScenarios(run)
  const counts = Object.entries(COLORS).flatMap(([result, color]) => {
    const { length } = scenarios.filter((entry) => entry.result === result)
    return length === 0 ? [] : color(`${length} ${result}`)
  })
  if (missing.length > 0) counts.push(chalk.yellow(`${missing.length} without a result`))
  const total = scenarios.length + missing.length
  const time = ended === undefined ? '' : ` in ${formatMs(Date.parse(ended) - Date.parse(started))}`
  const others = notApplicable.flatMap((each) => each.scenarios).length
  const { failures, qualified } = buildOverview(run)
  return [
    ...renderTerminal(listRunSections(run).map(wrapSection)),
    ...qualified.map(
      ({ result, name, because }) => `${formatResultWord(result)}  ${name}  ${because}`,
    ),
    ...failures.toReversed().flatMap(({ scenario: { verdict }, names, because, failure }) => {
      const details = renderTerminal(failure).map((line) => `  ${line}`)
      return [`${formatResultWord(verdict.result)}  ${names}  ${because}`, ...details, '']
    }),
    ...(failures.length > 1
      ? [`not passed: ${failures.map(({ names }) => names).join(', ')}`]
      : []),
    ...(missing.length > 0 ? [`no result for ${missing.join(', ')}`] : []),
    `${count(total, 'scenario')}${time}: ${counts.join(', ')}${others > 0 ? `; ${others} more not applicable` : ''}`,
  ]
}

const wrapSection = ({ paragraphs = [], items = [], ...section }: Section): Section => ({
  ...section,
  paragraphs: paragraphs.flatMap((text) => wrap(text, 98)),
  items: items.flatMap((text) => wrap(text, 96).map((line, i) => `${i === 0 ? '-' : ' '} ${line}`)),
})

/** Lists each skip reason, with its scenarios below it. */
export const listNotApplicable = (groups: readonly NotApplicable[]): readonly string[] =>
  groups.flatMap(({ why, scenarios }) => [
    `${chalk.yellow('not applicable')}: ${why}`,
    ...wrap(scenarios.join(', '), 98).map((line) => chalk.dim(`  ${line}`)),
  ])
