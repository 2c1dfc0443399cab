/** Derives lost writes from a watch, whose probes overwrite a ring of secrets. */

import { findMax, findMin } from '../../lib/extremes.ts'
import type { WritesFound } from '../../verdict/judge/writes.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { WatchPlan } from '../record/plan.ts'
import type { WatchProbes } from './probes.ts'

/** The record of a watch, and what its judges derive from the history. */
export type WatchFacts = RunRecord<WatchPlan> & {
  readonly timeline: Timeline
  readonly probes: WatchProbes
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
    write?.f === 'write' &&
    (write.outcome === 'ok' || (typeof write.value === 'string' && valuesRead.has(write.value)))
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
  const lastMissed = findMax(missed.map(({ call }) => call))
  const before = acknowledged.filter(({ call }) => call <= lastMissed)
  const newest = [...new Map(before.map((write) => [write.key, write])).values()]
  const kept = [
    ...newest.filter((write) => !missed.includes(write) && !unread.includes(write)),
    ...misses.flatMap(({ found }) => found ?? []),
  ]
  const lastKept = kept.toSorted((a, b) => a.call - b.call).at(-1)
  const lost = before.filter(
    (write) => write.call > (lastKept?.call ?? -Infinity) || missed.includes(write),
  )
  const seenAt = findMin(misses.map(({ at }) => at))
  const hasOldVersion = misses.some(
    ({ write, version = Infinity }) => write.version !== undefined && version < write.version,
  )
  return { seenAt, lastKept, hasOldVersion, lost: lost as [Operation, ...Operation[]] }
}
