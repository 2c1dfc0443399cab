import { products } from '../cluster/vault/products.ts'
import { count } from '../lib/count.ts'
import { quoteIfNeeded } from '../lib/quoted.ts'
import { joinReason, listSentences, toSentence } from '../lib/sentence.ts'
import { formatDate, formatMs } from '../lib/time.ts'
import { listHeadlinePhrases, QUICK_RUN } from '../verdict/caveats.ts'
import { isPass, type RunFile, type ScenarioResult } from '../verdict/record/run-file.ts'
import { listUnmetObjectives } from './content.ts'
import { listFailureSections } from './failure.ts'
import { findMainFigures, type MainFigures } from './figures.ts'
import { compareWithEarlier, type News } from './news.ts'
import { describePass, explainPass } from './passes.ts'
import { collectCaveats, type Run } from './read-run.ts'
import type { ScenarioRun } from './run-kind.ts'
import type { Section } from './section.ts'

/** What the first screen of every report says. */
type Headline = {
  readonly result: Result
  /** `Passed`, `Passed (2 manual steps skipped)`, `Passed (3 scenarios not run)`. */
  readonly title: string
  /** The title without its parentheses. */
  readonly word: string
  /** Says that all objectives were met, or explains the newest or worst failure. The first is the headline. */
  readonly sentences: readonly string[]
  /** Sentences that count the results, retries and omissions. */
  readonly counts: string
}

export type OverviewRow = {
  readonly scenario: ScenarioRun
  readonly result: ScenarioResult
  readonly name: string
  /** The release, such as `vault 2.0.1`. Unset if no server was started. */
  readonly server: string | undefined
  /** The reason for the result, or the title of a scenario with a plain pass. */
  readonly because: string
  readonly news: News
  readonly figures: MainFigures
  /** The command that repeats the scenario. */
  readonly command: string
  /** What explains the result, unless the scenario passed. */
  readonly failure: readonly Section[]
  readonly tookMs: number
}

/** A run is `unfinished` if it is in progress, was killed, or has a problem. */
export type Result = ScenarioResult | 'unfinished'

export const resultNames: Readonly<Record<Result, string>> = {
  failed: 'Failed',
  error: 'Error',
  inconclusive: 'Inconclusive',
  unfinished: 'Not finished',
  flaky: 'Flaky',
  noisy: 'Noisy',
  passed: 'Passed',
}

/** Each result has a mark, so that it does not depend on its colour. */
export const RESULT_MARKS: Readonly<Record<Result, string>> = {
  failed: '✗',
  error: '!',
  inconclusive: '?',
  unfinished: '?',
  flaky: '~',
  noisy: '≈',
  passed: '✓',
}

/**
 * Returns the headline, a line `about` the run, its `rows` from worst to best, its `failures`, and
 * the `qualified` passes, which are flaky or noisy.
 */
export function buildOverview(run: Run) {
  const order = Object.keys(resultNames)
  const rows = run.scenarios
    .map((scenario) => buildOverviewRow(scenario, run))
    .sort((a, b) => {
      const newFirst = Number(a.news.newSince === undefined) - Number(b.news.newSince === undefined)
      return order.indexOf(a.result) - order.indexOf(b.result) || newFirst
    })
  return {
    ...buildHeadline(run, rows),
    about: describeRunContext(run),
    rows,
    failures: groupFailures(rows),
    qualified: rows.flatMap(({ result, name, scenario }) => {
      const because = describePass(scenario.verdict, scenario.first)
      return because === undefined ? [] : { result, name, because }
    }),
  }
}

/** The first row that did not pass for one reason, with the names of all that share the reason. */
export type Failure = OverviewRow & { readonly names: string }

/** Groups the rows that have the same problems, because one broken procedure can fail half of a night. */
function groupFailures(rows: readonly OverviewRow[]): readonly Failure[] {
  const groups = Map.groupBy(
    rows.filter(({ result }) => !isPass(result)),
    ({ result, scenario: { verdict } }) =>
      [result, joinReason(verdict), ...listUnmetObjectives(verdict)].join(),
  )
  return [...groups.values()].map((same) => {
    const [first] = same as [OverviewRow]
    const names = [...new Set(same.map(({ name }) => name))].join(', ')
    return { ...first, names, because: joinReason(first.scenario.verdict) }
  })
}

function buildHeadline({ file, problems, scenarios }: Run, rows: readonly OverviewRow[]): Headline {
  const all = file.asked.length
  const missing = all - rows.length
  const [worst] = rows.map(({ result }) => (isPass(result) ? 'passed' : result))
  const results = Map.groupBy(rows, (row) => row.result)
  const { leftOut = [], notApplicable = [] } = file
  const others = notApplicable.flatMap(({ scenarios }) => scenarios).length
  const omissions = [
    ...(['flaky', 'noisy'] as const).flatMap((name) =>
      results.has(name) ? `${results.get(name)?.length} ${name}` : [],
    ),
    ...(leftOut.length > 0 ? [`${count(leftOut.length, 'scenario')} not run`] : []),
    ...listHeadlinePhrases(collectCaveats(scenarios)),
  ].join('; ')
  const again = rows.filter((row) => row.result !== 'flaky' && row.scenario.earlier[0]).length
  const result = worst === undefined || (worst === 'passed' && missing > 0) ? 'unfinished' : worst
  const each = [...results].map(
    ([name, { length }]) => `${length} ${resultNames[name].toLowerCase()}`,
  )
  const counts = [
    all > 1 && rows.length > 0 && `${all} scenarios: ${each.join(', ')}.`,
    missing > 0 && worst !== 'passed' && `There is no result for ${missing}.`,
    again > 0 &&
      `${count(again, 'scenario')} ran again, because the first attempt was stopped or the host was busy.`,
    leftOut.length > 0 && `The host could not run ${leftOut.join(', ')}.`,
    others > 0 && `Not applicable, and so not tested: ${count(others, 'scenario')}.`,
  ]
  const qualifier = result === 'passed' ? omissions : file.quick && QUICK_RUN
  const headline: Headline = {
    result,
    word: resultNames[result],
    title: `${resultNames[result]}${qualifier ? ` (${qualifier})` : ''}`,
    sentences: summarizeRows(rows, all),
    counts: counts.filter((text) => text !== false).join(' '),
  }
  if (problems.length === 0) return headline
  const why = `The run does not count: ${problems.map(({ text }) => text).join('; ')}.`
  if (result !== 'passed') return { ...headline, counts: `${headline.counts} ${why}`.trim() }
  const title = problems.some(({ kind }) => kind === 'invalid') ? 'Invalid' : 'Incomplete'
  return {
    ...headline,
    result: 'unfinished',
    word: title,
    title,
    sentences: [why],
  }
}

function summarizeRows(rows: readonly OverviewRow[], all: number): readonly string[] {
  const [worst] = rows
  if (worst === undefined || (isPass(worst.result) && rows.length < all)) {
    return [`There is no result for ${all - rows.length} of ${all} scenarios.`]
  }
  const { name, scenario, result } = worst
  if (isPass(result) && all > 1)
    return [`${all === 2 ? 'Both' : `All ${all}`} scenarios met their objectives.`]
  const fresh = rows.filter((row) => row.news.newSince !== undefined).map((row) => row.name)
  const pass = explainPass(scenario.verdict, scenario.first)
  const [because = '', ...details] = pass.length > 0 ? pass : listSentences(scenario.verdict)
  const since = rows.find((row) => row.name === fresh[0])?.news.newSince
  const why = [all === 1 || fresh.join() === name ? because : `${name}: ${because}`, ...details]
  if (fresh.length === 0) return why
  if (all === 1) return [...why, `This is new since ${since}.`]
  const more = fresh.length > 3 ? ` and ${fresh.length - 3} more` : ''
  return [`New since ${since}: ${fresh.slice(0, 3).join(', ')}${more}.`, ...why]
}

function describeRunContext({ file }: Run): string {
  const { suite, asked, started, ended } = file
  const [only] = asked
  return [
    suite ?? (asked.length === 1 ? only : `${asked.length} scenarios`),
    ...nameReleases(file),
    formatRunDate(file),
    ...(ended === undefined ? [] : [formatMs(Date.parse(ended) - Date.parse(started))]),
  ].join(' · ')
}

/** Names each release that ran: `HashiCorp Vault 2.0.1`. */
export const nameReleases = (file: RunFile): readonly string[] =>
  file.products.map(({ product, version }) => `${products[product].title} ${version}`)

/** Formats the start of a run: `18 January 2026 at 02:00 UTC`. */
export const formatRunDate = ({ started }: RunFile): string =>
  `${formatDate(started, { dateStyle: 'long', timeStyle: 'short' })} UTC`

function buildOverviewRow(scenario: ScenarioRun, { file: { inputs }, before }: Run): OverviewRow {
  const { entry, kind, verdict } = scenario
  const { name, result } = entry
  const figures = findMainFigures(scenario)
  // A passed drill shows its title, because its summary would repeat the row's figures.
  const summary = result === 'passed' && !kind.describeSubject ? verdict.title : joinReason(verdict)
  const because = describePass(verdict, scenario.first) ?? summary
  // The summary of a plain pass already ends with the caveats.
  const caveats =
    result === 'passed' && because === joinReason(verdict)
      ? ''
      : listHeadlinePhrases(verdict.caveats).join('; ')
  const more = [
    verdict.procedures ? `Procedures: ${verdict.procedures}.` : undefined,
    caveats ? toSentence(caveats) : undefined,
  ].filter((text) => text !== undefined)
  const command = formatCommand(kind.listArguments(scenario, inputs))
  const replay = kind.listReplay?.(scenario, inputs).map(formatCommand).join('\n')
  return {
    scenario,
    result,
    name,
    server: verdict.version ? `${verdict.product} ${verdict.version}` : undefined,
    news: compareWithEarlier(scenario, before),
    because: more.length === 0 ? because : [because.replace(/\.?$/, '.'), ...more].join(' '),
    figures,
    command,
    failure: listFailureSections(verdict, { command, replay, generalAdvice: kind.generalAdvice }),
    tookMs: verdict.timeline.phases.at(-1)?.to ?? 0,
  }
}

const formatCommand = (args: readonly string[]): string =>
  ['vault-drill', ...args.map(quoteIfNeeded)].join(' ')
