import { z } from 'zod'
import type { VaultApi } from '../../cluster/vault/api.ts'
import { minutes } from '../../lib/time.ts'
import { parseResponse } from './token.ts'

/** `createdUtc` is on this host's clock, in milliseconds since 1970. */
type Version = { readonly number: number; readonly createdUtc: number }

/** The interval in which a snapshot was taken, in milliseconds since 1970. */
type SnapshotTime = { readonly from: number; readonly to: number | undefined }

const Metadata = z.object({
  data: z.object({
    versions: z.record(z.string().regex(/^\d{1,15}$/), z.object({ created_time: z.coerce.date() })),
  }),
})

const MAX_AGE_MS = minutes(10)

/** A secret that the user's job writes regularly. Its versions date a restored snapshot. */
export class Canary {
  readonly #metadataPath: string
  readonly #skewMs: number
  #atStart: readonly Version[] = []

  private constructor(metadataPath: string, skewMs: number) {
    this.#metadataPath = metadataPath
    this.#skewMs = skewMs
  }

  /**
   * @param skewMs how far the clock of the servers is ahead of this host's
   * @throws if the secret cannot be read, or its job has stopped
   */
  static async open(api: VaultApi, metadataPath: string, skewMs: number): Promise<Canary> {
    const canary = new Canary(metadataPath, skewMs)
    canary.#atStart = await canary.#read(api)
    if (Date.now() - (canary.#atStart.at(-1)?.createdUtc ?? 0) > MAX_AGE_MS) {
      throw new Error(
        'the canary was not written in the last 10 min; start its job, or remove this key',
      )
    }
    return canary
  }

  /**
   * Estimates when the restored snapshot was taken. Call it soon: new versions replace restored
   * ones.
   * @param lostUtc when a write was acknowledged that the restore has lost
   * @returns `undefined` if no version from before the watch is left
   * @throws if the response comes from a node that still has the data from before the restore
   */
  async date(api: VaultApi, lostUtc: number): Promise<SnapshotTime | undefined> {
    const newest = this.#atStart.at(-1) as Version
    const versions = (await this.#read(api)).filter(({ createdUtc }) => createdUtc <= lostUtc)
    const kept = versions.at(-1)
    if (kept === undefined) return undefined
    if (kept.createdUtc > newest.createdUtc) throw new Error('this is not the restored data')
    // The job may have paused after `kept`, but later versions were at least the shortest gap apart.
    const times = this.#atStart.map(({ createdUtc }) => createdUtc)
    const gaps = times.slice(1).map((time, i) => time - (times[i] ?? time))
    const shortestMs = gaps.length > 0 ? Math.min(...gaps) : 0
    const later = newest.number - kept.number
    const nextBy = newest.createdUtc - (later - 1) * shortestMs
    return { from: kept.createdUtc, to: later > 0 && nextBy > kept.createdUtc ? nextBy : undefined }
  }

  async #read(api: VaultApi): Promise<readonly Version[]> {
    const response = await api.call('GET', this.#metadataPath)
    const { versions } = parseResponse(Metadata, response, this.#metadataPath).data
    return Object.entries(versions).map(([number, { created_time }]) => {
      return { number: Number(number), createdUtc: created_time.getTime() - this.#skewMs }
    })
  }
}
