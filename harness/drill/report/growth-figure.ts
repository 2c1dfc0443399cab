import { formatBytes } from '../../lib/bytes.ts'
import { formatMs, seconds } from '../../lib/time.ts'
import type { ScenarioRun } from '../../report/run-kind.ts'
import type { Section } from '../../report/section.ts'
import { type Html, html } from '../../report/template.ts'
import type { Plan } from '../record/plan.ts'
import {
  ASSUMPTION,
  buildCurves,
  type Curve,
  describeCrossing,
  type Estimate,
  findCrossing,
  fitEstimate,
  REACH,
  tabulateCurve,
} from './growth.ts'

/** Lists a section for each curve: where it crosses its objective, a chart, and the numbers. */
export function listGrowthSections(scenarios: readonly ScenarioRun<Plan>[]): readonly Section[] {
  const sections = buildCurves(scenarios).map((curve) => ({
    title: curve.title,
    style: 'growth',
    paragraphs: [describeCrossing(curve)],
    figure: curve.points.length > 0 ? { html: drawCurve(curve) } : undefined,
    rows: tabulateCurve(curve),
  }))
  if (sections.length === 0) return []
  return [{ title: 'Recovery time by amount of data', paragraphs: [ASSUMPTION] }, ...sections]
}

/** The plot area inside the picture. */
const AREA = { left: 84, right: 500, top: 16, bottom: 220 }

/** Draws a curve. The size axis is logarithmic, because the crossing may be 100 times further out. */
function drawCurve(curve: Curve): Html {
  const { points, limitMs, ownBytes, title } = curve
  const estimate = fitEstimate(curve)
  const [smallest, largest] = [points[0]?.bytes ?? 1, points.at(-1)?.bytes ?? 1]
  const [from, to] = [smallest / 1.5, 1.5 * findAxisEnd(curve, estimate)]
  const topMs = 1.2 * Math.max(limitMs, ...points.map(({ ms }) => ms))
  const { left, right, top, bottom } = AREA
  const x = (bytes: number) =>
    toCoordinate(left, right, Math.log(bytes / from) / Math.log(to / from))
  const y = (ms: number) => toCoordinate(bottom, top, ms / topMs)
  const through = (all: readonly (readonly [number, number])[]) =>
    all.map(([bytes, ms]) => `${x(bytes)},${y(ms)}`).join(' ')
  const beyond = Array.from({ length: 81 }, (_, i) => largest * (to / largest) ** (i / 80))
  const line = (bound: 'low' | 'likely' | 'high') =>
    beyond.map((bytes) => [bytes, estimate?.(bytes)[bound] ?? 0] as const)
  const likely = line('likely').filter(([, ms]) => ms <= topMs)
  const hasOwn = ownBytes !== undefined && ownBytes > from && ownBytes < to
  return html`<svg viewBox="0 0 520 268" role="img" aria-label="${title}; the table below has the numbers">
      ${listTimeTicks(topMs).map((ms) => html`<path class="grid" d="M${left} ${y(ms)}H${right}"/><text x="${left - 6}" y="${y(ms) + 4}" text-anchor="end">${ms === 0 ? 0 : formatMs(ms)}</text>`)}
      ${listSizeTicks(from, to).map((bytes) => html`<path class="grid" d="M${x(bytes)} ${top}V${bottom}"/><text x="${x(bytes)}" y="${bottom + 16}" text-anchor="middle">${formatBytes(bytes)}</text>`)}
      ${estimate && html`<polygon class="range" points="${through([...line('high'), ...line('low').reverse()])}"/><polyline class="estimate" points="${through(likely)}"/>`}
      <path class="objective" d="M${left} ${y(limitMs)}H${right}"/>
      <text class="objective" x="${left + 6}" y="${y(limitMs) - 6}">target ${formatMs(limitMs)}</text>
      ${hasOwn ? html`<path class="own" d="M${x(ownBytes)} ${top}V${bottom}"/><text x="${x(ownBytes)}" y="${top - 4}" text-anchor="middle">your data</text>` : ''}
      <polyline class="measured" points="${through(points.map(({ bytes, ms }) => [bytes, ms]))}"/>
      ${points.map(({ bytes, ms }) => html`<circle cx="${x(bytes)}" cy="${y(ms)}" r="4"><title>${formatBytes(bytes)}: ${formatMs(ms)}</title></circle>`)}
      <text x="0" y="${bottom + 40}">Snapshot size, logarithmic. Dots: measured.${estimate && ' Dashed: estimate and range.'}</text>
    </svg>`
}

/** Returns the end of the size axis, which includes the crossing and the project's size. */
function findAxisEnd(curve: Curve, estimate: Estimate | undefined): number {
  const largest = curve.points.at(-1)?.bytes ?? 1
  if (estimate === undefined) return largest
  const { likely } = findCrossing(curve, estimate)
  const sizes = [10 * largest, 2 * likely, curve.ownBytes ?? 0].filter(Number.isFinite)
  return Math.min(REACH * largest, Math.max(...sizes))
}

/** Interpolates between two coordinates. A share above 1 is clamped. */
const toCoordinate = (from: number, to: number, share: number): number =>
  Math.round(10 * (from + (to - from) * Math.min(1, share))) / 10

const STEPS_MS = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600].map(seconds)

function listTimeTicks(topMs: number): readonly number[] {
  const stepMs = STEPS_MS.find((ms) => topMs / ms < 6) ?? topMs
  return Array.from({ length: Math.floor(topMs / stepMs) + 1 }, (_, i) => i * stepMs)
}

/** Returns ticks at 1, 10, 100 and so on, and also at 3, 30, 300 if there is room. */
function listSizeTicks(from: number, to: number): readonly number[] {
  const factors = to / from > 1000 ? [1] : [1, 3]
  return Array.from({ length: 16 }, (_, power) => factors.map((factor) => factor * 10 ** power))
    .flat()
    .filter((bytes) => bytes >= from && bytes <= to)
}
