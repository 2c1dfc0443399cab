import {
  endsOfGaps,
  gapsOf,
  originOf,
  type Points,
  pointsOf,
  utcOf,
} from '../judge/recovery-points.ts'
import { formatMs } from '../../lib/time.ts'
import type { AnyPlan } from '../../verdict/record/plan.ts'
import type { Event, Span } from '../../verdict/record/record.ts'
import { type Html, html } from '../../report/template.ts'

/** The period of `snapshot rpo`, in milliseconds since 1970. */
export type Period = Span & {
  readonly rpoMs: number
  readonly points: Points
}

/** `undefined` for other runs, and where the location could not be listed. */
export function periodOf(plan: AnyPlan, events: readonly Event[]): Period | undefined {
  const gap = plan.objectives.find((each) => each.kind === 'location' && each.measure === 'gap')
  if (gap?.kind !== 'location') return undefined
  const points = pointsOf(events, 'primary')
  if (points === undefined) return undefined
  const span = { from: points.now - gap.periodMs, to: points.now }
  return { ...span, rpoMs: gap.limitMs, points }
}

/** What a part of the timeline can show. */
export const TONES = {
  covered: 'within the RPO',
  unproven: 'not verified',
  gap: 'gap longer than the RPO',
  bad: 'bad file',
  none: 'before the oldest snapshot',
} as const

/** Divides the period into equal parts. Each has the worst thing in it, so a short gap stays visible. */
export function slotsOf(
  { from, to, rpoMs, points }: Period,
  length: number,
): readonly (keyof typeof TONES)[] {
  const { all, counted } = points
  const possible = endsOfGaps(points, from)
  const tooLong = (some: Points['all']) =>
    gapsOf(some, from, to).filter((gap) => gap.to - gap.from > rpoMs)
  const [certain, unproven] = [tooLong(possible), tooLong(counted)]
  const lastUndated = all.findLast(({ status }) => status === 'undated')?.time ?? 0
  const bad = all.filter(({ status }) => status === 'bad').map(({ time }) => Math.min(time, to))
  const stepMs = (to - from) / length
  return Array.from({ length }, (_, i) => {
    const [start, end] = [from + i * stepMs, to - (length - 1 - i) * stepMs]
    const overlaps = (gap: Span) => gap.from < end && gap.to > start
    if (bad.some((time) => start < time && time <= end)) return 'bad'
    if (end <= (possible[0]?.time ?? to)) return 'none'
    if (start >= lastUndated && certain.some(overlaps)) return 'gap'
    return unproven.some(overlaps) || end <= (counted[0]?.time ?? to) ? 'unproven' : 'covered'
  })
}

const SLOTS = 336
const MAX_ROWS = 20

/** The timeline of the period, with its gaps and bad files. `undefined` for other runs. */
export function locationFigure(plan: AnyPlan, events: readonly Event[]): Html | undefined {
  const period = periodOf(plan, events)
  if (period === undefined) return undefined
  const { from, to, rpoMs, points } = period
  const slots = slotsOf(period, SLOTS)
  const timeAt = (share: number) => utcOf(from + share * (to - from))
  const gaps = gapsOf(points.counted, from, to)
    .filter((gap) => gap.to - gap.from > rpoMs)
    .map(({ from: time, to }) => {
      return { time, text: `No verified snapshot for ${formatMs(to - time)}, until ${utcOf(to)}` }
    })
  const bad = points.all
    .filter(({ time, defect }) => defect !== undefined && time >= from)
    .map((point) => {
      const text = `${point.file.name} is ${point.defect?.is} (time from ${originOf(point)})`
      return { time: point.time, text }
    })
  const rows = [...gaps, ...bad].sort((a, b) => b.time - a.time)
  return html`<figure class="period">
  <h3>Snapshots of the last ${formatMs(to - from)}</h3>
  <div class="slots" role="img" aria-label="Timeline; the table below lists its gaps and bad files">${slots.map((tone, i) => html`<i class="slot-${tone}" title="${timeAt(i / SLOTS)}: ${TONES[tone]}"></i>`)}</div>
  <div class="ticks">${[0, 0.5, 1].map((share) => html`<small>${timeAt(share)}</small>`)}</div>
  <figcaption>${[...new Set(slots)].map((tone) => html`<small><i class="slot-${tone}"></i> ${TONES[tone]}</small>`)}</figcaption>
</figure>
${rows.length === 0 ? '' : html`<table class="compact"><thead><tr><th>Time</th><th>Gap or bad file${rows.length > MAX_ROWS ? ` (the newest ${MAX_ROWS} of ${rows.length})` : ''}</th></tr></thead><tbody>${rows.slice(0, MAX_ROWS).map(({ time, text }) => html`<tr><td>${utcOf(time)}</td><td>${text}</td></tr>`)}</tbody></table>`}`
}
