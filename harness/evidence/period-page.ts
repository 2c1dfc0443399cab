import { relative } from 'node:path'
import { readCodeVersion } from '../lib/code-version.ts'
import { count } from '../lib/count.ts'
import { toSentence } from '../lib/sentence.ts'
import { formatDate } from '../lib/time.ts'
import { buildOverview, collectManualSteps, nameReleases } from '../report/overview.ts'
import { collectCaveats, isMeasurement, type Run } from '../report/read-run.ts'
import {
  encodeLink,
  type Html,
  html,
  renderList,
  renderPage,
  renderTable,
} from '../report/template.ts'
import { describeCaveat, isRoutine } from '../verdict/caveats.ts'
import { describeNotApplicable } from '../verdict/record/run-header.ts'
import { describePerson, hashChecksumFile } from '../verdict/record/signature.ts'
import { listOpenActions } from './corrective-actions.ts'
import {
  type Coverage,
  type CoverageRow,
  findLastResults,
  groupNotApplicable,
  listDutyDates,
} from './coverage.ts'
import { countsAsEvidence, hasPassed } from './drills.ts'
import {
  AUDIT_HEAD,
  describeCode,
  listAuditAnswers,
  renderActions,
  renderAnswers,
  renderLimitations,
  summarizeReviews,
} from './page.ts'
import { ABOUT_STANDARDS, listConclusive, STANDARDS, supportsStandard } from './standards.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

export type Period = {
  /** The first day of the period in UTC, such as `2026-10-01`. `until` is the last day. */
  readonly since: string
  readonly until: string
}

export const isWithinPeriod = ({ since, until }: Period, started: string): boolean =>
  started.slice(0, 10) >= since && started.slice(0, 10) <= until

type Options = {
  readonly coverage: Coverage
  /** Where the page will be written, for its links. */
  readonly folder: string
  /** Path of the list of allowed signers with which the drills were verified. */
  readonly signers?: string | undefined
}

/**
 * Renders the audit report of a period: signed drills and snapshot tests, the project's objectives,
 * gaps, and open corrective actions.
 * @param all every drill on disk, from oldest to newest; earlier ones may have left actions open
 * @returns the page, whether it shows no gap, and the text of its headline
 */
export function renderPeriodPage(
  all: readonly VerifiedRun[],
  period: Period,
  { coverage, folder, signers }: Options,
): { readonly html: string; readonly isGood: boolean; readonly summary: string } {
  const audit = buildAudit(all, period, coverage)
  const { drills, measurements, open, unsigned, unsignedBad } = audit
  const { title, findings, isGood } = buildAuditHeadline(audit)
  const when = `${formatAuditDay(period.since)} to ${formatAuditDay(period.until)}`
  const link: Link = ({ run, notCompared }) =>
    html`<a href="${encodeLink(relative(folder, run.folder))}/evidence.html">${getRunTitle(run)}</a>${notCompared.length > 0 && html` <small>Written by another version, and not verified: ${notCompared.join(', ')}</small>`}`
  // If a list of signers was given, every person on this page was verified against it.
  const name = (person: string) => person && describePerson(person, signers !== undefined)
  const answers = [
    ...listAuditAnswers([...drills, ...measurements], open.length),
    [
      'Who approved?',
      summarizeReviews(drills, ({ approver }) => name(approver)) || 'No approver is named.',
    ] as const,
    ...listDutyDates(coverage.project).map(([what, day]) => {
      return [what, `${formatAuditDay(day)}, according to the project file.`] as const
    }),
  ]
  const body = html`<p class="about">Audit report: signed disaster recovery drills and snapshot tests, ${when}</p>
<h1><span class="result ${isGood && 'passed'}">${title}</span> <span>${findings}</span></h1>
${renderAnswers(answers)}
<h2>Objectives</h2>
${renderCoverageTable('Objective', audit.objectives)}
<h2>Drills</h2>
${renderDrillTable(drills, link, name) || 'None.'}
${measurements.length > 0 && html`<h2>Measured RPO</h2>${renderMeasurementTable(measurements, link)}`}
<p>${unsigned.length > 0 && `Unsigned runs do not count: ${unsigned.length}.`}${unsignedBad.length > 0 && ' These did not pass:'}</p>
${renderList(unsignedBad.map(({ run }) => `${formatAuditDay(run.file.started)}, ${getRunTitle(run)}: ${buildOverview(run).title}`))}
<h2>Caveats of the drills</h2>
${renderCaveatTable(drills, link) || 'None.'}
<h2>Open corrective actions</h2>
${renderActions(open)}
${audit.requirements.length > 0 && html`<h2>Requirements of the DR plan</h2>${renderCoverageTable('Requirement', audit.requirements)}`}
<h2>Evidence for standards and regulations</h2>
<p>${ABOUT_STANDARDS}</p>
${renderStandardsTable(drills.filter(hasPassed), link)}
${renderLimitations([...drills, ...measurements].map(({ run }) => run))}
<footer>This report: ${describeCode(readCodeVersion())}. It is not signed; the drills are.
${signers === undefined ? 'Their keys were not checked against a list of allowed signers.' : `Their keys are in ${signers}.`}</footer>`
  const page = renderPage(`Audit report, ${when}`, AUDIT_HEAD, body)
  return { html: page, isGood, summary: `${title}. ${findings}` }
}

type Audit = ReturnType<typeof buildAudit>
type Link = (drill: VerifiedRun) => Html

function buildAudit(all: readonly VerifiedRun[], period: Period, coverage: Coverage) {
  // Include invalid runs whatever their date, because the date may be forged.
  const inPeriod = all.filter(
    (drill) => isInvalid(drill) || isWithinPeriod(period, drill.run.file.started),
  )
  const signed = inPeriod.filter(countsAsEvidence)
  const drills = signed.filter((drill) => !isMeasurement(drill))
  const unsigned = inPeriod.filter(({ isSigned }) => !isSigned)
  const before = all.filter(
    (drill) => countsAsEvidence(drill) && drill.run.file.started < period.since,
  )
  const conclusive = drills.filter((drill) => listConclusive(drill).length > 0)
  const withResults = (row: CoverageRow) => {
    return { ...row, results: findLastResults(row, drills, coverage.project) }
  }
  return {
    drills,
    measurements: signed.filter(isMeasurement),
    unsigned,
    unsignedBad: unsigned.filter((drill) => !hasPassed(drill)),
    rejected: inPeriod.filter(({ run }) => run.problems.length > 0),
    open: listOpenActions([...before, ...signed]),
    months: listEmptyMonths(period, conclusive),
    objectives: coverage.objectives.map(withResults),
    requirements: coverage.requirements.map(withResults),
  }
}

function buildAuditHeadline({ drills, months, open, unsignedBad, rejected, ...rows }: Audit) {
  const { objectives, requirements, measurements } = rows
  const badMeasurements = measurements.filter((each) => !hasPassed(each)).length
  const passed = drills.filter(hasPassed)
  const drilled = objectives.filter(({ results }) =>
    results.some(({ result }) => result === 'passed' || result === 'failed'),
  )
  const looser = new Set(
    [...objectives, ...requirements]
      .flatMap(({ results }) => results)
      .flatMap(({ scenario, result }) => (result === 'looser' ? scenario : [])),
  )
  const problems = [
    months.length > 0 && `There was no drill with a result in ${months.join(', ')}.`,
    open.length > 0 &&
      `${count(open.length, 'corrective action')} ${open.length === 1 ? 'is' : 'are'} open.`,
    looser.size > 0 &&
      `Passed only against a looser limit, or with less data, than the project's: ${[...looser].join(', ')}.`,
    badMeasurements > 0 && `${count(badMeasurements, 'RPO measurement')} did not pass.`,
    unsignedBad.length > 0 && `${count(unsignedBad.length, 'unsigned run')} did not pass.`,
    ...rejected.map(({ run }) => `${run.file.id} does not count: ${run.problems[0]?.text}.`),
  ].filter((problem) => problem !== false)
  return {
    isGood: passed.length > 0 && passed.length === drills.length && problems.length === 0,
    title: `${passed.length} of ${count(drills.length, 'drill')} passed`,
    findings: [
      ...problems,
      ...(open.length === 0 ? ['No corrective action is open.'] : []),
      `Objectives drilled: ${drilled.length} of ${objectives.length}.`,
    ].join(' '),
  }
}

/** A list of scenarios with more names than this is collapsed. */
const MAX_NAMES = 4

const renderCoverageTable = (name: string, rows: Audit['objectives']) =>
  renderTable(
    [name, 'Target', 'Source', 'Last result in this period', 'Not drilled in this period'],
    rows.map((row) => {
      const { title, target, source, tests, notTested, results } = row
      const lines = results.map(({ scenario, product, result, drill }) => {
        const word = result === 'looser' ? 'no evidence (looser limit or less data)' : result
        const when = `${product}, ${formatAuditDay(drill.run.file.started)}`
        return html`${scenario}: <span class="${result}">${word}</span> <small>${when}</small>`
      })
      const others = tests
        .flatMap(({ scenario, notApplicable }) => (notApplicable ? [] : scenario))
        .filter((scenario) => !results.some((each) => each.scenario === scenario))
      const none = html`<span class="inconclusive">${notTested ? 'no test' : 'not drilled'}</span>`
      const excluded = groupNotApplicable(row)
      const reasons = excluded.map((each) => `Not applicable: ${describeNotApplicable(each)}`)
      const parts = [notTested ?? others.join(', '), ...reasons].filter((part) => part !== '')
      const names = parts.map((part) => html`<small>${part}</small>`)
      const number = others.length + excluded.flatMap(({ scenarios }) => scenarios).length
      const summary = html`<summary>${number} of ${tests.length} scenarios</summary>`
      const rest = number > MAX_NAMES ? html`<details>${summary}${names}</details>` : names
      return [title, target, source, lines.length > 0 ? lines : none, rest]
    }),
  )

const renderDrillTable = (drills: Audit['drills'], link: Link, name: (person: string) => string) =>
  renderTable(
    ['Date', 'Drill', 'Conditions', 'Result', 'Manual steps', 'Operator', 'Approver', 'SHA-256'],
    drills.map((drill) => {
      const { result, title } = buildOverview(drill.run)
      const steps = collectManualSteps(drill.run.scenarios)
      const done = steps.filter(({ by }) => by !== undefined).length
      return [
        formatAuditDay(drill.run.file.started),
        link(drill),
        describeRunConditions(drill.run),
        html`<span class="${result}">${title}</span>`,
        steps.length === 0 ? 'none' : `${done} of ${steps.length} done`,
        name(drill.review.operator),
        name(drill.review.approver) || 'none',
        html`<code>${hashChecksumFile(drill.run.folder).slice(0, 10)}…</code>`,
      ]
    }),
  )

/** Renders each important caveat once, except substitutions, which the page lists elsewhere. */
function renderCaveatTable(drills: readonly VerifiedRun[], link: Link) {
  const found = drills.flatMap((drill) =>
    collectCaveats(drill.run.scenarios)
      .filter((caveat) => !isRoutine(caveat) && caveat.code !== 'substitution')
      .map((caveat) => {
        const text = describeCaveat(caveat)
        // A replacement begins with a file name, which must keep its case.
        return { drill, text: caveat.code === 'replacement' ? text : toSentence(text) }
      }),
  )
  const rows = [...Map.groupBy(found, ({ text }) => text)].map(([text, same]) => {
    const affected = [...new Set(same.map(({ drill }) => drill))]
    return [text, `${affected.length} of ${drills.length}`, affected.slice(-1).map(link)]
  })
  return renderTable(['Caveat', 'Drills', 'Newest'], rows)
}

const renderMeasurementTable = (measurements: readonly VerifiedRun[], link: Link) =>
  renderTable(
    ['Date', 'Record', 'Location', 'Result', 'Finding', 'SHA-256'],
    measurements.map((drill) => {
      const { result, title, sentence } = buildOverview(drill.run)
      return [
        formatAuditDay(drill.run.file.started),
        link(drill),
        nameSubjects(drill.run).join(', '),
        html`<span class="${result}">${title}</span>`,
        sentence,
        html`<code>${hashChecksumFile(drill.run.folder).slice(0, 10)}…</code>`,
      ]
    }),
  )

const renderStandardsTable = (passed: readonly VerifiedRun[], link: Link) =>
  renderTable(
    ['Standard', 'Requirement', 'Evidence (newest passed drill)'],
    STANDARDS.map((standard) => {
      const newest = passed.findLast((drill) => supportsStandard(standard, drill))
      const shown = newest && html`${link(newest)}, ${formatAuditDay(newest.run.file.started)}`
      return [standard.name, standard.requires, shown ?? html`<b>none</b>`]
    }),
  )

const getRunTitle = ({ file }: Run): string => file.suite ?? file.asked.join(', ')

/** Describes the conditions of a run: `sandbox, HashiCorp Vault 2.0.1, --limit rto=10min`. */
const describeRunConditions = ({ file, scenarios }: Run): string =>
  [
    ...nameSubjects({ scenarios }),
    ...nameReleases(file),
    ...new Set(scenarios.flatMap(({ plan }) => plan.changes)),
    ...(file.code.isChanged ? ['a modified vault-drill'] : []),
  ].join(', ')

const nameSubjects = ({ scenarios }: Pick<Run, 'scenarios'>): readonly string[] => [
  ...new Set(scenarios.map(({ kind, plan }) => kind.describeSubject?.(plan).name ?? 'sandbox')),
]

/** Lists the months without a drill, such as `November 2026`. */
function listEmptyMonths({ since, until }: Period, drills: readonly VerifiedRun[]): string[] {
  const today = new Date().toISOString()
  const last = (until < today ? until : today).slice(0, 7)
  const months: string[] = []
  for (let day = new Date(`${since.slice(0, 7)}-01`); ; day.setUTCMonth(day.getUTCMonth() + 1)) {
    const month = day.toISOString().slice(0, 7)
    if (month > last) return months
    if (!drills.some(({ run }) => run.file.started.startsWith(month))) {
      months.push(formatDate(day, { month: 'long', year: 'numeric' }))
    }
  }
}

const formatAuditDay = (date: string): string => formatDate(date, { dateStyle: 'medium' })
