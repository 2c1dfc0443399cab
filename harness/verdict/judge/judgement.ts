import type { Explained } from '../../lib/sentence.ts'
import { formatInterval, formatMs } from '../../lib/time.ts'
import type { FaultOnTimeline, ObjectiveResult, Reason } from '../record/verdict.ts'

/** The outcome of judging one objective: the result, the measurement and the reason. */
export type Judgement = Omit<
  ObjectiveResult,
  'id' | 'kind' | 'label' | 'source' | 'isInformational'
> & {
  /**
   * Overrides the objective's `isInformational`, so that an irrelevant result cannot fail a run.
   */
  readonly isInformational?: boolean
}

/** The judgement of an objective that needs a fault, in a run without one. */
export const NO_FAULT: Judgement = {
  result: 'inconclusive',
  reason: 'no-fault',
  measured: '–',
  because: 'no fault was injected',
}

/** Returns the fields for a duration in milliseconds, or for the interval from `low` to `value`. */
export const duration = (value: number, low?: number) =>
  ({
    measured: low === undefined ? formatMs(value) : formatInterval(low, value),
    unit: 'ms',
    value,
    ...(low !== undefined && { low }),
  }) as const

/** Returns the fields for a duration that was still running after `value` milliseconds. */
export const unended = (value: number) =>
  ({ measured: `more than ${formatMs(value)}`, unit: 'ms', value, hasEnded: false }) as const

/** Returns a text such as `2 min 33 s (33 s measured + 2 min assumed for manual steps)`. */
export const describeMeasurement = ({ measured, detail }: Judgement): string =>
  detail === undefined ? measured : `${measured} (${detail})`

/** Returns a text such as `kill vault-1, vault-2`. A deletion of secrets is not about a node. */
export const formatFaultName = ({
  kind,
  affects,
  nodes,
}: Pick<FaultOnTimeline, 'kind' | 'affects' | 'nodes'>): string =>
  affects.join() === 'secrets' ? kind : `${kind} ${nodes.join(', ')}`.trimEnd()

/** Why a run does not pass: a code for programs, and sentences for the user. */
export type Objection = Explained & { readonly reason: Reason }

/**
 * Compares a measured interval with a limit, in milliseconds. The limit is met if the worst case
 * meets it, missed if the best case misses it, and otherwise inconclusive.
 * @param high `undefined` if the measured time had not ended when the record did
 * @param unclear the reason of an inconclusive result
 */
export function compareWithLimit(
  [low, high]: readonly [low: number, high: number | undefined],
  limit: number,
  miss: Objection,
  unclear: Explained = miss,
): Pick<Judgement, 'result' | 'reason' | 'because' | 'explanation'> {
  if (high !== undefined && high <= limit) return { result: 'met' }
  if (low > limit) return { result: 'missed', ...miss }
  const reason = high === undefined ? 'short-watch' : 'limit-inside'
  return { ...unclear, result: 'inconclusive', reason }
}

/** Whether even the lower bound of a measurement exceeds a limit. It does not if either is missing. */
export const exceeds = ({ value, low = value }: Judgement, limit: number | undefined): boolean =>
  low !== undefined && limit !== undefined && low > limit

/** Returns the judgement of an objective that the run could not test. */
export const notTested = (why: string | Explained, measured = 'unknown'): Judgement => ({
  result: 'inconclusive',
  reason: 'not-tested',
  measured,
  ...(typeof why === 'string' ? { because: why } : why),
})

/** A larger value must hide neither a final miss nor a limit that was met only without noise. */
const rank = ({ result, wasHostBusy, undisturbed }: Judgement): number =>
  ({ missed: wasHostBusy ? 3 : 4, inconclusive: 2, met: undisturbed === undefined ? 0 : 1 })[result]

/** A judgement without a value comes after those that have one. */
const getSize = ({ value = -1 }: Judgement): number => value

/** Returns the worst judgement. Among equal results, the highest value wins. */
export const pickWorst = (judgements: readonly Judgement[]): Judgement | undefined =>
  judgements.toSorted((a, b) => rank(b) - rank(a) || getSize(b) - getSize(a))[0]

/** Formats a share between 0 and 1: `0.15 %`. */
export const formatShare = (share: number): string => `${Number((100 * share).toPrecision(2))} %`

/** The `data` of a verdict about a cluster or a snapshot whose size was not measured. */
export const UNKNOWN_DATA = { text: 'an unknown amount' }
