/** The parts of the HTML report that show results at a glance: tiles, and one line for each scenario. */

import { formatDate, formatMs } from '../lib/time.ts'
import { listHeadlinePhrases } from '../verdict/caveats.ts'
import {
  type Figure,
  hasMeasures,
  isUnmet,
  listFootnotes,
  MEASURES,
  markValue,
  pickWorstFigure,
} from './figures.ts'
import type { News } from './news.ts'
import { type OverviewRow, RESULT_MARKS, type Result, resultNames } from './overview.ts'
import { type Html, html } from './template.ts'

/** More scenarios than this get a filter. */
const FEW = 10

/** Renders a result as a coloured word, or as another text in its colour. */
export const renderResult = (result: Result, text = resultNames[result]): Html =>
  html`<span class="result ${result}">${text}</span>`

const FIGURE_MARKS = { met: '✓', missed: '✗', inconclusive: '?', informational: '·' }

/** Renders a tile for each figure: the number, its limit, and how much of the limit it has used. */
export const renderTiles = (figures: readonly Figure[]): Html | false =>
  figures.length > 0 &&
  html`<ul class="tiles" style="--count:${figures.length}">${figures.map(renderTile)}</ul>`

function renderTile({ label, result, value, limit, used, note }: Figure): Html {
  const gauge = limit !== undefined && used !== undefined && Math.min(100, Math.ceil(100 * used))
  return html`<li class="${result}"><span><span role="img" aria-label="${result}">${FIGURE_MARKS[result]}</span> <b>${label}</b></span>
    <strong class="${value.length > 12 ? 'wordy' : ''}">${value}</strong>
    ${limit && html`<small>limit ${limit}</small>`}${note && html`<small>${note}</small>`}
    ${gauge !== false && html`<i class="gauge" style="--used:${gauge}%"></i>`}</li>`
}

/**
 * Renders a tile for each measure of a run, with the scenario that came closest to its limit. A
 * further tile has the worst result that those measures do not show.
 */
export function renderWorstTiles(rows: readonly OverviewRow[]): Html | false {
  const unmet = rows.flatMap(({ name, figures: { other } }) =>
    other && isUnmet(other) ? { ...other, label: `${other.label}: ${name}` } : [],
  )
  const byMeasure = MEASURES.map((measure) =>
    rows.flatMap(({ name, figures }) => {
      const figure = figures.measures[measure]
      return figure && !figures.other ? { ...figure, label: `${measure}: ${name}` } : []
    }),
  )
  const worst = [unmet, ...byMeasure].flatMap((all) => pickWorstFigure(all) ?? [])
  return (
    worst.length > 0 &&
    html`<p class="about">The results that are closest to their limits, or beyond them:</p>${renderTiles(worst)}`
  )
}

/** Renders one line for each scenario. The column of trends needs earlier runs. */
export function renderOverview(rows: readonly OverviewRow[]): Html {
  const hasTrends = rows.some(({ news }) => news.recent.length > 1 || news.text !== undefined)
  const hasSeveralServers = new Set(rows.map(({ scenario }) => scenario.verdict.product)).size > 1
  const renderRow = (row: OverviewRow) => {
    const { scenario, result, name, server, because, figures, news, tookMs } = row
    const [{ folder }, { title, caveats }] = [scenario.entry, scenario.verdict]
    const gaps = listHeadlinePhrases(caveats).join('; ')
    return html`<tr data-folder="${folder}" data-result="${result}" data-words="${name} ${title} ${server} ${because}">
  <td><span class="result ${result}" role="img" aria-label="${resultNames[result]}">${RESULT_MARKS[result]}</span>
    <a href="#${folder}" title="${title}">${name}</a> ${hasSeveralServers && html`<small>${server}</small>`}
    ${figures.other && hasMeasures(figures) && html`<br>${renderOther(figures.other)}`}
    ${gaps && html`<br><small>${gaps}</small>`}</td>
  ${renderFigureCells(figures)}
  <td class="duration">${formatMs(tookMs)}</td>
  ${hasTrends && html`<td>${renderTrend(news)}${news.text && html`<small>${news.text}</small>`}</td>`}
</tr>`
  }
  const columns = ['Scenario', ...MEASURES.map((each) => `${each} / limit`), 'Duration']
  return html`${rows.length > FEW && renderFilter(rows)}<table class="overview">
  <thead><tr>${[...columns, ...(hasTrends ? ['Earlier runs'] : [])].map((name) => html`<th>${name}</th>`)}</tr></thead>
  <tbody>${rows.map(renderRow)}</tbody>
</table><p class="footnote">${listFootnotes(rows.map(({ figures }) => figures)).join('; ')}</p>`
}

function renderFilter(rows: readonly OverviewRow[]): Html {
  const buttons = [...Map.groupBy(rows, ({ result }) => result)].map(
    ([result, { length }]) =>
      html`<button value="${result}" aria-pressed="false">${renderResult(result)} ${length}</button>`,
  )
  return html`<p class="filters">${buttons}
    <input class="filter" type="search" placeholder="Filter: kms, vault 2.0.1" aria-label="Filter"></p>`
}

function renderFigureCells(figures: OverviewRow['figures']): readonly Html[] {
  const { measures, other } = figures
  if (other && !hasMeasures(figures))
    return [html`<td colspan="${MEASURES.length}">${renderOther(other)}</td>`]
  return MEASURES.map((measure) => {
    const figure = measures[measure]
    return figure ? html`<td data-name="${measure}">${renderFigure(figure)}</td>` : html`<td></td>`
  })
}

const renderOther = (figure: Figure): Html => html`${figure.label}: ${renderFigure(figure)}`

function renderFigure(figure: Figure): Html {
  const { result, limit, note } = figure
  return html`<strong class="${result}" title="${note}">${markValue(figure)}</strong>${limit && html` <small>/ ${limit}</small>`}`
}

/** Renders a bar for each recent run. Its colour is the result, and its height the recovery time. */
function renderTrend({ recent }: News): Html | false {
  const longestMs = Math.max(1, ...recent.map(({ recoveryMs = 0 }) => recoveryMs))
  const bars = recent.map(({ result, started, recoveryMs }) => {
    const day = started && formatDate(started, { day: 'numeric', month: 'short' })
    const text = `${day}: ${result}${recoveryMs ? `, ${formatMs(recoveryMs)} measured` : ''}`
    const height = recoveryMs ? Math.ceil((100 * recoveryMs) / longestMs) : 40
    return html`<i class="${result}" style="--height:${height}%" title="${text}"></i>`
  })
  const results = recent.map(({ result }) => result).join(', ')
  return (
    recent.length > 1 && html`<span class="trend" role="img" aria-label="${results}">${bars}</span>`
  )
}
