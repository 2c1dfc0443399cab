import type { RunRecord } from '../record/read-record.ts'
import type { Operation } from '../record/record.ts'

/** The clients' writes, classified by what was read back. */
export type WritesFound = {
  readonly acknowledged: readonly Operation[]
  /** Acknowledged writes that are missing or damaged. */
  readonly lost: readonly Operation[]
  /** Secrets with a value that was not written. */
  readonly damaged: readonly string[]
  /** Refused writes that took effect all the same. */
  readonly refusedButThere: readonly string[]
  /** Acknowledged writes that could not be read back, and may be lost. */
  readonly unread: readonly Operation[]
}

export function findWrites({ history }: RunRecord): WritesFound {
  const readBack = history.filter(({ lane, outcome }) => lane === 'read-back' && outcome === 'ok')
  const reads = new Map(readBack.map((read) => [read.key, read]))
  const writes = history.filter(({ lane }) => lane === 'write')
  const acknowledged = writes.filter(({ outcome }) => outcome === 'ok')
  const isBack = ({ key, value }: Operation) => reads.get(key)?.value === value
  return {
    acknowledged,
    lost: acknowledged.filter((write) => reads.has(write.key) && !isBack(write)),
    damaged: writes
      .filter((write) => typeof reads.get(write.key)?.value === 'string' && !isBack(write))
      .map(({ key }) => key),
    refusedButThere: writes
      .filter((write) => write.outcome !== 'ok' && write.outcome !== 'unknown' && isBack(write))
      .map(({ key }) => key),
    unread: acknowledged.filter(({ key }) => !reads.has(key)),
  }
}

/** Returns a text such as `0 of 168 writes`. Unread writes count as neither kept nor lost. */
export function countLost({ acknowledged, lost, unread }: WritesFound): string {
  const all = `of ${acknowledged.length} writes`
  if (unread.length === 0) return `${lost.length} ${all}`
  const unknown = `${unread.length} ${all} could not be read back`
  return lost.length === 0 ? unknown : `${lost.length} ${all}, and ${unknown}`
}

/** Returns when a request completed, or when it was sent if it never completed. */
export const getEndTime = ({ call, end = call }: Operation): number => end
