import { z } from 'zod'
import { Inventory } from '../../cluster/snapshot/inventory.ts'
import { list } from '../../lib/schemas.ts'
import { ClusterFacts } from '../../verdict/record/cluster-facts.ts'
import { Expectations } from './expectations.ts'

/** Milliseconds since 1970. */
const Instant = z.number().min(-1e15).max(1e15)

/** One file of a backup location, and what was read of it. */
const ListedFile = z.strictObject({
  /** The path relative to the location. */
  name: z.string(),
  bytes: z.number(),
  /** The store's checksum. Equal digests mean equal content. */
  digest: z.string().optional(),
  /** The upload time, or the modification time in a folder. Copying the file changes it. */
  listedAt: Instant,
  /** When the file was created in a folder, if the file system records that. */
  createdAt: Instant.optional(),
  /** When the snapshot was taken, according to the timestamp stored in the file. */
  savedAt: Instant.optional(),
  /**
   * What reading the file showed, if it was read. `valid` needs a full read, and `header` only the
   * first bytes. A `locked` file is encrypted or cannot be downloaded. An `archived` one must be
   * retrieved first. `other` is not a snapshot.
   */
  content: z
    .enum(['valid', 'header', 'locked', 'empty', 'truncated', 'corrupt', 'other', 'archived'])
    .optional(),
  /** Describes a file that is not a valid snapshot. The text completes "the file is …". */
  is: z.string().optional(),
  /** The file's size or header is unusual, but the download limit prevented a full check. */
  isSuspect: z.literal(true).optional(),
  /** Set for a valid snapshot. */
  inventory: Inventory.optional(),
  cluster: ClusterFacts.optional(),
})
export type ListedFile = z.infer<typeof ListedFile>

/** Why a setting of a bucket is not known: no permission, no such API, or any other failure. */
const UNANSWERED = ['denied', 'unsupported', 'unknown'] as const

/** What protects the objects of an S3 bucket from deletion. It is stated, and never judged. */
const Protection = z.strictObject({
  versioning: z.enum(['enabled', 'suspended', 'disabled', ...UNANSWERED]),
  objectLock: z.enum(['enabled', 'disabled', ...UNANSWERED]),
  /** Without it, Object Lock protects only the objects whose upload has asked for a retention. */
  defaultRetention: z
    .strictObject({ mode: z.enum(['compliance', 'governance']), days: z.int() })
    .optional(),
})
export type Protection = z.infer<typeof Protection>

/** What `snapshot rpo` has found in one location. */
export const Listing = z.strictObject({
  role: z.enum(['primary', 'copy']),
  location: z.string(),
  /** The files of the backup job, by `listedAt`, the oldest one first. */
  files: list(ListedFile),
  /** What the newest snapshot is compared with. It depends on that snapshot's cluster. */
  expected: Expectations.optional(),
  /** The number of files in the location that do not belong to the backup job. */
  ignored: z.int(),
  /** The numbers of full downloads and of partial (range) downloads. */
  downloads: z.strictObject({ full: z.int(), ranged: z.int() }),
  /** Set for a location in S3. */
  protection: Protection.optional(),
})
export type Listing = z.infer<typeof Listing>

/** The tolerance for clock skew, and for the delay between a snapshot and its upload. */
export const TOLERANCE_MS = 5 * 60_000

/** Returns when a snapshot was taken, or the file's upload time if that is unknown. */
export const getFileTime = ({ savedAt, listedAt }: ListedFile): number => savedAt ?? listedAt

/** Returns the file name with its date masked. Files of one job usually share this pattern. */
export const getNamePattern = ({ name }: Pick<ListedFile, 'name'>): string =>
  name
    .replace(/\d+/g, '#')
    .replace(/\p{Lu}?\p{Ll}+|\p{Lu}+(?!\p{Ll})/gu, (word) => (isPartOfDate(word) ? '#' : word))
    // `date` pads a day with a space.
    .replace(/(?<=#)([ _.-])\1(?=#)/g, '$1')

/** `date` writes the names of days and months in the language of its host. */
const LANGUAGES = ['en', 'de', 'es', 'fr', 'it', 'nl', 'pt']
let namesInDates: ReadonlySet<string> | undefined

function isPartOfDate(word: string): boolean {
  namesInDates ??= new Set(
    LANGUAGES.flatMap((language) =>
      (['short', 'long'] as const).flatMap((length) => {
        const { format } = new Intl.DateTimeFormat(language, { weekday: length, timeZone: 'UTC' })
        const months = new Intl.DateTimeFormat(language, { month: length, timeZone: 'UTC' })
        // The first days of the months of a year cover all weekdays.
        return Array.from({ length: 12 }, (_, month) => Date.UTC(2000, month))
          .flatMap((day) => [format(day), months.format(day)])
          .map((name) => name.toLowerCase().replace(/[.-].*/, ''))
      }),
    ),
  )
  return (
    namesInDates.has(word.toLowerCase()) || /^([AP]M|[CEMP][SD]T|[CEW]ES?T|BST|GMT)$/.test(word)
  )
}

/** Whether a file's upload time disagrees with the timestamp stored in the snapshot. */
export const isMisdated = (file: ListedFile): boolean =>
  Math.abs(file.listedAt - getFileTime(file)) > TOLERANCE_MS
