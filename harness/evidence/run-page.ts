import { listRunSections, readSections } from '../report/content.ts'
import { renderResult } from '../report/html.ts'
import { buildOverview } from '../report/overview.ts'
import { renderHtml } from '../report/section.ts'
import { type Html, html, renderPage, renderTable } from '../report/template.ts'
import { describeMeasurement } from '../verdict/judge/judgement.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { ObjectiveResult } from '../verdict/record/verdict.ts'
import {
  ACTION_COLUMNS,
  AUDIT_HEAD,
  describeCode,
  describeOrigin,
  renderLimitations,
  tabulateAction,
} from './page.ts'
import type { Reviewed } from './review.ts'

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
  const answers = [
    [
      'How long did the restore of the cluster take (RTO)?',
      describeRestores(drill, 'recovery', 'application'),
    ],
    ['How much data does a restore lose (RPO)?', describeRestores(drill, 'rpo')],
    ['What was tested?', [...new Set(run.scenarios.map(describeOrigin))].join('; ')],
    ['Which system is in scope?', review.system || 'The review does not say.'],
  ]
  const body = html`<p class="about">${about}</p>
<h1><span class="result ${!isPartial && result}">${title}</span> <span>${sentence} ${counts}</span></h1>
<p>Operator: <b>${review.operator || 'none'}</b> · Approver: <b>${review.approver || 'none'}</b></p>
<p>These names are not verified here, because this page is written before anyone signs it.
<code>vault-drill evidence verify</code> shows whose keys have signed.
<a href="report.html">Report of the run</a> · <a href="review.md">Review</a></p>
${renderTable(['Question', 'Answer'], answers)}
${renderHtml(listRunSections(run))}
${scenarios}
<h2>Corrective actions</h2>
${renderTable(ACTION_COLUMNS, review.actions.map(tabulateAction)) || 'None.'}
${renderLimitations([run])}
<footer>The run: ${host.os}, ${host.engine}, ${host.cores} cores, ${describeCode(code)}.
This page: ${describeCode(writer)}.</footer>`
  return renderPage(`${title}: ${id}`, AUDIT_HEAD, body)
}

/** Quotes the results of the scenarios that restore a cluster. Those have an RTO and an RPO. */
function describeRestores({ run }: Reviewed, ...kinds: readonly ObjectiveResult['kind'][]) {
  const lines = run.scenarios.flatMap(({ plan, verdict: { name, result, objectives } }) => {
    const planned = plan.objectives.map(({ kind }) => kind)
    if (!planned.includes('recovery') || !planned.includes('rpo') || result === 'error') return []
    // If the run ended before its restore, no write was lost, but no time was measured either.
    return objectives
      .filter(({ kind, isInformational }) => kinds.includes(kind) && !isInformational)
      .filter((each) => each.result !== 'met' || each.unit === 'ms')
      .map(
        (each) =>
          html`<div>${each.label}: ${describeMeasurement(each)}, ${each.result}<small>${name}: ${result}</small></div>`,
      )
  })
  return lines.length > 0 ? lines : 'Not measured: no scenario of this run has judged it.'
}
