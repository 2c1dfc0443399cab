/** How a recovery time grows with the amount of data, in a run that has a scenario at several sizes. */

import { formatBytes } from '../../lib/bytes.ts'
import { formatMs } from '../../lib/time.ts'
import type { ScenarioRun } from '../../report/run-kind.ts'
import type { Section } from '../../report/section.ts'
import type { ObjectiveResult, Reason, Verdict } from '../../verdict/record/verdict.ts'
import type { Plan } from '../record/plan.ts'

type DrillRun = ScenarioRun<Plan>

type Point = {
  readonly bytes: number
  /** The upper bound of the measured recovery time. */
  readonly ms: number
  /** The time is too close to the limit to tell whether the objective is met. */
  readonly isClose?: boolean
}

/** The measured times by data size, for one objective, scenario and product. */
export type Curve = {
  /** For example, `full-restore on vault 2.0.1: RTO`. */
  readonly title: string
  readonly limitMs: number
  /** Sorted by size. */
  readonly points: readonly Point[]
  /** Sizes at which the scenario gave no valid time, and why. The smallest first. */
  readonly gaps: readonly {
    readonly bytes: number
    readonly because: string
    /** False if the run was inconclusive, or the host failed. */
    readonly hasFailed: boolean
  }[]
  /** The size of the project's data. */
  readonly ownBytes?: number | undefined
}

/** Verdict reasons that leave the measured time valid, because they only compare it to a limit. */
const LIMIT_REASONS: readonly Reason[] = [
  'slow-recovery',
  'limit-inside',
  'no-schedule',
  'old-loss',
]

/** Builds a curve for each timed objective that was measured at several sizes. */
export function buildCurves(scenarios: readonly DrillRun[]): readonly Curve[] {
  const sized = scenarios
    .filter((each) => getBytes(each) > 0)
    .sort((a, b) => getBytes(a) - getBytes(b))
  return [...Map.groupBy(sized, getSeriesKey).values()]
    .filter((runs) => new Set(runs.map(getBytes)).size > 1)
    .flatMap((runs) => {
      const { plan } = runs[0] as DrillRun
      const name = `${plan.name} on ${plan.product} ${plan.version}`
      const timed = runs.flatMap(({ verdict }) => verdict.objectives.filter(isTimed))
      return [...Map.groupBy(timed, ({ id }) => id).values()].flatMap(([objective]) =>
        objective ? buildCurve(`${name}: ${objective.label}`, objective, runs) : [],
      )
    })
}

/** Returns a key that is equal for runs that differ only in their amount of data. */
function getSeriesKey({ plan: { name, product, version, cluster, objectives } }: DrillRun): string {
  return JSON.stringify([name, product, version, { ...cluster, synthetic: undefined }, objectives])
}

const getBytes = ({ plan }: DrillRun): number => plan.cluster.synthetic?.bytes ?? 0

const isTimed = ({ kind, isInformational, limit }: ObjectiveResult): boolean =>
  (kind === 'recovery' || kind === 'repair') && !isInformational && limit !== undefined

/** Returns whether a run's only problem is a limit that it missed, or may have missed. */
function isAtMostSlow({ reasons, objectives, caveats }: Verdict): boolean {
  const blurred = objectives.filter((each) => each.reason === 'busy-host' && !each.isInformational)
  const hasDoubt = caveats.some(({ code }) => code === 'doubt')
  const isOfLimits = !hasDoubt && blurred.length > 0 && blurred.every(isTimed)
  return reasons.every((why) => LIMIT_REASONS.includes(why) || (why === 'busy-host' && isOfLimits))
}

function buildCurve(title: string, { id, limit = 0 }: ObjectiveResult, runs: readonly DrillRun[]) {
  const points: Point[] = []
  const gaps: Curve['gaps'][number][] = []
  for (const run of runs) {
    const { objectives, result, because } = run.verdict
    const { value: ms, hasEnded = true, reason } = objectives.find((each) => each.id === id) ?? {}
    const isValid = ms !== undefined && hasEnded && isAtMostSlow(run.verdict)
    const isClose = reason === 'limit-inside' || reason === 'busy-host'
    if (isValid) points.push({ bytes: getBytes(run), ms, isClose })
    else gaps.push({ bytes: getBytes(run), because, hasFailed: result === 'failed' })
  }
  return { title, limitMs: limit, points, gaps, ownBytes: runs[0]?.plan.projectBytes }
}

/** An estimate with its bounds, in milliseconds or in bytes. */
type Range = { readonly low: number; readonly likely: number; readonly high: number }

/** Estimates the time at a size beyond the measured ones. */
type Estimate = (bytes: number) => Range

/** Student's t for a 90 % interval, for 1 to 10 degrees of freedom. Higher degrees use the last. */
const T_90 = [6.31, 2.92, 2.35, 2.13, 2.02, 1.94, 1.89, 1.86, 1.83, 1.81]
/** The minimum uncertainty, as a share of the extrapolated growth, which may not stay linear. */
const UNCERTAIN_GROWTH = 0.25

/**
 * Fits a straight line by least squares. The range is its prediction interval.
 * @returns `undefined` with fewer than three sizes, after a failure at any size, or if the largest
 *   size gave no time
 */
export function fitEstimate({ points, gaps }: Curve): Estimate | undefined {
  const largest = points.at(-1)?.bytes ?? 0
  const hasEnough = new Set(points.map(({ bytes }) => bytes)).size >= 3
  if (!hasEnough || gaps.some(({ hasFailed, bytes }) => hasFailed || bytes > largest))
    return undefined
  const sum = (of: (point: Point) => number) => points.reduce((all, each) => all + of(each), 0)
  const { length } = points
  const [meanBytes, meanMs] = [sum(({ bytes }) => bytes) / length, sum(({ ms }) => ms) / length]
  const spread = sum(({ bytes }) => (bytes - meanBytes) ** 2)
  // More data never makes a recovery faster.
  const slope = Math.max(0, sum(({ bytes, ms }) => (bytes - meanBytes) * (ms - meanMs)) / spread)
  const lineAt = (bytes: number) => meanMs + slope * (bytes - meanBytes)
  const deviation = Math.sqrt(sum(({ bytes, ms }) => (ms - lineAt(bytes)) ** 2) / (length - 2))
  const t = T_90[Math.min(length - 2, T_90.length) - 1] as number
  const marginAt = (bytes: number) =>
    Math.max(
      t * deviation * Math.sqrt(1 + 1 / length + (bytes - meanBytes) ** 2 / spread),
      UNCERTAIN_GROWTH * slope * (bytes - largest),
    )
  const lowest = Math.max(0, lineAt(largest) - marginAt(largest))
  return (bytes) => ({
    low: Math.max(lowest, lineAt(bytes) - marginAt(bytes)),
    likely: lineAt(bytes),
    high: lineAt(bytes) + marginAt(bytes),
  })
}

/** Estimates extend to this multiple of the largest measured size. */
const REACH = 1000

/** Finds the sizes at which the estimate reaches the limit, or Infinity beyond {@link REACH}. */
function findCrossing({ points, limitMs }: Curve, estimate: Estimate): Range {
  const largest = points.at(-1)?.bytes ?? 0
  const first = (bound: keyof Range) => {
    for (let bytes = largest; bytes <= REACH * largest; bytes *= 1.005) {
      if (estimate(bytes)[bound] > limitMs) return Math.max(largest, Number(bytes.toPrecision(2)))
    }
    return Number.POSITIVE_INFINITY
  }
  return { low: first('high'), likely: first('likely'), high: first('low') }
}

/** Describes where the curve crosses its objective. */
export const describeCrossing = (curve: Curve): string =>
  [
    ...describeMeasured(curve),
    ...curve.gaps.map(({ bytes, because, hasFailed }) => {
      return `${hasFailed ? 'It fails' : 'No time'} at ${formatBytes(bytes)}: ${because}`
    }),
  ].join(' ')

function describeMeasured(curve: Curve): readonly string[] {
  const { gaps, limitMs, ownBytes = 0 } = curve
  const failsAt = gaps.find(({ hasFailed }) => hasFailed)?.bytes ?? Infinity
  const points = curve.points.filter(({ bytes }) => bytes < failsAt)
  const largest = points.at(-1)?.bytes
  if (largest === undefined) return []
  const target = `The target of ${formatMs(limitMs)}`
  const missed = points.find(({ ms }) => ms > limitMs)
  if (missed === undefined) {
    const beyond = failsAt === Infinity ? [describeEstimate(curve, largest)] : []
    const own = ownBytes > largest ? ` Your size, ${formatBytes(ownBytes)}, is not proven.` : ''
    return [`${target} is met up to ${formatBytes(largest)}.${own}`, ...beyond]
  }
  const met = points.findLast(({ bytes }) => bytes < missed.bytes)
  const at = `${missed.isClose ? 'too close to decide' : 'missed'} at ${formatBytes(missed.bytes)}`
  if (met === undefined) return [`${target} is ${at}, the smallest measured size.`]
  return [`${target} is met at ${formatBytes(met.bytes)}, and ${at}. Both were measured.`]
}

function describeEstimate(curve: Curve, largest: number): string {
  const estimate = fitEstimate(curve)
  if (estimate === undefined)
    return 'An estimate needs times at three sizes, including the largest.'
  const { low, likely, high } = findCrossing(curve, estimate)
  const reach = formatBytes(REACH * largest)
  if (Number.isFinite(likely)) {
    const to = Number.isFinite(high) ? formatBytes(high) : `more than ${reach}`
    return `Estimate: it is missed at about ${formatBytes(likely)} (range: ${formatBytes(low)} to ${to}).`
  }
  const earliest = Number.isFinite(low) ? ` (range: from ${formatBytes(low)})` : ''
  return `Estimate: it is not missed below ${reach}${earliest}.`
}

/** Returns rows of size, time and origin: first the measurements, then the estimates. */
export function tabulateCurve(curve: Curve): readonly (readonly [string, string, string])[] {
  const { points, ownBytes = 0 } = curve
  const largest = points.at(-1)?.bytes ?? 0
  const formatSize = (bytes: number) =>
    `${formatBytes(bytes)}${bytes === ownBytes ? ' (yours)' : ''}`
  const measured = points.map(
    ({ bytes, ms }) => [formatSize(bytes), formatMs(ms), 'measured'] as const,
  )
  const estimate = fitEstimate(curve)
  if (estimate === undefined) return measured
  const sizes = [...new Set([2 * largest, 4 * largest, 10 * largest, ownBytes])]
  const estimated = sizes
    .filter((bytes) => bytes > largest && bytes <= REACH * largest)
    .sort((a, b) => a - b)
    .map((bytes) => {
      const { low, likely, high } = estimate(bytes)
      const range = `estimate, range: ${formatMs(low)} to ${formatMs(high)}`
      return [formatSize(bytes), formatMs(likely), range] as const
    })
  return [...measured, ...estimated]
}

const ASSUMPTION =
  'An RTO includes the time assumed for manual steps and provisioning. An estimate extends a straight line. It assumes hosts like this one, with enough memory and disk, and no timeout or size limit that the measured sizes did not reach.'

/** Lists a section for each curve: where it crosses its objective, and a table of its times. */
export function listGrowthSections(scenarios: readonly ScenarioRun<Plan>[]): readonly Section[] {
  const sections = buildCurves(scenarios).map((curve) => ({
    title: curve.title,
    paragraphs: [describeCrossing(curve)],
    rows: tabulateCurve(curve),
  }))
  if (sections.length === 0) return []
  return [{ title: 'Recovery time by amount of data', paragraphs: [ASSUMPTION] }, ...sections]
}
