import { listRunSections, readSections } from '../report/content.ts'
import { renderResult } from '../report/html.ts'
import { buildOverview } from '../report/overview.ts'
import { renderHtml } from '../report/section.ts'
import { type Html, html, renderPage, renderTable } from '../report/template.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import { listOpenActions } from './corrective-actions.ts'
import {
  AUDIT_HEAD,
  describeCode,
  listAuditAnswers,
  renderActions,
  renderAnswers,
  renderLimitations,
} from './page.ts'
import type { Reviewed } from './review.ts'
import { ABOUT_STANDARDS, STANDARDS, supportsStandard } from './standards.ts'

/**
 * Renders `evidence.html`, the page about one run that an auditor reads first.
 * @param writer the version of vault-drill that writes the page
 */
export async function renderRunPage(drill: Reviewed, writer: RunFile['code']): Promise<string> {
  const { run, review } = drill
  const { result, isPartial, title, sentence, counts, about, rows } = buildOverview(run)
  const { id, host, code } = run.file
  const scenarios: Html[] = []
  for (const { scenario, name, result } of rows) {
    const { title, because } = scenario.verdict
    scenarios.push(html`<h2>${renderResult(result)} ${name} <small>${title}</small></h2>
${result !== 'passed' && html`<p>${because}</p>`}
${renderHtml(await readSections(scenario))}`)
  }
  const supported = STANDARDS.filter((standard) => supportsStandard(standard, drill))
  const others = STANDARDS.filter((standard) => !supported.includes(standard))
  const standards = supported.map(({ name, requires, shown, needs }) => {
    return [name, requires, shown, needs.map(({ where }) => html`<code>${where}</code> `)]
  })
  const body = html`<p class="about">${about}</p>
<h1><span class="result ${!isPartial && result}">${title}</span> <span>${sentence} ${counts}</span></h1>
<p>Operator: <b>${review.operator || 'none'}</b> · Approver: <b>${review.approver || 'none'}</b></p>
<p>These names are not verified here, because this page is written before anyone signs it.
<code>./drill evidence verify</code> shows whose keys have signed.
<a href="report.html">Report of the run</a> · <a href="review.md">Review</a></p>
${renderAnswers(listAuditAnswers([drill], listOpenActions([drill]).length))}
${renderHtml(listRunSections(run))}
${scenarios}
<h2>Corrective actions</h2>
${renderActions(review.actions)}
${renderLimitations([run])}
<h2>Evidence for standards and regulations</h2>
<p>${ABOUT_STANDARDS}</p>
${renderTable(['Standard', 'Requirement', 'This record shows', 'Fields'], standards)}
<p>This record is not evidence for ${others.map(({ name }) => name).join('; ')}.</p>
<footer>The run: ${host.os}, ${host.engine}, ${host.cores} cores, ${describeCode(code)}.
This page: ${describeCode(writer)}.</footer>`
  return renderPage(`${title}: ${id}`, AUDIT_HEAD, body)
}
