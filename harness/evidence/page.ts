import { count } from '../lib/count.ts'
import { formatMs } from '../lib/time.ts'
import { collectManualSteps } from '../report/overview.ts'
import { collectCaveats, groupByKind, type Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { renderHtml, type Section } from '../report/section.ts'
import { type Html, html, renderList, renderTable } from '../report/template.ts'
import { countSubstitutions, describeSubstitution, findCaveats } from '../verdict/caveats.ts'
import { describeMeasurement } from '../verdict/judge/judgement.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { CorrectiveAction } from './corrective-actions.ts'
import type { Review, Reviewed } from './review.ts'

/** The head of an audit page. Such a page runs no script. */
export const AUDIT_HEAD = html`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<style>body h2 { display: block; margin: 2.5rem 0 0.75rem }
body > p + p, p + table, table + p { margin-top: 0.75rem }
li, p { max-width: 52rem }
td:first-child { min-width: 10rem }
td ul { margin: 0.25rem 0 0; padding-left: 1.25rem; overflow-wrap: anywhere }
td details { width: 20rem }
@media (max-width: 40rem) { table { display: block; overflow-x: auto } body td { padding-right: 0.5rem } }
@media print { h2 { break-after: avoid } }</style>`

export function renderActions(actions: readonly CorrectiveAction[]) {
  const rows = actions.map(({ failure, action, owner, due }) => {
    return [failure, action || 'not decided', owner || 'not assigned', due || 'not set']
  })
  return renderTable(['Finding', 'Corrective action', 'Owner', 'Due date'], rows) || 'None.'
}

export const describeCode = ({ commit, isChanged }: RunFile['code']): string =>
  `vault-drill at commit ${commit}${isChanged ? ', with changes' : ''}`

/** Summarizes one field of all reviews. If not all drills give an answer, it says how many do. */
export function summarizeReviews(
  drills: readonly Reviewed[],
  read: (review: Review) => string,
): string {
  const said = Map.groupBy(drills, ({ review }) => read(review))
  said.delete('')
  return [...said]
    .map(([answer, { length }]) => {
      return length === drills.length ? answer : `${answer}: ${length} of ${drills.length} drills`
    })
    .join('; ')
}

/** An auditor's question, its answer, and optional list items to show below the answer. */
type Answer = readonly [question: string, answer: string, ...items: string[]]

export function renderAnswers(answers: readonly Answer[]) {
  const rows = answers.map(([question, answer, ...items]) => {
    return [question, [answer, renderList(items.map((item) => html`<code>${item}</code>`))]]
  })
  return renderTable(['Question', 'Answer'], rows)
}

/** Answers the usual questions of an auditor from the records. */
export function listAuditAnswers(drills: readonly Reviewed[], open: number): readonly Answer[] {
  const scenarios = drills.flatMap(({ run }) => run.scenarios)
  const skipped = collectManualSteps(scenarios).filter(({ by }) => by === undefined).length
  const procedures = scenarios
    .flatMap(({ verdict }) => verdict.timeline.steps)
    .flatMap(({ procedure, origin }) => (origin === 'user' ? procedure : []))
  const substitutions = findCaveats(collectCaveats(scenarios), 'substitution')
  const differences: Answer = [
    'What ran differently than our runbook says?',
    `The procedures ran with ${countSubstitutions(substitutions)}:`,
    ...substitutions.map(describeSubstitution),
  ]
  return [
    ['How long did recovery take (RTO)?', describeWorstOutage(scenarios)],
    ['How much data was lost (RPO)?', describeWorstLoss(scenarios)],
    ...groupByKind(scenarios).flatMap(([kind, same]) => kind.listAnswers?.(same) ?? []),
    [
      'Which procedures of our runbook were run?',
      [...new Set(procedures)].join(', ') ||
        'None. vault-drill ran only built-in procedures, if any, and does not see what people run.',
    ],
    ...(substitutions.length > 0 ? [differences] : []),
    [
      'What is still open?',
      `${open === 0 ? 'No corrective action' : count(open, 'corrective action')}.${skipped > 0 ? ` ${count(skipped, 'manual step')} skipped.` : ''}`,
    ],
    [
      'Which system is in scope?',
      `${summarizeReviews(drills, ({ system }) => system) || 'Not stated'}. ${describeSubjects(scenarios)}`,
    ],
    [
      'Could a drill be forged?',
      'Any change to a signed drill is detected: "./drill evidence verify" derives each result again from the raw files. But the holder of an allowed key could sign an invented drill. That is harder when CI runs it.',
    ],
  ]
}

/** Names the user's clusters, snapshots and locations that were tested. */
function describeSubjects(scenarios: readonly ScenarioRun[]): string {
  const subjects = scenarios.flatMap(({ kind, plan }) => kind.describeSubject?.(plan) ?? [])
  if (subjects.length === 0) return 'Each drill ran on a test cluster.'
  const sentences = [...Map.groupBy(subjects, ({ lead }) => lead)].map(
    ([lead, same]) => `${lead} ${[...new Set(same.map(({ name }) => name))].join(', ')}.`,
  )
  if (subjects.length < scenarios.length) sentences.push('Each other drill ran on a test cluster.')
  return sentences.join(' ')
}

/**
 * Describes the worst data loss, separately for each result. Otherwise a large but permitted loss
 * after a restore would hide a smaller loss that failed a drill, or unreadable writes.
 */
function describeWorstLoss(scenarios: readonly ScenarioRun[]): string {
  const numbers = scenarios.map(({ verdict }) => verdict.numbers)
  const written = numbers.reduce((sum, { writesAcknowledged }) => sum + writesAcknowledged, 0)
  if (written === 0) return 'No drill has measured it.'
  const countBad = ({ verdict: { numbers } }: ScenarioRun) =>
    numbers.writesLost + numbers.writesUnread
  const bad = scenarios
    .filter((scenario) => countBad(scenario) > 0)
    .toSorted((a, b) => countBad(b) - countBad(a))
  if (bad.length === 0) return `None: 0 of ${written} writes.`
  return [...Map.groupBy(bad, ({ lostWrites }) => lostWrites?.result).values()]
    .flatMap(([worst]) => worst ?? [])
    .map(({ entry, lostWrites }) => {
      const lost = lostWrites === undefined ? 'Writes' : describeMeasurement(lostWrites)
      return `${lostWrites?.unit === 'ms' ? 'The writes of the last ' : ''}${lost}, in ${entry.name}.`
    })
    .join(' ')
}

/** Describes the longest outage. An outage that did not end counts as the longest. */
function describeWorstOutage(scenarios: readonly ScenarioRun[]): string {
  const [worst] = scenarios
    .flatMap(({ entry, verdict, recovery, noOutage }) => {
      const outage = recovery ?? noOutage
      if (outage?.value === undefined || entry.result === 'error') return []
      if (outage.kind === 'restore') return [] // the restore of one server is not an RTO
      const { value, hasEnded = true } = outage
      const measured = hasEnded ? describeMeasurement(outage) : `Longer than ${formatMs(value)}`
      return { name: entry.name, measured, value, hasEnded, data: verdict.data?.text }
    })
    .toSorted((a, b) => Number(a.hasEnded) - Number(b.hasEnded) || b.value - a.value)
  if (worst === undefined) return 'No drill has measured it.'
  return `${worst.measured}, in ${worst.name}.${worst.data ? ` Data: ${worst.data}.` : ''}`
}

const SIGNATURES: Section = {
  title: 'Signatures',
  items: [
    'A signature shows who signed these files, and that they have not changed since. It does not show when they were signed, or that the run took place as recorded. A CI log with the hash of SHA256SUMS shows that the files existed by then.',
  ],
}

/** Renders the limitations of each kind of run that occurs in `runs`. */
export function renderLimitations(runs: readonly Run[]): Html {
  const kinds = groupByKind(runs.flatMap(({ scenarios }) => scenarios))
  const sections = [...kinds.map(([kind]) => kind.limitations), SIGNATURES]
  return html`<h2>Limitations</h2>${renderHtml(sections)}`
}
