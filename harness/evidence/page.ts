import { products } from '../cluster/vault/products.ts'
import { groupByKind, type Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { renderHtml, type Section } from '../report/section.ts'
import { type Html, html } from '../report/template.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { CorrectiveAction } from './corrective-actions.ts'

/** The head of an audit page. Such a page runs no script. */
export const AUDIT_HEAD = html`<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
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
@media print { body h2 { break-after: avoid; margin-top: 1.5rem } body :is(td, th) { padding-right: 0.75rem } }
@page { @bottom-right { content: "Page " counter(page) " of " counter(pages); font: 9px sans-serif } }</style>`

export const ACTION_COLUMNS = ['Finding', 'Corrective action', 'Owner', 'Due date']

export const tabulateAction = ({ failure, action, owner, due }: CorrectiveAction) =>
  [failure, action, owner, due].map((cell) => cell || 'not stated')

export const describeCode = ({ commit, isChanged }: RunFile['code']): string =>
  `vault-drill at commit ${commit}${isChanged ? ', with changes' : ''}`

/** Says whether the numbers of a run come from a sandbox, the real backups or a real cluster. */
export function describeOrigin({ kind, plan, verdict }: ScenarioRun): string {
  const release = verdict.version && `, ${products[verdict.product].title} ${verdict.version}`
  return `${kind.describeSubject?.(plan) ?? 'Sandbox'}${release}`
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
