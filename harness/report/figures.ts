/** Chooses the numbers that a reader sees first, and shortens them for a tile or a table cell. */

import { formatMs } from '../lib/time.ts'
import { formatShare } from '../verdict/judge/judgement.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { ObjectiveResult, Verdict } from '../verdict/record/verdict.ts'
import type { ScenarioRun } from './run-kind.ts'

/** A measured value beside its limit. */
export type Figure = {
  readonly label: string
  readonly result: ObjectiveResult['result'] | 'informational'
  /** A short text. Of an interval, it has only the upper bound. */
  readonly value: string
  readonly limit?: string | undefined
  /** The share of the limit that the value has used. It is unset without a maximum. */
  readonly used?: number | undefined
  /** Whether a part of the value was assumed. */
  readonly isAssumed?: boolean
  /** What qualifies the value, such as `5 min of it assumed`. */
  readonly note?: string | undefined
}

/** The columns of an overview. */
export const MEASURES = ['Failover', 'RTO', 'RPO', 'p99'] as const
type Measure = (typeof MEASURES)[number]

export type MainFigures = {
  /** The worst result for each measure that the scenario has. */
  readonly measures: Readonly<Partial<Record<Measure, Figure>>>
  /** The first objective of a scenario that has none of those measures. */
  readonly other: Figure | undefined
}

/** Finds the numbers of a scenario for an overview. After an error of the harness, there are none. */
export function findMainFigures({
  plan,
  verdict,
}: Pick<ScenarioRun, 'plan' | 'verdict'>): MainFigures {
  const { main, checks } = groupObjectives(verdict)
  const shown = verdict.result === 'error' ? [] : [...main, ...listUnenforced(verdict), ...checks]
  const byMeasure = Map.groupBy(shown, ({ id }) => {
    const planned = plan.objectives.find((each) => each.id === id)
    return planned && findColumn(planned)
  })
  const measures = MEASURES.flatMap((measure) => {
    const worst = pickWorstFigure(byMeasure.get(measure)?.map(toFigure) ?? [])
    return worst === undefined ? [] : [[measure, worst] as const]
  })
  const first = shown.find((each) => !isSentence(each))
  const other = measures.length === 0 && first ? toFigure(first) : undefined
  return { measures: Object.fromEntries(measures), other }
}

function findColumn(objective: Objective): Measure | undefined {
  switch (objective.kind) {
    case 'recovery':
      if (objective.isFailover) return 'Failover'
      return objective.includesManualSteps ? 'RTO' : undefined
    case 'rpo':
      return 'RPO'
    case 'latency':
      return objective.percentile === 99 && !objective.operation ? 'p99' : undefined
    default:
      return undefined
  }
}

const RANKS = { missed: 0, inconclusive: 1, met: 2, informational: 3 }

/** Returns the figure with the worst result. Among equal results, the closest to its limit wins. */
export const pickWorstFigure = <Each extends Figure>(all: readonly Each[]): Each | undefined =>
  all.toSorted((a, b) => RANKS[a.result] - RANKS[b.result] || (b.used ?? 0) - (a.used ?? 0))[0]

/**
 * Lists the figures for the tiles of a scenario. A failure without a number gets a tile too, so that
 * the tiles of a failed scenario are never all green.
 */
export function listTileFigures(verdict: Verdict): readonly Figure[] {
  // After an error of the harness, "no outage" would say nothing about the cluster.
  if (verdict.result === 'error') return []
  const { main } = groupObjectives(verdict)
  const figures = listNumbers(verdict).map(toFigure)
  const { length } = main.filter((each) => isSentence(each) && each.result === 'missed')
  const hasEndedEarly = verdict.result === 'failed' && verdict.cause?.hasEndedRun
  return [
    ...(length > 0 ? [{ label: 'Checks', value: `${length} failed` }] : []),
    ...(length === 0 && hasEndedEarly ? [{ label: 'Scenario', value: 'ended early' }] : []),
  ]
    .map((each): Figure => ({ ...each, result: 'missed' }))
    .concat(figures)
}

/** Lists the objectives of a scenario whose number a reader sees first. */
export const listNumbers = (verdict: Verdict): readonly ObjectiveResult[] => [
  ...groupObjectives(verdict).main.filter((each) => !isSentence(each)),
  ...listUnenforced(verdict),
]

/** Lists the informational limits that are the only ones for their measure, such as a default SLO. */
const listUnenforced = ({ objectives }: Verdict): readonly ObjectiveResult[] =>
  objectives.filter(
    ({ label, target }) =>
      target !== undefined &&
      objectives.every((each) => each.isInformational || each.label !== label),
  )

/** Shortens the result of an objective. */
export function toFigure(objective: ObjectiveResult): Figure {
  const { id, kind, label, result, target, value, limit, assumedMs, undisturbed, unit } = objective
  const hasMaximum = limit && value !== undefined && unit !== 'count' && id !== 'retention'
  const notes = [
    objective.isInformational ? `informational, ${result}` : [],
    kind === 'restore' ? 'one server; not an RTO' : [],
    kind === 'snapshot-age' && target === undefined ? 'not judged without a limit' : [],
    assumedMs ? `${formatMs(assumedMs)} of it assumed` : [],
    undisturbed === undefined ? [] : `${formatNumber(undisturbed, unit)} in undisturbed seconds`,
  ]
  return {
    label,
    result: objective.isInformational ? 'informational' : result,
    isAssumed: Boolean(assumedMs),
    value: shorten(objective),
    limit: target,
    used: hasMaximum ? value / limit : undefined,
    note: notes.flat().join('; ') || undefined,
  }
}

/** Returns a text such as `5 min 40 s (limit 30 min; 5 min of it assumed)`. */
export function describeFigure({ value, limit, note }: Figure): string {
  const about = [limit && `limit ${limit}`, note].filter(Boolean).join('; ')
  return about === '' ? value : `${value} (${about})`
}

/** Returns the value for a table, which has no room for a note. */
export const markValue = ({ value, isAssumed }: Figure): string => `${value}${isAssumed ? '*' : ''}`

/** Returns the footnote that explains the mark of {@link markValue}, if a table needs it. */
export const listFootnotes = (all: readonly MainFigures[]): readonly string[] =>
  all.some(({ measures, other }) =>
    [...Object.values(measures), other].some((each) => each?.isAssumed),
  )
    ? ['* includes assumed time, such as manual steps or the backup interval']
    : []

/** An inconclusive result keeps its own words, such as `at least 3 min`. */
function shorten({ measured, unit, value, low, hasEnded, result }: ObjectiveResult): string {
  if (!value || unit === 'count' || hasEnded === false || result === 'inconclusive') return measured
  return `${low === 0 ? '≤ ' : ''}${formatNumber(value, unit)}`
}

const formatNumber = (value: number, unit: ObjectiveResult['unit']): string =>
  unit === 'share' ? formatShare(value) : formatMs(value)

/** Whether the result of an objective is a sentence, which fits neither a tile nor a column. */
export const isSentence = ({ kind }: ObjectiveResult): boolean =>
  kind === 'check' || kind === 'fault-repaired'

/**
 * Sorts the objectives of a verdict by how prominent they are.
 * @returns `main`: what the scenario has asked for, and all that was not met. `checks`: what else has
 *   passed. `consequences`: what a failure has left unmeasured. `informational`: what is not enforced.
 */
export function groupObjectives({ objectives, result, cause }: Verdict) {
  const isBrokenOff = result === 'failed' && cause?.hasEndedRun
  const groups = Object.groupBy(objectives, (each) => {
    if (each.isInformational) return 'informational'
    if (isBrokenOff && each.result === 'inconclusive') return 'consequences'
    const isCheck = isSentence(each) || each.source === 'every run'
    return isCheck && each.result === 'met' ? 'checks' : 'main'
  })
  const { main = [], checks = [], consequences = [], informational = [] } = groups
  return { main, checks, consequences, informational }
}
