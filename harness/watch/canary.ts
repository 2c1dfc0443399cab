import { z } from 'zod'
import type { VaultApi } from '../cluster/vault/api.ts'
import { minutes } from '../lib/time.ts'
import { parseResponse } from './token.ts'

const Metadata = z.object({
  data: z.object({
    versions: z.record(z.string().regex(/^\d{1,15}$/), z.object({ created_time: z.coerce.date() })),
  }),
})

const MAX_AGE_MS = minutes(10)

/** A secret that the user's job writes regularly. Its versions date a restored snapshot. */
export type Canary = Awaited<ReturnType<typeof openCanary>>

/**
 * Reads the versions that the canary has at the start of a watch.
 * @param skewMs how far the clock of the servers is ahead of this host's
 * @throws if the secret cannot be read, or its job has stopped
 */
export async function openCanary(api: VaultApi, path: string, skewMs: number) {
  const atStart = await readVersions(api, path, skewMs)
  const newest = atStart.at(-1)
  if (newest === undefined || Date.now() - newest.createdUtc > MAX_AGE_MS) {
    throw new Error(
      'the canary was not written in the last 10 min; start its job, or remove this key',
    )
  }
  return { path, skewMs, atStart, newest }
}

/**
 * Estimates when the restored snapshot was taken. Call it before new versions replace the old ones.
 * @param lostUtc when a write was acknowledged that the restore has lost
 * @returns an interval in ms since 1970, or `undefined` if no version from before the watch is left
 * @throws if the response comes from a node that still has the data from before the restore
 */
export async function dateSnapshot(api: VaultApi, canary: Canary, lostUtc: number) {
  const { path, skewMs, atStart, newest } = canary
  const versions = await readVersions(api, path, skewMs)
  const kept = versions.findLast(({ createdUtc }) => createdUtc <= lostUtc)
  if (kept === undefined) return undefined
  if (kept.createdUtc > newest.createdUtc) throw new Error('this is not the restored data')
  // To bound the time of the version after `kept`, assume that the job never wrote faster than its
  // shortest observed interval.
  const times = atStart.map(({ createdUtc }) => createdUtc)
  const gaps = times.slice(1).map((time, i) => time - (times[i] ?? time))
  const shortestMs = gaps.length > 0 ? Math.min(...gaps) : 0
  const later = newest.number - kept.number
  const nextBy = newest.createdUtc - (later - 1) * shortestMs
  return { from: kept.createdUtc, to: later > 0 && nextBy > kept.createdUtc ? nextBy : undefined }
}

/** Reads the canary's versions. `createdUtc` is on this host's clock, in ms since 1970. */
async function readVersions(api: VaultApi, path: string, skewMs: number) {
  const { versions } = parseResponse(Metadata, await api.call('GET', path), path).data
  return Object.entries(versions).map(([number, { created_time }]) => {
    return { number: Number(number), createdUtc: created_time.getTime() - skewMs }
  })
}
