import { escapeMarkdown as escaped } from '../lib/escape.ts'
import { describeCaveat } from '../verdict/caveats.ts'
import { describeNotApplicable } from '../verdict/record/run-header.ts'
import { ASSUMPTION, curvesOf, describeCrossing } from '../drill/report/growth.ts'
import { type Moment, momentsOf, relative, zeroOf } from './moments.ts'
import { sparkline } from './news.ts'
import { type Figure, type OverviewRow, overviewOf } from './overview.ts'
import { type Run, readEvents } from './read-run.ts'

/** GitHub takes 1 MiB for a job summary. */
const MAX_TIMELINES = 50

/** For the summary of a CI job: the first screen, and the events of what did not pass. */
export async function markdownReport(run: Run): Promise<string> {
  const { result, title, sentence, counts, about, rows } = overviewOf(run)
  const timelines: string[] = []
  for (const row of rows.slice(0, MAX_TIMELINES)) {
    if (row.result !== 'passed') timelines.push(await timelineOf(row))
  }
  return `## ${MARKS[result]} ${escaped(title)}

${escaped(sentence)}

${escaped(counts)}

${escaped(about)}

| Scenario | Recovery time (RTO) | Data loss (RPO) | Reproduce |
| --- | --- | --- | --- |
${rows.map(tableRow).join('\n')}

${[...growthIn(run), ...notApplicableIn(run), ...rows.flatMap(listCaveats), ...timelines].join('\n')}`
}

/** Markdown has no colours, so these marks show the result. */
const MARKS = { passed: '✅', failed: '❌', error: '❌', inconclusive: '⚠️', unfinished: '⚠️' }

function tableRow({ result, name, because, news, ...row }: OverviewRow): string {
  const { recovery, lostWrites, command, server = '' } = row
  const what = news.text === undefined ? '' : `**${escaped(news.text)}:** `
  const title = `${MARKS[result]} **${escaped(name)}** ${escaped(server)}<br>${what}${escaped(because)}`
  return `| ${title} | ${figure(recovery)} ${sparkline(news.recoveriesMs)} | ${figure(lostWrites)} | ${code(command)} |`
}

const figure = (value: Figure | undefined): string =>
  value === undefined
    ? 'not measured'
    : [value.measured, value.target, value.data]
        .flatMap((text) => (text ? escaped(text) : []))
        .join('<br>')

function growthIn(run: Run): readonly string[] {
  const items = curvesOf(run).map(
    (curve) => `- ${escaped(`${curve.title}. ${describeCrossing(curve)}`)}\n`,
  )
  if (items.length === 0) return []
  return [`**Recovery time by amount of data**\n\n${items.join('')}\n${ASSUMPTION}\n`]
}

function notApplicableIn({ file: { notApplicable } }: Run): readonly string[] {
  if (notApplicable === undefined) return []
  const items = notApplicable.map((each) => `- ${escaped(describeNotApplicable(each))}\n`)
  return [`**Not applicable**\n\n${items.join('')}`]
}

function listCaveats({ name, scenario }: OverviewRow): readonly string[] {
  const items = scenario.verdict.caveats.map((each) => `- ${escaped(describeCaveat(each))}\n`)
  return items.length === 0 ? [] : [`**${escaped(name)}**\n\n${items.join('')}`]
}

async function timelineOf({ name, scenario }: OverviewRow): Promise<string> {
  const { timeline } = scenario.verdict
  const zero = zeroOf(timeline)
  const line = ({ at, text }: Moment) => `| ${relative(at - zero)} | ${escaped(text)} |`
  return `<details><summary>Events of ${escaped(name)}</summary>

| Time | Event |
| ---: | --- |
${momentsOf(timeline, await readEvents(scenario))
  .map(line)
  .join('\n')}

</details>
`
}

/** A code span ends at a backtick, and its table cell at a bar. */
const code = (text: string): string =>
  /^[\w ./:=,@'-]*$/.test(text) ? `\`${text}\`` : `<code>${escaped(text)}</code>`
