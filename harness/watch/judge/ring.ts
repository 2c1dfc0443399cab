/** Derives lost writes and outages from a watch, whose probes overwrite a ring of secrets. */

import { findMin } from '../../lib/extremes.ts'
import type { WritesFound } from '../../verdict/judge/writes.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { LaneOutage } from '../../verdict/record/verdict.ts'
import type { WatchPlan } from '../record/plan.ts'

/** The record of a watch, and what its judges derive from the history. */
export type WatchFacts = RunRecord<WatchPlan> & {
  readonly gaps: readonly Gap[]
  readonly writes: ReturnType<typeof findRingWrites>
}

/** One rollback of the data, as a restore causes it. */
export type Rollback = {
  /** When a read first revealed the rollback. */
  readonly seenAt: number
  /** The newest surviving write. Unset if the restored data is older than the watch. */
  readonly lastKept: Operation | undefined
  /** True if a secret's version number went down, which only a restore can cause. */
  readonly hasOldVersion: boolean
  /** The lost writes, the oldest first. */
  readonly lost: readonly [Operation, ...Operation[]]
}

type Miss = {
  readonly write: Operation
  readonly found: Operation | undefined
  readonly version: number | undefined
  readonly at: number
}

/** Compares each acknowledged write with the reads of its secret, until the next write replaced it. */
export function findRingWrites(history: readonly Operation[]) {
  const writes = history.filter(({ f }) => f === 'write')
  const byValue = new Map(writes.map((write) => [write.value, write]))
  const acknowledged = writes.filter(({ lane, outcome }) => lane === 'write' && outcome === 'ok')
  const found = { misses: [] as Miss[], damaged: [] as string[], unread: [] as Operation[] }
  const refusedButThere: string[] = []
  const ofSecrets = history.filter(({ f }) => f !== 'health')
  const valuesRead = new Set(ofSecrets.flatMap(({ f, value }) => (f === 'read' && value) || []))
  const tookEffect = (write: Operation | undefined) =>
    write?.f === 'write' && (write.outcome === 'ok' || valuesRead.has(write.value ?? ''))
  for (const [key, operations] of Map.groupBy(ofSecrets, (each) => each.key)) {
    let open: Operation | undefined
    for (const [i, operation] of operations.entries()) {
      const { f, lane, outcome, value, version, call } = operation
      if (outcome !== 'ok') continue
      if (f === 'write') {
        open = lane === 'write' ? operation : undefined
        continue
      }
      const seen = byValue.get(value)
      if (typeof value === 'string' && seen?.key !== key) found.damaged.push(key)
      if (seen?.outcome === 'refused') refusedButThere.push(key)
      // A standby may serve a stale read. Only a successful check-and-set proves a read current.
      if (open === undefined || !tookEffect(operations[i + 1])) continue
      // A later write that got no response may have replaced the value.
      if (seen !== undefined && seen.call >= open.call) continue
      found.misses.push({ write: open, found: seen, version, at: call })
      open = undefined
    }
    if (open !== undefined) found.unread.push(open)
  }
  const { misses, damaged, unread } = found
  const rollbacks = groupMisses(misses).map((group) => buildRollback(group, acknowledged, unread))
  const lost = [...new Set(rollbacks.flatMap((each) => each.lost))]
  const all: WritesFound = { acknowledged, lost, damaged, refusedButThere, unread }
  return { ...all, rollbacks }
}

/** Groups missing writes by rollback. A write sent after one rollback was seen belongs to the next. */
function groupMisses(misses: readonly Miss[]): readonly (readonly Miss[])[] {
  const groups: Miss[][] = []
  for (const miss of misses.toSorted((a, b) => a.write.call - b.write.call)) {
    const group = groups.at(-1)
    if (group?.every(({ at }) => miss.write.call < at)) group.push(miss)
    else groups.push([miss])
  }
  return groups
}

/** Builds a rollback, counting every write after the last surviving one as lost. */
function buildRollback(
  misses: readonly Miss[],
  acknowledged: readonly Operation[],
  unread: readonly Operation[],
): Rollback {
  const missed = misses.map(({ write }) => write)
  const before = acknowledged.filter(({ call }) => call <= (missed.at(-1)?.call ?? 0))
  const newest = [...new Map(before.map((write) => [write.key, write])).values()]
  const kept = [
    ...newest.filter((write) => !missed.includes(write) && !unread.includes(write)),
    ...misses.flatMap(({ found }) => found ?? []),
  ]
  const lastKept = kept.toSorted((a, b) => a.call - b.call).at(-1)
  const lost = before.filter(
    (write) => write.call > (lastKept?.call ?? -1) || missed.includes(write),
  )
  const seenAt = findMin(misses.map(({ at }) => at))
  const hasOldVersion = misses.some(
    ({ write, version = Infinity }) => version < (write.version ?? 0),
  )
  return { seenAt, lastKept, hasOldVersion, lost: lost as [Operation, ...Operation[]] }
}

/** A time between two good probes, or after the last one. */
export type Gap = {
  /** The gap lasts from the start of the last good probe to the end of the next one. */
  readonly from: number
  readonly to: number
  /** The failed requests. If there are none, this host sent nothing during the gap. */
  readonly failed: readonly Operation[]
  readonly isOpen: boolean
}

/** Finds the outages of a watch and its unobserved intervals. A slow host can only lengthen them. */
export function findProbeGaps(history: readonly Operation[], perSecond: number): readonly Gap[] {
  const blindMs = Math.max(1000, 3000 / perSecond)
  const gaps: { from: number; to: number; failed: Operation[]; isOpen: boolean }[] = []
  // A request has no end if the watch was killed while it was in flight.
  const requests = history.filter(({ f, end }) => f !== 'health' && end !== undefined)
  let lastGood = requests[0]?.call ?? 0
  const addBlind = (to: number) => {
    if (to - lastGood > blindMs) gaps.push({ from: lastGood, to, failed: [], isOpen: false })
  }
  for (const operation of requests) {
    const { f, outcome, call, end = call } = operation
    const last = gaps.at(-1)
    if (outcome !== 'ok' && outcome !== 'conflict') {
      if (last?.isOpen) Object.assign(last, { to: end }).failed.push(operation)
      else gaps.push({ from: lastGood, to: end, failed: [operation], isOpen: true })
    } else if (f === 'write' && outcome === 'ok') {
      if (last?.isOpen) Object.assign(last, { to: end, isOpen: false })
      else addBlind(end)
      lastGood = call
    }
  }
  if (!gaps.at(-1)?.isOpen) addBlind(history.at(-1)?.call ?? 0)
  return gaps
}

/** Whether a request hit a refused token or a rate limit. Neither is downtime of the cluster. */
export const isRejected = ({ status }: Operation): boolean => status === 403 || status === 429

/** Converts the gaps with failed requests into outages for the timeline. */
export const toOutages = (gaps: readonly Gap[]): readonly LaneOutage[] =>
  gaps.flatMap(({ to, failed, isOpen }) => {
    const [first, last] = [failed[0], failed.at(-1)]
    if (first === undefined || last === undefined || failed.every(isRejected)) return []
    const times = { from: first.call, to, noticed: first.end ?? first.call, lastBad: last.call }
    const hasErrors = failed.some(({ status }) => status !== undefined)
    const lanes = failed.some(({ f }) => f === 'read') ? ['write', 'read'] : ['write']
    return lanes.map((lane) => ({ lane, ...times, isOpen, isHole: false, hasErrors }) as LaneOutage)
  })
