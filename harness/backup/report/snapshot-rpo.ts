import chalk from 'chalk'
import { count } from '../../lib/count.ts'
import { formatMs } from '../../lib/time.ts'
import { toSeconds } from '../../report/metrics.ts'
import type { Metric, ScenarioRun } from '../../report/run-kind.ts'
import type { Section } from '../../report/section.ts'
import { type Html, html } from '../../report/template.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, Span } from '../../verdict/record/record.ts'
import {
  describeTimeSource,
  findRecoveryPoints,
  formatUtcMinute,
  listGapBoundaries,
  listGaps,
  type Points,
} from '../judge/recovery-points.ts'
import type { Protection } from '../record/listing.ts'

/** The period that `snapshot rpo` measures, in milliseconds since 1970. */
type Period = Span & { readonly rpoMs: number; readonly points: Points }

/** The states of a slot on the timeline. The marks differ even without colours. */
const STATES = {
  covered: { mark: chalk.green('█'), label: 'within the RPO' },
  unproven: { mark: chalk.yellow('?'), label: 'not verified' },
  gap: { mark: chalk.red('_'), label: 'gap longer than the RPO' },
  bad: { mark: chalk.red('x'), label: 'bad file' },
  none: { mark: chalk.dim('·'), label: 'before the oldest snapshot' },
}

const HTML_SLOTS = 336
const TERMINAL_SLOTS = 72
const MAX_ROWS = 20

/** Lists the sections of an RPO measurement: the timeline, and the protection of each S3 bucket. */
export const listRpoSections = (scenario: ScenarioRun, events: readonly Event[]): Section[] => [
  ...listPeriodSections(scenario, events),
  {
    title: 'Protection from deletion (not judged)',
    items: ofType(events, 'listing').flatMap(({ location, protection }) =>
      protection ? `${location}: ${describeProtection(protection)}` : [],
    ),
  },
]

/** Lists the timeline of the period, with its gaps and bad files, if the location was listed. */
function listPeriodSections({ plan }: ScenarioRun, events: readonly Event[]): Section[] {
  const rpo = plan.objectives.find((each) => each.kind === 'location' && each.measure === 'gap')
  const points = findRecoveryPoints(events, 'primary')
  if (rpo?.kind !== 'location' || points === undefined) return []
  const period = { from: points.now - rpo.periodMs, to: points.now, rpoMs: rpo.limitMs, points }
  const { from, to, rpoMs } = period
  const gaps = listGaps(points.counted, from, to)
    .filter((gap) => gap.to - gap.from > rpoMs)
    .map(({ from: time, to }) => {
      const text = `No verified snapshot for ${formatMs(to - time)}, until ${formatUtcMinute(to)}`
      return { time, text }
    })
  const bad = points.all
    .filter(({ time, defect }) => defect !== undefined && time >= from)
    .map((point) => {
      const text = `${point.file.name} is ${point.defect?.is} (time from ${describeTimeSource(point)})`
      return { time: point.time, text }
    })
  const rows = [...gaps, ...bad].sort((a, b) => b.time - a.time)
  const shown = rows.slice(0, MAX_ROWS).map(({ time, text }) => [formatUtcMinute(time), text])
  const more = rows.length > MAX_ROWS ? [['', `and ${rows.length - MAX_ROWS} older ones`]] : []
  return [
    {
      title: `Snapshots of the last ${formatMs(to - from)}`,
      figure: { html: drawAsHtml(period), lines: drawAsText(period) },
      columns: ['Time', 'Gap or bad file'],
      rows: [...shown, ...more],
    },
  ]
}

function drawAsHtml(period: Period): Html {
  const slots = dividePeriod(period, HTML_SLOTS)
  const timeAt = (share: number) => formatUtcMinute(period.from + share * (period.to - period.from))
  return html`<figure class="period">
  <div class="slots" role="img" aria-label="Timeline; the table below lists its gaps and bad files">${slots.map((state, i) => html`<i class="slot-${state}" title="${timeAt(i / HTML_SLOTS)}: ${STATES[state].label}"></i>`)}</div>
  <div class="ticks">${[0, 0.5, 1].map((share) => html`<small>${timeAt(share)}</small>`)}</div>
  <figcaption>${[...new Set(slots)].map((state) => html`<small><i class="slot-${state}"></i> ${STATES[state].label}</small>`)}</figcaption>
</figure>`
}

function drawAsText(period: Period): readonly string[] {
  const slots = dividePeriod(period, TERMINAL_SLOTS).map((state) => STATES[state])
  const [from, to] = [formatUtcMinute(period.from), formatUtcMinute(period.to)]
  return [
    slots.map(({ mark }) => mark).join(''),
    `${from}${to.padStart(TERMINAL_SLOTS - from.length)}`,
    [...new Set(slots)].map(({ mark, label }) => `${mark} ${label}`).join('   '),
  ]
}

/** Divides the period into equal slots. A slot shows its worst state, so short gaps stay visible. */
function dividePeriod(
  { from, to, rpoMs, points }: Period,
  length: number,
): readonly (keyof typeof STATES)[] {
  const { all, counted } = points
  const possible = listGapBoundaries(points, from)
  const tooLong = (some: Points['all']) =>
    listGaps(some, from, to).filter((gap) => gap.to - gap.from > rpoMs)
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

function describeProtection({ versioning, objectLock, defaultRetention }: Protection): string {
  const describe = (state: Protection['versioning'], permission: string) =>
    ({
      enabled: 'enabled',
      suspended: 'suspended',
      disabled: 'not enabled',
      denied: `unknown, because these credentials may not ask (${permission})`,
      unsupported: 'unknown, because the store does not implement the request',
      unknown: 'unknown, because the store gave no usable response',
    })[state]
  const retention = defaultRetention
    ? `, with a default retention of ${count(defaultRetention.days, 'day')} in ${defaultRetention.mode} mode`
    : ', without a default retention'
  return [
    `versioning is ${describe(versioning, 's3:GetBucketVersioning')}`,
    `Object Lock is ${describe(objectLock, 's3:GetBucketObjectLockConfiguration')}${objectLock === 'enabled' ? retention : ''}`,
  ].join('; ')
}

const findMeasure = ({ verdict }: ScenarioRun, measure: string) =>
  verdict.objectives.find(({ id }) => id === measure)

/** The durations of `snapshot rpo`: the measure, the name of its metric, and the help text. */
const MEASURES = [
  ['age', 'backup_age', 'Age of the newest snapshot at the time of the run.'],
  ['gap', 'backup_gap', 'Longest time without a snapshot in the period: the measured RPO.'],
  ['copy-lag', 'backup_copy_lag', 'Age of the oldest snapshot that has not been copied yet.'],
  ['retention', 'backup_retention', 'How far the snapshots reach back.'],
] as const

export const RPO_METRICS: readonly Metric[] = [
  ...MEASURES.flatMap(([measure, name, help]): readonly Metric[] => [
    { name: `${name}_seconds`, help, read: (run) => toSeconds(findMeasure(run, measure)?.value) },
    {
      name: `${name}_target_seconds`,
      help: `The target for ${name}_seconds.`,
      read: (run) => toSeconds(findMeasure(run, measure)?.limit),
    },
  ]),
  {
    name: 'backup_bad_files',
    help: 'Files of the backup job in the period that are not usable snapshots.',
    read: (run) => findMeasure(run, 'files')?.value,
  },
]
