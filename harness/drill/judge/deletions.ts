/** Decides from the reads of a deleted folder whether its secrets are back. */

import { findOutages, type SeenOutage } from '../../verdict/availability/outages.ts'
import { type Cause, measureRecovery, type Recovery } from '../../verdict/availability/recovery.ts'
import { type Call, type Series, UNSCHEDULED } from '../../verdict/availability/series.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, EventOf, SecretVersion } from '../../verdict/record/record.ts'
import { MARKER } from '../record/marker.ts'

/** The time in which a folder lacked its secrets. It is not an outage of the service. */
export type Deletion = Recovery<SeenOutage> & {
  readonly fault: number
  /** The folder with its mount: `secret/tenants/acme`. */
  readonly path: string
  /** When the last secret was deleted. */
  readonly effective: number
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
    const { issued, effective } = injected
    const writes = ofType(events, 'marker-write').filter(
      (write) => write.folder === folder && write.from < issued,
    )
    const past = { deletion, allDeletions, writes }
    const reads = ofType(events, 'folder-read').filter((read) => read.fault === fault)
    const last = reads.findLast(({ secrets }) => secrets !== undefined)
    const path = formatPath(folder)
    const cause = { what: `the deletion of ${path}`, issued, effective }
    const series = toSeries(reads, cause, past)
    const [first, ...rest] = findOutages(series)
    if (first === undefined) throw new Error(`${cause.what} is missing from its own series`)
    // Stored secrets do not flap, so one complete read proves the recovery.
    const observation = { to: series.watched.to, holdMs: 0 }
    return {
      ...measureRecovery({ cause, outages: [first, ...rest] }, observation),
      fault,
      path,
      effective,
      problem: last === undefined ? `${path} could not be read` : findProblem(last, past),
      recoveryPoint: last && findRecoveryPoint(last, past),
    }
  })
}

/**
 * The deletion itself is the first failed call. A read without a response changes nothing, because
 * it shows an outage of Vault, which the clients measure. For the same reason, a pause hides nothing.
 */
function toSeries(reads: readonly Read[], { issued, effective }: Cause, past: Past): Series {
  let isServed = false
  const calls: Call[] = [{ from: effective, to: effective, isServed }]
  for (const read of reads) {
    if (read.secrets !== undefined) isServed = findProblem(read, past) === undefined
    calls.push({ from: read.from, to: read.at, isServed })
  }
  return { ...UNSCHEDULED, calls, watched: { from: issued, to: reads.at(-1)?.at ?? effective } }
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
