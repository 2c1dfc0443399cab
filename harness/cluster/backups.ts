import type { Readable } from 'node:stream'

export type BackupFile = {
  /** The file's location: a URL, `HOST:PATH`, or `pvc/CLAIM:PATH`. */
  readonly name: string
  /** The modification time, in seconds since 1970. */
  readonly atSeconds: number
  readonly bytes: number
  /** The storage class of an object that S3 has archived. Such a file cannot be opened. */
  readonly archivedIn?: string | undefined
  /** Opens the file for reading. The caller must destroy the stream. */
  readonly open: () => Promise<Readable>
}

/** The snapshot of an empty cluster has about 20 KiB. Checksums and logs are smaller than this. */
const SMALLEST_BYTES = 4096

export const hasSnapshotSize = ({ bytes }: Pick<BackupFile, 'bytes'>): boolean =>
  bytes >= SMALLEST_BYTES

/** Whether a file can be read, and is large enough to be a snapshot. */
export const mayBeSnapshot = (file: Pick<BackupFile, 'bytes' | 'archivedIn'>): boolean =>
  hasSnapshotSize(file) && file.archivedIn === undefined

/** Whether S3 returns an object of this storage class only after a restore request, which takes hours. */
export const isArchiveClass = (storageClass: string | undefined): boolean =>
  storageClass === 'GLACIER' || storageClass === 'DEEP_ARCHIVE'
