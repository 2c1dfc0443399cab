import chalk from 'chalk'
import { products } from '../cluster/vault/products.ts'
import { wrap } from '../lib/columns.ts'
import { listSentences, toHeadlineAndDetails } from '../lib/sentence.ts'
import { listVerdictSections } from '../report/content.ts'
import { listFailureSections } from '../report/failure.ts'
import { describePass } from '../report/passes.ts'
import { renderTerminal, type Section } from '../report/section.ts'
import { listHeadlinePhrases } from '../verdict/caveats.ts'
import { getScenarioResult, type ScenarioResult } from '../verdict/record/run-file.ts'
import type { NotApplicable } from '../verdict/record/run-header.ts'
import type { Verdict } from '../verdict/record/verdict.ts'

export const COLORS = {
  passed: chalk.green,
  flaky: chalk.yellow,
  noisy: chalk.yellow,
  failed: chalk.red,
  inconclusive: chalk.yellow,
  error: chalk.magenta,
}

/**
 * Returns the lines of a verdict: the result, its reason unless it passed, and its sections.
 * @param name the name of the scenario or the snapshot
 * @param sections replaces the common sections
 */
export function describeVerdict(
  name: string,
  verdict: Verdict,
  sections: readonly Section[] = listVerdictSections(verdict),
): readonly string[] {
  const { result, product, version, caveats } = verdict
  const server = version && ` (${products[product].title} ${version})`
  const title = `${formatResultWord(getScenarioResult(verdict, undefined))} ${chalk.bold(name)}${server}`
  const body = [
    ...(result === 'passed'
      ? [describePass(verdict, undefined) ?? []].flat()
      : formatReason(listSentences(verdict))),
    ...renderTerminal([...listFailureSections(verdict), ...sections]),
  ]
  return [[title, ...listHeadlinePhrases(caveats)].join('; '), ...body.map((line) => `  ${line}`)]
}

/** Returns a line on what happened, in bold, and a line with the details. */
export const formatReason = (sentences: readonly string[]): readonly string[] =>
  toHeadlineAndDetails(sentences).map((line, i) => (i === 0 ? chalk.bold(line) : line))

export const formatResultWord = (result: ScenarioResult): string =>
  COLORS[result].bold(result.toUpperCase())

/** Lists each skip reason, with its scenarios below it. */
export const listNotApplicable = (groups: readonly NotApplicable[]): readonly string[] =>
  groups.flatMap(({ why, scenarios }) => [
    `${chalk.yellow('not applicable')}: ${why}`,
    ...wrap(scenarios.join(', '), 98).map((line) => chalk.dim(`  ${line}`)),
  ])
