import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Marked } from 'marked'
import { count } from '../lib/count.ts'
import { escapeControls } from '../lib/escape.ts'
import { formatMs } from '../lib/time.ts'
import { manualStepsOf } from '../report/overview.ts'
import { measureOf, type Run, type ScenarioRun } from '../report/read-run.ts'
import {
  countSubstitutions,
  dedupeCaveats,
  describeSubstitution,
  findCaveats,
} from '../verdict/caveats.ts'
import { describeMeasurement } from '../verdict/judge/judgement.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { CorrectiveAction } from './corrective-actions.ts'
import type { Review } from './review.ts'

/** A run with its review. */
export type Reviewed = { readonly run: Run; readonly review: Review }

/** A page for auditors, from Markdown. It needs no network. */
export const htmlPage = (title: string, markdown: string): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<meta name="viewport" content="width=device-width">
<title>${text(title)}</title>
<link rel="icon" href="data:,">
<style>${readBundled('../report/page.css')}${STYLE}</style>
</head>
<body>
${MARKDOWN.parse(markdown, { async: false })}</body>
</html>
`

/** A bare URL stays text. As a link, it would show the entities that `text` has written into it. */
const MARKDOWN = new Marked({ tokenizer: { url: () => undefined } })

const STYLE = `h2 { display: block; margin: 2.5rem 0 0.75rem }
p + p, p + table, table + p { margin-top: 0.75rem }
li, p { max-width: 52rem }
td { padding-block: 0.4rem }
td:first-child { min-width: 10rem }
td ul { margin: 0.25rem 0 0; padding-left: 1.25rem; overflow-wrap: anywhere }
td details { width: 20rem }
@media (max-width: 40rem) { table { display: block; overflow-x: auto } td { padding-right: 0.5rem } }
@media print { h2 { break-after: avoid } }`

export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')

export const actionTable = (actions: readonly CorrectiveAction[]): string =>
  table(
    ['Finding', 'Corrective action', 'Owner', 'Due date'],
    actions.map(({ failure, action, owner, due }) => [
      text(failure),
      text(action || 'not decided'),
      text(owner || 'not assigned'),
      text(due || 'not set'),
    ]),
  )

/** Escapes a text, so that nothing in it is Markdown or HTML. */
export const text = (value: string): string =>
  escapeControls(value.replaceAll(/\s+/g, ' ')).replaceAll(
    /[^\p{L}\p{N}\s.,:;()%/+-]/gu,
    (character) => `&#${character.codePointAt(0)};`,
  )

/** The same, with each number and its unit on one line. */
export const quantity = (value = ''): string => text(value).replaceAll(/(?<=\d) /g, '&nbsp;')

/** Reads a file that ships with vault-drill, relative to this folder. */
const readBundled = (file: string): string => readFileSync(join(import.meta.dirname, file), 'utf8')

export const describeCode = ({ commit, isChanged }: RunFile['code']): string =>
  `vault-drill at commit ${text(commit)}${isChanged ? ', with changes' : ''}`

/** What the reviews say, and in how many drills where not in all. */
export function statedIn(drills: readonly Reviewed[], read: (review: Review) => string): string {
  const said = Map.groupBy(drills, ({ review }) => read(review))
  said.delete('')
  return [...said]
    .map(([answer, { length }]) => {
      return length === drills.length ? answer : `${answer}: ${length} of ${drills.length} drills`
    })
    .join('; ')
}

/** `items` are listed below the answer. */
type Answer = readonly [question: string, answer: string, ...items: string[]]

export const answerTable = (answers: readonly Answer[]): string =>
  table(
    ['Question', 'Answer'],
    answers.map(([question, answer, ...items]) => {
      const list = items.map((item) => `<li><code>${text(item)}</code></li>`).join('')
      return [text(question), `${text(answer)}${list && `<ul>${list}</ul>`}`]
    }),
  )

/** The questions of an auditor, answered from the records. */
export function answersOf(
  drills: readonly Reviewed[],
  open: readonly unknown[],
): readonly Answer[] {
  const scenarios = drills.flatMap(({ run }) => run.scenarios)
  const skipped = manualStepsOf(scenarios).filter(({ by }) => by === undefined).length
  const procedures = scenarios
    .flatMap(({ verdict }) => verdict.timeline.steps)
    .flatMap(({ procedure, origin }) => (origin === 'user' ? procedure : []))
  const caveats = dedupeCaveats(scenarios.flatMap(({ verdict }) => verdict.caveats))
  const substitutions = findCaveats(caveats, 'substitution')
  return [
    ['How long did recovery take (RTO)?', outageOf(scenarios)],
    ['How much data was lost (RPO)?', lossOf(scenarios)],
    ...measuredRpoOf(scenarios),
    [
      'Which procedures of our runbook were run?',
      [...new Set(procedures)].join(', ') ||
        (scenarios.some(({ plan }) => plan.watch)
          ? 'None by vault-drill. In a watch, it does not see which ones people run.'
          : 'None. Any procedure that ran is built into vault-drill.'),
    ],
    ...(substitutions.length > 0
      ? [
          [
            'What ran differently than our runbook says?',
            `The procedures ran with ${countSubstitutions(substitutions)}:`,
            ...substitutions.map(describeSubstitution),
          ] as const,
        ]
      : []),
    [
      'What is still open?',
      `${open.length === 0 ? 'No corrective action' : count(open.length, 'corrective action')}.${skipped > 0 ? ` ${count(skipped, 'manual step')} skipped.` : ''}`,
    ],
    [
      'Which system is in scope?',
      `${statedIn(drills, ({ system }) => system) || 'Not stated'}. ${describeSubjects(scenarios)}`,
    ],
    [
      'Could it be forged?',
      'Any change to a signed drill is detected: "./drill evidence verify" derives each result again from the raw files. But the holder of an allowed key could sign an invented drill. That is harder when CI runs it.',
    ],
  ]
}

/** The user's own clusters and snapshots, as opposed to the sandbox. */
function describeSubjects(scenarios: readonly ScenarioRun[]): string {
  const distinct = (names: readonly string[]) => [...new Set(names)].join(', ')
  const backups = distinct(scenarios.flatMap(({ plan }) => plan.backup?.name ?? []))
  const clustersOf = (kind: string) =>
    distinct(
      scenarios.flatMap(({ plan }) => (plan.kind === kind && describeOwnCluster(plan)) || []),
    )
  const [watched, driven] = [clustersOf('watch'), clustersOf('live-drill')]
  const hasSandbox = scenarios.some(({ plan }) => plan.cluster && !plan.cluster.live)
  const parts = [
    watched && `Watched on ${watched}.`,
    driven && `Faults were injected on ${driven}.`,
    (watched || driven) && hasSandbox && 'Each other drill ran on a test cluster.',
    backups && `Snapshots tested: ${backups}.`,
  ]
  return parts.filter(Boolean).join(' ') || 'Each drill ran on a test cluster.'
}

/** `staging (https://vault.example.com)`. `undefined`: it ran on none of the user's clusters. */
export function describeOwnCluster({ watch, cluster }: ScenarioRun['plan']): string | undefined {
  const own = watch ?? cluster?.live
  return own && `${own.cluster} (${own.address})`
}

/** For each location that `snapshot rpo` has measured: how often it passed, and its longest gap. */
function measuredRpoOf(scenarios: readonly ScenarioRun[]): readonly Answer[] {
  const measured = scenarios.filter(({ plan }) => plan.location !== undefined)
  return [...Map.groupBy(measured, ({ plan }) => plan.location)].map(([location, all]) => {
    const passed = all.filter(({ entry }) => entry.result === 'passed').length
    const [gap] = all
      .flatMap((each) => measureOf(each, 'gap') ?? [])
      .sort((a, b) => (b.value ?? 0) - (a.value ?? 0))
    return [
      'What is the RPO of the real backups?',
      `${location}: ${passed} of ${count(all.length, 'measurement')} passed. Longest gap: ${gap && describeMeasurement(gap)}, target ${gap?.target}.`,
    ]
  })
}

/**
 * For each result, the scenario that lost most. A restore may lose many writes, and must not hide a
 * write that must not be lost, or one that could not be read back.
 */
function lossOf(scenarios: readonly ScenarioRun[]): string {
  const numbers = scenarios.map(({ verdict }) => verdict.numbers)
  const written = numbers.reduce((sum, { writesAcknowledged }) => sum + writesAcknowledged, 0)
  if (written === 0) return 'No drill has measured it.'
  const badIn = ({ verdict: { numbers } }: ScenarioRun) => numbers.writesLost + numbers.writesUnread
  const bad = scenarios
    .filter((scenario) => badIn(scenario) > 0)
    .toSorted((a, b) => badIn(b) - badIn(a))
  if (bad.length === 0) return `None: 0 of ${written} writes.`
  return [...Map.groupBy(bad, ({ lostWrites }) => lostWrites?.result).values()]
    .flatMap(([worst]) => worst ?? [])
    .map(({ entry, lostWrites }) => {
      const lost = lostWrites === undefined ? 'Writes' : describeMeasurement(lostWrites)
      return `${lostWrites?.unit === 'ms' ? 'The writes of the last ' : ''}${lost}, in ${entry.name}.`
    })
    .join(' ')
}

/** The scenario in which clients waited longest. An outage that did not end is the worst. */
function outageOf(scenarios: readonly ScenarioRun[]): string {
  const [worst] = scenarios
    .flatMap(({ entry, plan, verdict, recovery, noOutage }) => {
      const outage = recovery ?? noOutage
      if (outage?.value === undefined || entry.result === 'error' || plan.backup) return []
      const { value, hasEnded = true } = outage
      const measured = hasEnded ? describeMeasurement(outage) : `Longer than ${formatMs(value)}`
      return { name: entry.name, measured, value, hasEnded, data: verdict.data?.text }
    })
    .toSorted((a, b) => Number(a.hasEnded) - Number(b.hasEnded) || b.value - a.value)
  if (worst === undefined) return 'No drill has measured it.'
  return `${worst.measured}, in ${worst.name}.${worst.data ? ` Data: ${worst.data}.` : ''}`
}

const SIGNATURES = `**Signatures**

- A signature shows who signed these files, and that they have not changed since. It does not show when they were signed, or that the run took place as recorded. A CI log with the hash of \`SHA256SUMS\` shows that the files existed by then.
`

/** The section on what these runs do not show, as Markdown. Each kind of run has its own list. */
export function limitationsOf(runs: readonly Run[]): string {
  const files = runs.flatMap(({ scenarios }) => scenarios).map(({ plan }) => `${plan.kind}.md`)
  const lists = [...new Set(files)].sort().map((file) => readBundled(file))
  return ['## Limitations\n', ...lists, SIGNATURES].join('\n')
}
