import { formatMs } from '../lib/time.ts'
import { backupFacts } from '../backup/report/snapshot-test.ts'
import { manualStepsOf, overviewOf } from '../report/overview.ts'
import { isMeasurement, type Run } from '../report/read-run.ts'
import { describeCaveat } from '../verdict/caveats.ts'
import { describeMeasurement } from '../verdict/judge/judgement.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import { describePerson } from '../verdict/record/signature.ts'
import { openCorrectiveActions } from './corrective-actions.ts'
import {
  actionTable,
  answersOf,
  answerTable,
  describeCode,
  htmlPage,
  limitationsOf,
  quantity,
  type Reviewed,
  table,
  text,
} from './page.ts'
import { ABOUT_STANDARDS, isEvidenceFor, STANDARDS } from './standards.ts'

/**
 * The page about one drill that an auditor reads first. What it does not show is the same for all
 * drills (`drill.md`) or snapshot tests (`snapshot-test.md`).
 * @param writer the version of vault-drill that writes the page
 */
export function runPage(drill: Reviewed, writer: RunFile['code']): string {
  const { run, review } = drill
  const { result, isPartial, title, sentence, counts, about } = overviewOf(run)
  const { host, code, notApplicable } = run.file
  const facts = run.scenarios.flatMap(backupFacts).map((fact) => fact.map(text))
  const supported = STANDARDS.filter((standard) => isEvidenceFor(standard, drill))
  const others = STANDARDS.filter((standard) => !supported.includes(standard))
  return htmlPage(
    `${title}: ${run.file.id}`,
    `<small>${text(about)}</small>

# <span class="result ${isPartial ? '' : result}">${text(title)}</span> <span>${text(`${sentence} ${counts}`)}</span>

Operator: **${text(review.operator || 'none')}** · Approver: **${text(review.approver || 'none')}**

These names are not verified here, because this page is written before anyone signs it.
\`./drill evidence verify\` shows whose keys have signed. [Report of the run](report.html) ·
[Review](review.md)

${answerTable(answersOf([drill], openCorrectiveActions([drill])))}

## Objectives

${table(['Scenario', 'Objective', 'Measured', 'Target', 'Result', 'Source'], resultsOf(run))}

${
  notApplicable
    ? `## Not applicable\n\n${table(
        ['Scenarios', 'Why they did not run'],
        notApplicable.map(({ scenarios, why }) => [text(scenarios.join(', ')), text(why)]),
      )}`
    : ''
}

${facts.length > 0 ? `## Snapshot\n\n${table(['', ''], facts)}` : ''}

${run.scenarios.flatMap(({ verdict }) => verdict.caveats.map((each) => `- ${text(describeCaveat(each))}`)).join('\n')}

## Corrective actions

${review.actions.length === 0 ? 'None.' : actionTable(review.actions)}

${describeLimits(run)}

## Evidence for standards and regulations

${ABOUT_STANDARDS}

${table(
  ['Standard', 'Requirement', 'This record shows', 'Fields'],
  supported.map(({ name, requires, shown, needs }) => [
    text(name),
    text(requires),
    text(shown),
    needs.map(({ where }) => `<code>${text(where)}</code>`).join(' '),
  ]),
)}

It is no evidence for ${text(others.map(({ name }) => name).join('; '))}.

<small>The run: ${text(`${host.os}, ${host.engine}, ${host.cores} cores`)}, ${describeCode(code)}.
This page: ${describeCode(writer)}.</small>
`,
  )
}

/** What this kind of run does not show. */
function describeLimits(run: Run): string {
  const isWatch = run.scenarios.some(({ plan }) => plan.watch)
  if (isWatch || isMeasurement({ run })) return limitationsOf([run])
  if (run.scenarios.some(({ plan }) => plan.backup)) return limitationsOf([run])
  return `## Manual steps\n\n${describeSteps(run)}\n\n${limitationsOf([run])}`
}

const resultsOf = ({ scenarios }: Run): readonly (readonly string[])[] =>
  scenarios.flatMap(({ entry, verdict }) => {
    const isTimed = verdict.objectives.some(({ unit }) => unit === 'ms')
    const data = isTimed && verdict.data ? `. Data: ${text(verdict.data.text)}` : ''
    const name = `**${text(entry.name)}** <small>${text(verdict.title)}${data}</small>`
    const objectives = verdict.objectives.filter(({ isInformational }) => !isInformational)
    if (objectives.length === 0) return [[name, 'none', '', '', entry.result, '']]
    return objectives.map((objective, i) => [
      i === 0 ? name : '',
      text(objective.label),
      text(describeMeasurement(objective)),
      quantity(objective.target),
      `<span class="${objective.result}">${objective.result}</span>`,
      text(objective.source ?? ''),
    ])
  })

/** Each manual step, and who did it. */
function describeSteps({ scenarios }: Run): string {
  const rows = manualStepsOf(scenarios).map(
    ({ scenario, procedure, number, title, asked = '', by, manualMs }): readonly string[] => {
      const assumed = manualMs === 0 ? '' : `; ${formatMs(manualMs)} assumed`
      const done = by === undefined ? `skipped${assumed}` : `done by ${describePerson(by)}`
      return [
        text(scenario),
        text(`${procedure}, step ${number}: ${title}`),
        text(asked),
        text(done),
      ]
    },
  )
  return rows.length === 0
    ? 'The procedures had no manual step.'
    : table(['Scenario', 'Step', 'Responsible', 'Status'], rows)
}
