import { readCodeVersion } from '../lib/code-version.ts'
import { count } from '../lib/count.ts'
import { toSentence } from '../lib/sentence.ts'
import { listCaveatSections } from '../report/content.ts'
import { buildOverview } from '../report/overview.ts'
import type { Run } from '../report/read-run.ts'
import { renderHtml } from '../report/section.ts'
import { encodeLink, type Html, html, renderPage, renderTable } from '../report/template.ts'
import { isRoutine } from '../verdict/caveats.ts'
import { describePerson, hashChecksumFile } from '../verdict/record/signature.ts'
import {
  type Audit,
  describeDuty,
  formatDay,
  getDay,
  type Row,
  type Sample,
  summarizeAudit,
} from './audit.ts'
import type { Finding } from './corrective-actions.ts'
import { countsAsEvidence } from './drills.ts'
import {
  ACTION_COLUMNS,
  describeOrigin,
  listLimitations,
  tabulateAction,
} from './review-sections.ts'
import { ABOUT_STANDARDS, listClauses } from './standards.ts'
import type { VerifiedRun } from './verify.ts'

type Options = {
  /** Returns the folder of a run, relative to the page. */
  readonly locate: (run: Run) => string
  /** Whether the runs were verified with a list of allowed signers. */
  readonly hasSigners: boolean
  /** The version of vault-drill that writes the page. */
  readonly code?: Run['file']['code']
}

type Link = (drill: VerifiedRun) => Html

/** Renders the audit report: the table, and then the details that support it. */
export function renderAuditPage(audit: Audit, { locate, hasSigners, code }: Options): string {
  const { rows, runs, findings, period, policy } = audit
  const { title, sentence } = summarizeAudit(audit)
  const { commit, isChanged } = code ?? readCodeVersion()
  const when = `${formatDay(period.since)} to ${formatDay(period.until)}`
  const link: Link = (drill) => {
    const day = formatDay(getDay(drill))
    if (!countsAsEvidence(drill)) return html`${day} (not counted as signed)`
    if (drill.notCompared.length > 0) return html`${day} (only its raw files are verified)`
    return html`<a href="${encodeLink(locate(drill.run))}/report.html">${day}</a>`
  }
  const signed = runs.filter(countsAsEvidence)
  const listed = runs.filter(({ isSigned, run }) => {
    const { result, qualified } = buildOverview(run)
    return isSigned || result !== 'passed' || qualified.length > 0
  })
  const systems = [...new Set(signed.flatMap(({ review }) => review.system || []))]
  const cited = [...new Set(rows.flatMap((row) => row.evidence))]
  const clauses = listClauses(policy.standards, rows)
  const notes = [
    sentence,
    clauses.length > 0 &&
      `There is evidence for ${clauses.filter(({ row }) => row).length} of ${count(clauses.length, 'clause')} of the chosen standards.`,
    !hasSigners && 'The signers are not verified.',
  ]
  const standards = clauses.map(({ name, requires, shown, row }) => [
    name,
    requires,
    html`${row ? row.title : html`<b>No evidence</b>`}<small>${row ? 'Shown' : 'Needed in a met row'}: ${shown}</small>`,
  ])
  const body = html`<p class="about">Disaster recovery audit report · ${when} · System in scope: ${systems.join('; ') || 'not stated'}</p>
<h1><span class="result ${audit.isMet ? 'passed' : 'failed'}">${title}</span> <span>${notes.filter(Boolean).join(' ')}</span></h1>
<div class="audit">${renderTable(
    ['Requirement', 'Status', 'Latest result', 'Required drill', 'Evidence'],
    rows.map((row) => tabulateRow(row, link)),
  )}</div>
${renderPart('Requirements that no drill tests', ['Requirement', 'Source', 'Reason'], policy.untested)}
${renderPart(
  'Findings',
  ['Date', ...ACTION_COLUMNS, 'Status'],
  findings.map((each) => tabulateFinding(each, link)),
)}
${renderPart('Standards', ['Clause', 'It requires', 'Evidence'], standards)}
${clauses.length > 0 && html`<p>${ABOUT_STANDARDS}</p>`}
${renderPart(
  'Runs',
  ['Date', 'Run', 'Result', 'Operator', 'Approver'],
  listed.map((each) => tabulateRun(each, link, hasSigners)),
)}
${listed.length < runs.length && html`<p>Not listed: ${count(runs.length - listed.length, 'unsigned run')} that passed.</p>`}
${cited.length > 0 && html`<h2>What was tested and assumed</h2>${cited.map((each) => renderConditions(each, link, rows))}`}
<h2>Limitations</h2>${renderHtml(listLimitations(signed.map(({ run }) => run)))}
<footer>This report was written by vault-drill at commit ${commit}${isChanged && ', with changes'}. The report itself is not signed.</footer>`
  return renderPage(`Audit report, ${when}`, HEAD, body)
}

/** The audit report runs no script. */
const HEAD = html`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
<style>body h2 { display: block; margin: 2.5rem 0 0.75rem }
body > p + p, p + table, table + p { margin-top: 0.75rem }
li, p { max-width: 52rem }
td a { white-space: nowrap }
td a + small { display: block; white-space: normal; overflow-wrap: anywhere }
.audit table { table-layout: fixed; overflow-wrap: break-word; margin-bottom: 1rem }
.audit th:nth-child(2) { width: 12% }
.audit th:nth-child(3) { width: 34% }
.audit th:nth-child(4) { width: 14% }
footer { break-before: avoid }
.conditions { margin-top: 1rem; break-inside: avoid }
.conditions .part { margin: 0.5rem 0 0 1rem }
@media screen and (max-width: 40rem) { table { display: block; overflow-x: auto } body td { padding-right: 0.5rem } }
@media print { body h2 { break-after: avoid; margin-top: 1.5rem } body :is(td, th) { padding-right: 0.75rem } }</style>`

const renderPart = (title: string, ...[columns, rows]: Parameters<typeof renderTable>) =>
  rows.length > 0 && html`<h2>${title}</h2>${renderTable(columns, rows)}`

const tabulateRow = ({ title, demand, status, sentences, evidence }: Row, link: Link) => [
  html`<b>${title}</b><small>${[demand?.target && `Limit: ${demand.target}`, demand?.source?.replace(/^\S*\/(?=\S+\.ya?ml$)/, '')].filter(Boolean).join(' · ')}</small>`,
  html`<b class="${status === 'met' ? 'met' : 'missed'}">${status}</b>`,
  sentences.map((text) => html`<div>${text}</div>`),
  demand && describeDuty(demand, evidence[0]),
  evidence.map(
    ({ drill, scenario }) => html`${link(drill)}<small>${describeOrigin(scenario)}</small>`,
  ),
]

function tabulateFinding(finding: Finding<VerifiedRun>, link: Link) {
  const { drill, closedBy, wasRepeated } = finding
  const how = wasRepeated ? 'by a run that passed' : 'in a review, without a new run,'
  const status = closedBy
    ? html`<b class="met">closed</b> ${how} on ${link(closedBy)}`
    : html`<b class="inconclusive">open</b>`
  return [link(drill), ...tabulateAction(finding), status]
}

function tabulateRun(drill: VerifiedRun, link: Link, hasSigners: boolean) {
  const { run, review, notCompared } = drill
  const { result, title, qualified } = buildOverview(run)
  const counts = countsAsEvidence(drill)
  const notes = [
    ...qualified.map(({ name, because }) => `${name}: ${because}`),
    counts && `SHA-256 ${hashChecksumFile(run.folder).slice(0, 10)}…`,
    run.file.code.isChanged && 'A modified vault-drill made this run.',
    notCompared.length > 0 &&
      `Written by another version, and not verified: ${notCompared.join(', ')}`,
  ]
  return [
    link(drill),
    html`${run.file.suite ?? run.file.asked.join(', ')}<small>${[...new Set(run.scenarios.map(describeOrigin))].join('; ')}</small>`,
    html`<span class="${result}">${title}</span>${notes.map((note) => note && html`<small>${note}</small>`)}`,
    ...[review.operator, review.approver].map((person) =>
      counts && person ? describePerson(person, hasSigners) : 'none',
    ),
  ]
}

function renderConditions({ drill, scenario }: Sample, link: Link, rows: readonly Row[]): Html {
  // A second run in a row is the measurement that has replaced the assumed backup interval.
  const hasGaps = rows.some(
    ({ evidence }) => evidence.length > 1 && evidence[0]?.scenario === scenario,
  )
  const { name, title, data, caveats } = scenario.verdict
  // The setup of a real cluster is only what the project declares.
  const tested = scenario.kind.describeSubject ? [] : (scenario.plan.setup ?? [])
  const setup = tested.flatMap(({ part, value }) => {
    if (!value.startsWith('sha256:')) return `${part}: ${value}`
    return /^(host|restart)/.test(part) ? [] : `${part}: the team's own`
  })
  const facts = [title, [...setup, ...(data ? [`data: ${data.text}`] : [])].join('; ')]
  return html`<div class="conditions"><h3>${name}, ${link(drill)}</h3>
<p>${facts.filter(Boolean).map(toSentence).join(' ')}</p>
${renderHtml(listCaveatSections(caveats.filter((each) => !isRoutine(each) && !(hasGaps && each.code === 'rpo-assumed'))))}</div>`
}
