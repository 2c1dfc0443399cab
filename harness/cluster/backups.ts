import type { Readable } from 'node:stream'

/** A backup location that existed before the run. */
export type Backups = {
  readonly location: string
  /** The UUID of the mount that clients write to. A snapshot with it comes from this cluster. */
  readonly mountId: string
  /** Lists the files that were written since the drill began, the newest last. */
  listNew(): Promise<readonly BackupFile[]>
  /** Lists all files, the newest first. */
  listAll(): Promise<readonly BackupFile[]>
}

export type BackupFile = {
  /** The file's location: a URL, or `host:path`. */
  readonly name: string
  /** The modification time, in seconds since 1970. */
  readonly atSeconds: number
  readonly bytes: number
  /** Opens the file for reading. The caller must destroy the stream. */
  readonly open: () => Promise<Readable>
}

/** The snapshot of an empty cluster has about 20 KiB. Checksums and logs are smaller than this. */
const SMALLEST_BYTES = 4096

/** Whether a file is large enough to be a snapshot. */
export const mayBeSnapshot = ({ bytes }: Pick<BackupFile, 'bytes'>): boolean =>
  bytes >= SMALLEST_BYTES
