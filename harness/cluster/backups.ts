import type { Readable } from 'node:stream'

/** A backup location that existed before the run. */
export type Backups = {
  readonly location: string
  /** The UUID of the clients' mount, which identifies the snapshots of this cluster. */
  readonly mountId: string
  /** Lists the files that were written since the drill began, the newest last. */
  listNew(): Promise<readonly BackupFile[]>
  /** Lists all files, the newest first. */
  listAll(): Promise<readonly BackupFile[]>
}

export type BackupFile = {
  /** A URL, or `host:path`. */
  readonly name: string
  /** The modification time, in seconds since 1970. */
  readonly atSeconds: number
  readonly bytes: number
  /** The caller destroys the stream. */
  readonly open: () => Promise<Readable>
}
