/** The rule for the recovery of deleted secrets, which `docs/explanations/results.md` states. */

import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, EventOf, SecretVersion } from '../../verdict/record/record.ts'
import { MARKER } from '../record/marker.ts'

/** The time in which a folder lacked its secrets. It is not an outage of the service. */
export type Deletion = {
  readonly fault: number
  /** The folder with its mount: `secret/tenants/acme`. */
  readonly path: string
  /** When the fault was issued. */
  readonly from: number
  /** When the last secret was deleted. */
  readonly effective: number
  /** When the last read began that did not get the secrets. */
  readonly lastBad: number
  /** When the secrets were back for good, or else when the last read ended. */
  readonly to: number
  /** What was still wrong at the end. Unset if the folder has recovered. */
  readonly problem: string | undefined
  /** Unset if no marker came back, or if the scenario did not declare the fault. */
  readonly recoveryPoint: RecoveryPoint | undefined
}

/** The restored backup was saved between these two acknowledged writes of the marker. */
type RecoveryPoint = { readonly lastKept: Write; readonly firstLost: Write | undefined }

type Write = EventOf<'marker-write'>
type Read = EventOf<'folder-read'>

/** What was known about a folder when it was deleted. */
type Past = {
  readonly deletion: EventOf<'deletion'>
  readonly allDeletions: readonly EventOf<'deletion'>[]
  readonly writes: readonly Write[]
}

/** Derives each deletion and its recovery. The repair check and the objectives both use this. */
export function findDeletions(events: readonly Event[]): readonly Deletion[] {
  const allDeletions = ofType(events, 'deletion')
  return allDeletions.flatMap((deletion) => {
    const { fault, folder } = deletion
    const injected = ofType(events, 'fault').find((each) => each.fault === fault)
    if (injected === undefined) return []
    const { issued: from, effective } = injected
    const writes = ofType(events, 'marker-write').filter(
      (write) => write.folder === folder && write.from < from,
    )
    const past = { deletion, allDeletions, writes }
    const reads = ofType(events, 'folder-read').filter((read) => read.fault === fault)
    // A read that fails after the recovery shows an outage, which other rules judge.
    const answered = reads.filter(({ secrets }) => secrets !== undefined)
    const back = answered[answered.findLastIndex((read) => findProblem(read, past)) + 1]
    const bad = back === undefined ? reads : reads.slice(0, reads.indexOf(back))
    const last = answered.at(-1)
    const path = formatPath(folder)
    return {
      fault,
      path,
      from,
      effective,
      lastBad: bad.at(-1)?.from ?? effective,
      to: (back ?? reads.at(-1))?.at ?? effective,
      problem: last === undefined ? `${path} could not be read` : findProblem(last, past),
      recoveryPoint: last && findRecoveryPoint(last, past),
    }
  })
}

/** Describes the secrets that a read lacks. Returns `undefined` if the folder has recovered. */
function findProblem(read: Read, past: Past): string | undefined {
  const { folder, versions } = past.deletion
  const values = new Map(read.secrets?.map(({ key, valueId }) => [key, valueId]))
  const lastKept = findRecoveryPoint(read, past)?.lastKept
  const keys = [...new Set(versions.map(({ key }) => key))]
  const markers = past.writes.length > 0 ? [folder + MARKER] : []
  const gone = [
    ...(lastKept === undefined ? markers : []),
    ...keys.filter((key) => !isRestored(key, values.get(key), lastKept, past)),
  ]
  const [first] = gone
  if (first === undefined) return undefined
  const example = values.has(first) ? `${first}, which has another value` : first
  const share = `${gone.length} of ${markers.length + keys.length} secrets`
  return `${share} below ${formatPath(folder)} are gone, such as ${example}`
}

function findRecoveryPoint({ secrets }: Read, past: Past): RecoveryPoint | undefined {
  const { deletion, writes } = past
  const marker = secrets?.find(({ key }) => key === deletion.folder + MARKER)
  // A backup may hold a write whose response was lost.
  const kept = writes.findIndex(({ valueId }) => valueId === marker?.valueId) + 1
  const isAcknowledged = ({ createdMs }: Write) => createdMs !== undefined
  const lastKept = writes.slice(0, kept).findLast(isAcknowledged)
  return lastKept && { lastKept, firstLost: writes.slice(kept).find(isAcknowledged) }
}

/**
 * Whether a secret is as it was at the marker's restored write, or has a later value. Without that
 * write, the age of the backup is unknown, so the secret needs its last value.
 */
function isRestored(
  key: string,
  valueId: number | undefined,
  lastKept: Write | undefined,
  { deletion, allDeletions }: Past,
): boolean {
  const savedMs = lastKept?.createdMs ?? Number.POSITIVE_INFINITY
  // Each deletion erases the versions, so only the first one after the backup has recorded them.
  const [versions = [], ...later] = allDeletions
    .filter(({ at }) => at >= (lastKept ?? deletion).at && at <= deletion.at)
    .filter(({ folder }) => key.startsWith(folder))
    .map((each) => each.versions.filter((version) => version.key === key))
  const held = versions.findLast(({ createdMs }) => createdMs <= savedMs)
  const wasDeleted = ({ deletedMs }: SecretVersion) =>
    lastKept !== undefined && deletedMs !== undefined && deletedMs <= savedMs
  const isHeld = held !== undefined && !wasDeleted(held)
  if (valueId === undefined) return !isHeld
  // The value of a version that the scenario has removed cannot be compared.
  if (isHeld && (held.valueId ?? valueId) === valueId) return true
  return [...versions, ...later.flat()].some(
    (version) => version.createdMs > savedMs && version.valueId === valueId,
  )
}

const formatPath = (folder: string): string => folder.slice(0, -1)
