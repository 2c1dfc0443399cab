import { formatMs } from '../lib/time.ts'
import { type Html, html } from '../report/template.ts'
import { formatDay, type Period, type Row } from './audit.ts'

/** The plot within the picture, in its units. The margins hold the labels. */
const PLOT = { left: 8, right: 332, top: 16, bottom: 96 }

/** Draws the times that the runs of a period have measured for a row, against their limit. */
export function renderTrend({ title, results }: Row, { since, until }: Period): Html | false {
  const points = results.filter(
    ({ valueMs, status }) => valueMs !== undefined || status === 'not met',
  )
  const values = results.flatMap(({ valueMs }) => valueMs ?? [])
  const limitMs = results.findLast((each) => each.limitMs !== undefined)?.limitMs
  if (limitMs === undefined || values.length === 0) return false
  const [lowestMs, highestMs] = [Math.min(...values), Math.max(...values)]
  const { left, right, top, bottom } = PLOT
  const periodMs = Date.parse(until) - Date.parse(since) || 1
  const x = (day: string) =>
    (left + ((right - left) * (Date.parse(day) - Date.parse(since))) / periodMs).toFixed(1)
  const y = (ms: number) =>
    (bottom - ((bottom - top) * ms) / Math.max(limitMs, highestMs)).toFixed(1)
  // A miss differs in shape too, because reports are printed in black and white. A failure
  // without a time lies on the limit.
  const marks = points.map(({ day, valueMs = limitMs, status }) =>
    status === 'met'
      ? html`<circle class="met" cx="${x(day)}" cy="${y(valueMs)}" r="2"/>`
      : html`<path class="missed" d="M${x(day)} ${y(valueMs)}m-3 -3l6 6m0 -6l-6 6"/>`,
  )
  const range = [...new Set([lowestMs, highestMs].map(formatMs))].join(' to ')
  const misses =
    points.some(({ status }) => status !== 'met') && ' A cross is a run that did not pass.'
  return html`<figure><figcaption><b>${title}</b>: ${range}.${misses}</figcaption>
<svg viewBox="0 0 340 112" role="img" aria-label="${title} of each run, against the limit of ${formatMs(limitMs)}">
<path class="axis" d="M${left} ${bottom}H${right}"/><path class="limit" d="M${left} ${y(limitMs)}H${right}"/>
<text x="${left}" y="${y(limitMs)}" dy="-4">limit ${formatMs(limitMs)}</text>${marks}
<text x="${left}" y="108">${formatDay(since)}</text><text x="${right}" y="108" text-anchor="end">${formatDay(until)}</text></svg></figure>`
}
