import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { marked } from 'marked'
import { describeMeasurement } from '../judge/judgement.ts'
import { formatMs } from '../lib/time.ts'
import type { RunFile } from '../record/run-file.ts'
import { manualStepsOf } from '../report/overview.ts'
import type { Run, ScenarioRun } from '../report/read-run.ts'
import type { Correction } from './corrections.ts'
import type { Review } from './review.ts'

/** A run with what people say about it. */
export type Reviewed = { readonly run: Run; readonly review: Review }

/** A page for auditors, from Markdown. It needs no network. */
export const htmlPage = (title: string, markdown: string): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${text(title)}</title>
<link rel="icon" href="data:,">
<style>${own('../report/page.css')}${STYLE}</style>
</head>
<body>
${marked.parse(markdown, { async: false })}</body>
</html>
`

const STYLE = `h2 { display: block; margin: 2.5rem 0 0.75rem }
p + p, p + table, table + p { margin-top: 0.75rem }
li, p { max-width: 52rem }
td { padding-block: 0.4rem }
td:first-child { min-width: 10rem }
@media (max-width: 40rem) { table { display: block; overflow-x: auto } td { padding-right: 0.5rem } }
@media print { h2 { break-after: avoid } }`

export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')

export const correctionTable = (corrections: readonly Correction[]): string =>
  table(
    ['What did not pass', 'What will be done', 'By whom', 'Until'],
    corrections.map(({ failure, action, who, until }) => [
      text(failure),
      text(action || 'not decided'),
      text(who || 'nobody'),
      text(until || 'no date'),
    ]),
  )

/** Text as it stands: nothing in it is Markdown or HTML. */
export const text = (value: string): string =>
  value
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/[^\p{L}\p{N}\s.,:;()%/+-]/gu, (character) => `&#${character.codePointAt(0)};`)

export const own = (file: string): string => readFileSync(join(import.meta.dirname, file), 'utf8')

export const describeCode = ({ commit, isChanged }: RunFile['code']): string =>
  `vault-drill at commit ${text(commit)}${isChanged ? ', with changes' : ''}`

/** What the reviews say, and in how many drills where not in all. */
export function saidIn(drills: readonly Reviewed[], name: 'approver' | 'standsFor'): string {
  const said = Map.groupBy(drills, ({ review }) => review[name])
  said.delete('')
  return [...said]
    .map(([answer, { length }]) => {
      return length === drills.length ? answer : `${answer}: ${length} of ${drills.length} drills`
    })
    .join('; ')
}

/** What people ask who did not take part, and what the records answer. */
export function answersOf(
  drills: readonly Reviewed[],
  open: readonly unknown[],
): readonly (readonly [question: string, answer: string])[] {
  const scenarios = drills.flatMap(({ run }) => run.scenarios)
  const undone = manualStepsOf(scenarios).filter(({ by }) => by === undefined).length
  const backups = new Set(scenarios.flatMap(({ plan }) => plan.backup?.name ?? []))
  const pages = scenarios
    .flatMap(({ verdict }) => verdict.timeline.steps)
    .flatMap(({ procedure, origin }) => (origin === 'user' ? procedure : []))
  return [
    ['What was lost?', lossOf(scenarios)],
    ['How long were people without service?', outageOf(scenarios)],
    [
      'Which pages of our own runbook were typed?',
      [...new Set(pages)].join(', ') || 'None. Where a page was needed, it was one of vault-drill.',
    ],
    [
      'What is still open?',
      `${open.length || 'No'} corrections${undone > 0 ? `, and ${undone} steps that people did not do` : ''}.`,
    ],
    [
      'Which system does this stand for?',
      `${saidIn(drills, 'standsFor') || 'Nobody has said it'}. ${backups.size > 0 ? `Real backups: ${[...backups].join(', ')}.` : 'The drill had a cluster of its own.'}`,
    ],
    [
      'Could it have been made up?',
      'Nobody can change a signed drill unnoticed: ./drill evidence verify derives each result again from the raw files. But people with an allowed key could sign an invented drill. That is harder when CI runs it.',
    ],
  ]
}

/**
 * For each result, the scenario that lost most. A restore may lose many writes, and must not hide a
 * write that nobody may lose, or one that nobody could read back.
 */
function lossOf(scenarios: readonly ScenarioRun[]): string {
  const numbers = scenarios.map(({ verdict }) => verdict.numbers)
  const written = numbers.reduce((sum, { writesAcknowledged }) => sum + writesAcknowledged, 0)
  if (written === 0) return 'Nothing was written in these drills.'
  const badIn = ({ verdict: { numbers } }: ScenarioRun) => numbers.writesLost + numbers.writesUnread
  const bad = scenarios
    .filter((scenario) => badIn(scenario) > 0)
    .toSorted((a, b) => badIn(b) - badIn(a))
  if (bad.length === 0) return `Nothing: 0 of ${written} writes.`
  return [...Map.groupBy(bad, ({ lostWrites }) => lostWrites?.result).values()]
    .flatMap(([worst]) => worst ?? [])
    .map(({ entry, lostWrites }) => {
      const lost = lostWrites === undefined ? 'Writes' : describeMeasurement(lostWrites)
      return `${lostWrites?.unit === 'ms' ? 'What was written in the last ' : ''}${lost}, in ${entry.name}.`
    })
    .join(' ')
}

/** The scenario in which clients waited longest. An outage that did not end is the worst. */
function outageOf(scenarios: readonly ScenarioRun[]): string {
  const [worst] = scenarios
    .flatMap(({ entry, plan, recovery, noOutage }) => {
      const outage = recovery ?? noOutage
      if (outage?.value === undefined || entry.result === 'error' || plan.backup) return []
      const { value, hasEnded = true } = outage
      const measured = hasEnded ? describeMeasurement(outage) : `Longer than ${formatMs(value)}`
      return { name: entry.name, measured, value, hasEnded }
    })
    .toSorted((a, b) => Number(a.hasEnded) - Number(b.hasEnded) || b.value - a.value)
  if (worst === undefined) return 'No drill has measured it.'
  return `${worst.measured}, in ${worst.name}.`
}
