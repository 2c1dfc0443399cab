import { hash, randomUUID } from 'node:crypto'
import type { Cluster } from '../../cluster/cluster.ts'
import { ignoreStatus, VaultError } from '../../cluster/vault/api.ts'
import { walkSecrets } from '../../cluster/vault/mounts.ts'
import { RequestFailed } from '../../lib/http.ts'
import { seconds } from '../../lib/time.ts'
import { NotYet, pause, until, type Wait } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { SecretVersion } from '../../verdict/record/record.ts'
import { listDeletedFolders } from '../faults/deletion.ts'
import type { Fault, PlannedFault } from '../faults/fault.ts'
import { findDeletions } from '../judge/deletions.ts'
import { isMarker, MARKER } from '../record/marker.ts'
import { locateSecret, SECRET_MOUNT } from '../secrets/stored-secrets.ts'

/** The precision of the RTO of a deletion. */
const PAUSE_MS = 500

/**
 * The client of the folders that a scenario deletes. Until a deletion, it rewrites one secret in the
 * folder, the marker, whose restored value dates the backup. After the deletion, it reads the folder.
 * The marker is written rarely: Vault deletes each version with a write of its own, and meanwhile
 * blocks the requests for one in 256 of all secrets.
 * It only records; `judge/deletions.ts` decides.
 */
export class DeletionClient {
  readonly #cluster: Cluster
  readonly #events: EventLog
  readonly #folders: readonly string[]
  /** The folders whose marker is not written, so that only a repair can bring it back. */
  readonly #paused = new Set<string>()
  /** The deleted folders that are being read, by fault. */
  readonly #watched = new Map<number, string>()
  readonly #valueIds = new Map<string, number>()
  readonly #closed = new AbortController()
  #queue: Promise<unknown> = Promise.resolve()
  #running: Promise<void> | undefined

  constructor(cluster: Cluster, events: EventLog, folders: readonly string[] = []) {
    this.#cluster = cluster
    this.#events = events
    this.#folders = folders
  }

  /** Writes each marker now, so that the next backup differs from all earlier ones. */
  async mark(signal: AbortSignal): Promise<void> {
    const wait = { withinMs: seconds(20) + this.#cluster.electionSlackMs, everyMs: 250, signal }
    for (const folder of this.#folders) {
      await until(`${folder} accepts a write`, () => this.#write(folder), wait)
    }
  }

  /** Writes each marker if Vault is available, so that a backup of any step can be dated. */
  async tryToMark(): Promise<void> {
    for (const folder of this.#folders) await this.#write(folder).catch(asRequestError)
  }

  /** Stops using the folders that these faults will delete. Call it before they are planned. */
  async release(faults: readonly Fault[], signal: AbortSignal): Promise<void> {
    for (const deleted of listDeletedFolders(faults)) {
      await this.settle()
      await this.mark(signal)
      for (const folder of this.#folders) if (folder.startsWith(deleted)) this.#paused.add(folder)
      await this.#queue
    }
  }

  /** Records the versions of the secrets that these faults are about to delete. */
  async recordVersions(faults: readonly PlannedFault[]): Promise<void> {
    for (const fault of faults) {
      const [folder] = listDeletedFolders([fault])
      if (folder === undefined) continue
      const versions: SecretVersion[] = []
      for (const key of Object.keys(fault.found)) {
        if (!isMarker(key)) versions.push(...(await this.#readVersions(key)))
      }
      this.#events.add({ type: 'deletion', fault: fault.id, folder, versions })
    }
  }

  /** Starts to read the folders that these faults have deleted. */
  async watch(faults: readonly PlannedFault[]): Promise<void> {
    for (const fault of faults) {
      const [folder] = listDeletedFolders([fault])
      if (folder === undefined) continue
      // The procedure of a later scenario would find this deletion in the audit logs.
      this.#cluster.isReusable = false
      this.#watched.set(fault.id, folder)
      await this.#read(fault.id)
      this.#start()
    }
  }

  /** Waits until the secrets of a deletion are back. Returns `undefined` for any other fault. */
  waitForRecovery({ id }: PlannedFault, wait: Wait): Promise<void> | undefined {
    if (this.#findDeletion(id) === undefined) return undefined
    const check = async () => {
      const error = await this.#read(id)
      if (error !== undefined) throw error
      const problem = this.#findDeletion(id)?.problem
      if (problem !== undefined) throw new NotYet(problem)
    }
    return until('the deleted secrets are back', check, { ...wait, everyMs: PAUSE_MS })
  }

  /** Stops reading the folders that have recovered, and writes their markers again. */
  async settle(): Promise<void> {
    for (const [fault, deleted] of this.#watched) {
      await this.#read(fault)
      if (this.#findDeletion(fault)?.problem !== undefined) continue
      this.#watched.delete(fault)
      for (const folder of this.#paused) {
        const isWatched = this.#watched.values().some((each) => folder.startsWith(each))
        if (folder.startsWith(deleted) && !isWatched) this.#paused.delete(folder)
      }
    }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#running
  }

  #findDeletion = (id: number) => findDeletions(this.#events.all).find(({ fault }) => fault === id)

  #start(): void {
    this.#running ??= this.#run()
    this.#running.catch(() => {}) // thrown by `close`
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed
    while (!signal.aborted) {
      for (const fault of this.#watched.keys()) await this.#read(fault)
      await pause(PAUSE_MS, signal).catch(() => {})
    }
  }

  /** Runs one action at a time, so that the events have the order of the requests. */
  #enqueue<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(action)
    this.#queue = result.catch(() => {})
    return result
  }

  #write(folder: string): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#paused.has(folder)) return
      // A later step may create the mount.
      const marker = await this.#locate(folder + MARKER)
      if (marker === undefined) return
      const { api, dataUrl, metadataUrl } = marker
      // The mount may require check-and-set.
      const metadata = await api
        .call<{ data: Metadata }>('GET', metadataUrl)
        .catch(ignoreStatus(404))
      const options = { cas: metadata?.data.current_version ?? 0 }
      // Two fields expose a procedure that copies only one. The server returns them sorted.
      const data = { first: randomUUID(), second: randomUUID() }
      const write = { folder, valueId: this.#identify(data), from: this.#events.clock.now() }
      let createdMs: number | undefined
      try {
        const response = await api.call<{ data: Version }>('POST', dataUrl, {
          body: { data, options },
        })
        createdMs = Date.parse(response.data.created_time)
      } finally {
        this.#events.add({ type: 'marker-write', ...write, createdMs })
      }
    })
  }

  /** Records what a deleted folder holds now. Returns the error if it cannot be read. */
  #read(fault: number): Promise<Error | undefined> {
    return this.#enqueue(async () => {
      const folder = this.#watched.get(fault)
      if (folder === undefined) return undefined
      const read = { type: 'folder-read', fault, from: this.#events.clock.now() } as const
      const found = await this.#readFolder(folder).catch(asRequestError)
      if (found instanceof Error) {
        this.#events.add(read)
        return found
      }
      this.#events.add({ ...read, secrets: found })
      return undefined
    })
  }

  async #readFolder(folder: string) {
    const located = await this.#locate(folder)
    if (located === undefined) return []
    const { api, mount, rest } = located
    return Array.fromAsync(walkSecrets(api, mount, rest), ([key, data]) => {
      return { key: mount.name + key, valueId: this.#identify(data) }
    })
  }

  async #readVersions(key: string): Promise<readonly SecretVersion[]> {
    const located = await this.#locate(key)
    if (located === undefined) throw new Error(`the mount of ${key} is gone`)
    const get = async <Data>(url: string) =>
      (await located.api.call<{ data: Data }>('GET', url)).data
    const metadata = await get<Metadata>(located.metadataUrl)
    const isPruned = !('1' in metadata.versions)
    const all: SecretVersion[] = []
    if (isPruned) all.push({ key, createdMs: Date.parse(metadata.created_time) })
    for (const [number, { created_time, deletion_time }] of Object.entries(metadata.versions)) {
      const url = `${located.dataUrl}?version=${number}`
      const secret = await get<{ data: unknown }>(url).catch(ignoreStatus(404))
      all.push({
        key,
        createdMs: Date.parse(created_time),
        ...(deletion_time && { deletedMs: Date.parse(deletion_time) }),
        ...(secret && { valueId: this.#identify(secret.data) }),
      })
    }
    return all
  }

  /** Numbers the distinct values. A hash is not recorded, because it can reveal a short password. */
  #identify(data: unknown): number {
    const digest = hash('sha256', JSON.stringify(data))
    const id = this.#valueIds.get(digest) ?? this.#valueIds.size + 1
    this.#valueIds.set(digest, id)
    return id
  }

  /** The token of the clients may use only `secret/`, so other mounts need a root token. */
  async #locate(path: string) {
    const located = await locateSecret(this.#cluster, path)
    const { clientsToken, harnessToken } = this.#cluster.data
    const token = located?.mount === SECRET_MOUNT ? clientsToken : harnessToken
    return located && { ...located, api: this.#cluster.vault('balancer').withToken(token) }
  }
}

type Version = { readonly created_time: string; readonly deletion_time: string }
type Metadata = {
  readonly current_version: number
  readonly created_time: string
  readonly versions: Record<string, Version>
}

/** A handler for `catch` that returns the error of a failed request, and throws any other. */
function asRequestError(error: unknown): Error {
  if (error instanceof VaultError || error instanceof RequestFailed) return error
  throw error
}
