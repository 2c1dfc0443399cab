import { nameOfObjective } from '../judge/describe-objective.ts'
import { describeMeasurement } from '../judge/judgement.ts'
import { formatMs } from '../lib/time.ts'
import type { RunFile } from '../record/run-file.ts'
import { backupFacts } from '../report/backup-facts.ts'
import { manualStepsOf, overviewOf } from '../report/overview.ts'
import type { Run } from '../report/read-run.ts'
import { openCorrections } from './corrections.ts'
import {
  answersOf,
  correctionTable,
  describeCode,
  htmlPage,
  own,
  type Reviewed,
  table,
  text,
} from './page.ts'
import { ABOUT_REQUIREMENTS, isAnswered, REQUIREMENTS } from './requirements.ts'

/**
 * The page about one drill that an auditor reads first. What it does not show is the same for all
 * drills (`drill.md`) or rehearsals (`rehearsal.md`).
 * @param writer the harness that writes the page
 */
export function runPage(drill: Reviewed, writer: RunFile['code']): string {
  const { run, review } = drill
  const { result, isPartial, title, sentence, counts, about } = overviewOf(run)
  const { host, code } = run.file
  const facts = run.scenarios.flatMap(backupFacts).map((fact) => fact.map(text))
  const answered = REQUIREMENTS.filter((requirement) => isAnswered(requirement, drill))
  const others = REQUIREMENTS.filter((requirement) => !answered.includes(requirement))
  return htmlPage(
    `${title}: ${run.file.id}`,
    `<small>${text(about)}</small>

# <span class="result ${isPartial ? '' : result}">${title}</span> <span>${text(`${counts} ${sentence}`)}</span>

Operator: **${text(review.operator || 'nobody')}** · Approver: **${text(review.approver || 'nobody')}**

They have signed this page if \`./drill evidence verify\` says so. [Details of the run](report.html) ·
[Their review](review.md)

${table(
  ['Question', 'Answer'],
  answersOf([drill], openCorrections([drill])).map(([question, answer]) => [
    question,
    text(answer),
  ]),
)}

## Targets and results

${table(['Scenario', 'Target', 'Result', 'Measured', 'Source'], resultsOf(run))}

${facts.length > 0 ? `## The backup\n\n${table(['', ''], facts)}` : ''}

## What has to be corrected

${review.corrections.length === 0 ? 'Nothing.' : correctionTable(review.corrections)}

${facts.length > 0 ? own('rehearsal.md') : `## Steps that people do\n\n${describeSteps(run)}\n\n${own('drill.md')}`}

## Which requirements it is evidence for

${ABOUT_REQUIREMENTS}

${table(
  ['Requirement', 'It asks for', 'This record shows', 'Where'],
  answered.map(({ name, asksFor, shown, needs }) => [
    text(name),
    text(asksFor),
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

const resultsOf = ({ scenarios }: Run): readonly (readonly string[])[] =>
  scenarios.flatMap(({ entry, verdict }) => {
    const name = `**${text(entry.name)}** ${text(verdict.title)}`
    const objectives = verdict.objectives.filter(({ isInformational }) => !isInformational)
    if (objectives.length === 0) return [[name, 'none', entry.result, '', '']]
    return objectives.map((objective, i) => [
      i === 0 ? name : '',
      text(nameOfObjective(objective)),
      `<span class="${objective.result}">${objective.result}</span>`,
      text(describeMeasurement(objective)),
      text(objective.source),
    ])
  })

/** Who did them, or that nobody did. */
function describeSteps({ scenarios }: Run): string {
  const rows = manualStepsOf(scenarios).map(
    ({ scenario, procedure, number, title, asked = '', by, manualMs }): readonly string[] => {
      const assumed = manualMs === 0 ? '' : `; ${formatMs(manualMs)} are assumed for it`
      const done = by === undefined ? `not done${assumed}` : `done by ${by}`
      return [
        text(scenario),
        text(`${procedure}, step ${number}: ${title}`),
        text(asked),
        text(done),
      ]
    },
  )
  return rows.length === 0
    ? 'The runbook had no such step.'
    : table(['Scenario', 'Step', 'Who has to do it', 'Done'], rows)
}
