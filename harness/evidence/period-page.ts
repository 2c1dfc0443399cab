import { relative } from 'node:path'
import { codeVersion } from '../lib/code-version.ts'
import { hashOfList } from '../record/signature.ts'
import { TESTED, UNTESTED } from '../report/coverage.ts'
import { manualStepsOf, overviewOf, serversOf } from '../report/overview.ts'
import { isBuiltIn, type Run } from '../report/read-run.ts'
import { openCorrections } from './corrections.ts'
import { counts, hasPassed } from './drills.ts'
import {
  answersOf,
  correctionTable,
  describeCode,
  htmlPage,
  own,
  saidIn,
  table,
  text,
} from './page.ts'
import { ABOUT_REQUIREMENTS, isAnswered, REQUIREMENTS, shownIn } from './requirements.ts'
import { type Drill, isInvalid } from './verify.ts'

export type Period = {
  /** The first day and the last one, such as `2026-10-01`, UTC. */
  readonly since: string
  readonly until: string
}

export const isIn = ({ since, until }: Period, started: string): boolean =>
  started.slice(0, 10) >= since && started.slice(0, 10) <= until

/**
 * One page about all signed drills and rehearsals of some months: results, gaps, and what is open.
 * @param all every drill on disk, the oldest one first; earlier ones may have left open actions
 * @param folder where the page will lie, for its links
 * @param signers path of the list of allowed signers with which the drills were verified
 * @returns `isGood`: its headline is green; `summary`: the text of the headline
 */
export function periodPage(
  all: readonly Drill[],
  period: Period,
  { folder, signers }: { readonly folder: string; readonly signers?: string | undefined },
): { readonly html: string; readonly isGood: boolean; readonly summary: string } {
  // The date of an invalid run may be forged too.
  const inPeriod = all.filter((drill) => isInvalid(drill) || isIn(period, drill.run.file.started))
  const drills = inPeriod.filter(counts)
  const rejected = inPeriod.filter(({ run }) => run.problems.length > 0)
  const unsigned = inPeriod.filter(({ isSigned }) => !isSigned)
  const unsignedBad = unsigned.filter((drill) => !hasPassed(drill))
  const before = all.filter((drill) => counts(drill) && drill.run.file.started < period.since)
  const open = openCorrections([...before, ...drills])
  const withResult = drills.filter((drill) => shownIn(drill).length > 0)
  const months = emptyMonths(period, withResult)
  const passed = drills.filter(hasPassed)
  const isGood =
    passed.length > 0 &&
    passed.length === drills.length &&
    [months, open, unsignedBad, rejected].every(({ length }) => length === 0)
  const title = `${passed.length} of ${drills.length} drills passed`
  const findings = [
    months.length > 0
      ? `There was no drill with a result in ${months.join(', ')}.`
      : 'No month is missing.',
    open.length > 0 ? `${open.length} corrections are open.` : 'No correction is open.',
    ...(unsignedBad.length > 0
      ? [`Runs that did not pass, and that nobody has signed: ${unsignedBad.length}.`]
      : []),
    ...rejected.map(({ run }) => `${run.file.id} does not count: ${run.problems[0]?.text}.`),
  ].join(' ')
  const when = `${dayOf(period.since)} to ${dayOf(period.until)}`
  const names = new Set(
    drills
      .flatMap(shownIn)
      .filter(isBuiltIn)
      .map(({ entry }) => entry.name),
  )
  const notDrilled = TESTED.filter(({ testedBy }) => !testedBy.some((name) => names.has(name)))
  const link = ({ run }: Drill) =>
    `[${titleOf(run)}](${encodeURI(relative(folder, run.folder))}/evidence.html)`
  const html = htmlPage(
    `Drills from ${when}`,
    `<small>Signed drills and rehearsals of backups, ${when}</small>

# <span class="result ${isGood ? 'passed' : ''}">${title}</span> <span>${text(findings)}</span>

${table(
  ['Question', 'Answer'],
  [
    ...answersOf(drills, open),
    ['Who approved?', saidIn(drills, 'approver') || 'Nobody.'] as const,
  ].map(([question, answer]) => [question, text(answer)]),
)}

## Drills

${table(
  ['Day', 'Drill', 'On', 'Result', 'Steps of people', 'Operator', 'Approver', 'SHA-256'],
  drills.map((drill) => {
    const { result, title } = overviewOf(drill.run)
    const steps = manualStepsOf(drill.run.scenarios)
    const done = steps.filter(({ by }) => by !== undefined).length
    return [
      dayOf(drill.run.file.started),
      link(drill),
      text(conditionsOf(drill.run)),
      `<span class="${result}">${title}</span>`,
      steps.length === 0 ? 'none' : `${done} of ${steps.length} done`,
      text(nameOf(drill.review.operator)),
      text(nameOf(drill.review.approver) || 'nobody'),
      `<code>${hashOfList(drill.run.folder).slice(0, 10)}…</code>`,
    ]
  }),
)}

Runs that nobody has signed do not count: ${unsigned.length}.${unsignedBad.length > 0 ? ' These did not pass:' : ''}

${unsignedBad.map(({ run }) => `- ${dayOf(run.file.started)}, ${titleOf(run)}: ${overviewOf(run).title}`).join('\n')}

## Open corrections

${open.length === 0 ? 'None.' : correctionTable(open)}

## Promised, and not drilled in this time

${table(
  ['Promise', 'From', 'How to drill it'],
  notDrilled.map(({ promise, from, testedBy: [first] }) => [
    text(promise),
    text(from),
    `<code>./drill run ${text(first)}</code>`,
  ]),
)}

No drill of this program can show these objectives:

${UNTESTED.map(({ promise, from }) => `- ${text(`${promise} (${from})`)}`).join('\n')}

## Which requirements these drills are evidence for

${ABOUT_REQUIREMENTS}

${table(
  ['Requirement', 'It asks for', 'Newest drill that passed and shows it'],
  REQUIREMENTS.map((requirement) => {
    const newest = passed.findLast((drill) => isAnswered(requirement, drill))
    const shown = newest && `${link(newest)}, ${dayOf(newest.run.file.started)}`
    return [text(requirement.name), text(requirement.asksFor), shown ?? '**none**']
  }),
)}

${own('drill.md')}

<small>This page: ${describeCode(codeVersion())}. It is not signed; the drills are.
${signers === undefined ? 'Nobody has compared their keys with a list of signers.' : `Their keys are in ${text(signers)}.`}</small>
`,
  )
  return { html, isGood, summary: `${title}. ${findings}` }
}

const titleOf = ({ file }: Run): string => text(file.suite ?? file.asked.join(', '))

/** `HashiCorp Vault 2.0.1, --limit recovery=10min`: what decides how much a result says about production. */
const conditionsOf = ({ file, scenarios }: Run): string =>
  [
    ...serversOf(file),
    ...new Set(scenarios.flatMap(({ plan }) => plan.changes)),
    ...(file.code.isChanged ? ['a changed vault-drill'] : []),
  ].join(', ')

/** `Ada Lovelace <ada@example.com>` without the address. */
const nameOf = (person: string): string => person.replace(/ *<.*>/, '')

/** Names of the months without one of these drills, such as `November 2026`. */
function emptyMonths({ since, until }: Period, drills: readonly Drill[]): readonly string[] {
  const today = new Date().toISOString()
  const last = (until < today ? until : today).slice(0, 7)
  const months: string[] = []
  for (let day = new Date(`${since.slice(0, 7)}-01`); ; day.setUTCMonth(day.getUTCMonth() + 1)) {
    const month = day.toISOString().slice(0, 7)
    if (month > last) return months
    if (!drills.some(({ run }) => run.file.started.startsWith(month))) {
      months.push(monthName.format(day))
    }
  }
}

const monthName = new Intl.DateTimeFormat('en-GB', {
  month: 'long',
  year: 'numeric',
  timeZone: 'UTC',
})
const dayOf = (date: string): string => dayName.format(new Date(date))
const dayName = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeZone: 'UTC' })
