import { escapeMarkdown as escaped } from '../lib/escape.ts'
import { findTimeOrigin } from '../verdict/judge/timeline.ts'
import { isPass } from '../verdict/record/run-file.ts'
import { listEntrySections } from './action-entry.ts'
import { listCaveatSections, listRunSections, readSections } from './content.ts'
import { describeFigure, type Figure, MEASURES } from './figures.ts'
import { formatOffset, listMoments } from './moments.ts'
import { drawSparkline } from './news.ts'
import { buildOverview, type OverviewRow } from './overview.ts'
import { type Run, readEvents } from './read-run.ts'
import { renderMarkdown, renderMarkdownTable, type Section } from './section.ts'

/** How many scenarios are shown in detail. GitHub limits a job summary to 1 MiB. */
const MAX_DETAILED = 50

/** Renders the summary of a CI job. Only scenarios that did not pass have a list of events. */
export async function renderMarkdownReport(run: Run): Promise<string> {
  const { result, title, sentences, counts, about, rows, failures } = buildOverview(run)
  const columns = ['Scenario', ...MEASURES, 'Trend', 'Reproduce']
  const blocks = [
    `## ${MARKS[result]} ${escaped(title)}`,
    ...renderMarkdown([{ paragraphs: [sentences.join(' '), counts, about] }]),
    ...failures
      .slice(0, MAX_DETAILED)
      .flatMap(({ names, because, failure, ...row }) => [
        `### ${MARKS[row.result]} ${escaped(names)}`,
        ...renderMarkdown([{ paragraphs: [because] }, ...failure]),
      ]),
    ...renderMarkdown(listEntrySections(run)),
    ...(failures.length > 0 ? ['### All scenarios'] : []),
    renderMarkdownTable(columns, rows.map(formatOverviewRow)),
    ...renderMarkdown(listRunSections(run)),
  ]
  for (const [i, row] of rows.entries()) {
    const { caveats } = row.scenario.verdict
    const sections = i < MAX_DETAILED ? await readDetails(row) : listCaveatSections(caveats)
    const body = renderMarkdown(sections)
    if (body.length > 0) blocks.push(`### ${MARKS[row.result]} ${escaped(row.name)}`, ...body)
  }
  return `${blocks.join('\n\n')}\n`
}

async function readDetails({ scenario, result }: OverviewRow): Promise<readonly Section[]> {
  const { timeline } = scenario.verdict
  const moments = isPass(result)
    ? []
    : listMoments(timeline, await readEvents(scenario), scenario.kind)
  const rows = moments.map(({ at, text }) => [formatOffset(at - findTimeOrigin(timeline)), text])
  const events = { title: 'Events', isFolded: true, columns: ['Time', 'Event'], rows }
  return [...(await readSections(scenario)), events]
}

/** Markdown has no colours, so these marks show the result. */
const MARKS = {
  passed: '✅',
  flaky: '🔁',
  noisy: '〰️',
  failed: '❌',
  error: '❌',
  inconclusive: '⚠️',
  unfinished: '⚠️',
}

function formatOverviewRow({ result, name, because, news, ...row }: OverviewRow): string[] {
  const { figures, command, server = '' } = row
  const labels = [
    ...(isPass(result) && result !== 'passed' ? [result] : []),
    news.text ?? [],
  ].flat()
  const what = labels.length === 0 ? '' : `**${escaped(labels.join(', '))}:** `
  const other = figures.other
    ? `<br>${escaped(figures.other.label)}: ${formatFigure(figures.other)}`
    : ''
  const title = `${MARKS[result]} **${escaped(name)}** ${escaped(server)}<br>${what}${escaped(because)}${other}`
  const trend = drawSparkline(news.recent.flatMap(({ recoveryMs }) => recoveryMs ?? []))
  const cells = MEASURES.map((measure) => formatFigure(figures.measures[measure]))
  return [title, ...cells, trend, formatCode(command)]
}

const formatFigure = (figure: Figure | undefined): string =>
  figure === undefined ? '' : escaped(describeFigure(figure))

/** Formats code. A backtick would end a code span, and a pipe the table cell, so these need HTML. */
const formatCode = (text: string): string =>
  /^[\w ./:=,@'-]*$/.test(text) ? `\`${text}\`` : `<code>${escaped(text)}</code>`
