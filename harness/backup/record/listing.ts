import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

/** Milliseconds since 1970. */
const Instant = z.number().min(-1e15).max(1e15)

/** One file of a backup location, and what was read of it. */
const ListedFile = z.strictObject({
  /** Below the location. */
  name: z.string(),
  bytes: z.number(),
  /** From the listing. Equal digests mean equal content. */
  digest: z.string().optional(),
  /** The upload time, or the modification time in a folder. A copy changes it. */
  listedAt: Instant,
  /** The time inside the archive. */
  savedAt: Instant.optional(),
  /**
   * `valid`: it was read in full. `header`: its first bytes begin a snapshot. `locked`: it is encrypted,
   * or the store does not return it. `other`: no snapshot. Missing: only the listing is known.
   */
  content: z
    .enum(['valid', 'header', 'locked', 'empty', 'truncated', 'corrupt', 'other'])
    .optional(),
  /** What it is instead of a valid snapshot, as the end of "it is …". */
  is: z.string().optional(),
  /** Its size or its first bytes are unusual, and the limit of downloads was reached. */
  isSuspect: z.literal(true).optional(),
  /** Of a valid snapshot: the UUIDs of its mounts. A restore keeps them, and no other cluster has them. */
  mounts: list(z.string()).optional(),
})
export type ListedFile = z.infer<typeof ListedFile>

/** What `snapshot rpo` has found in one location. */
export const Listing = z.strictObject({
  role: z.enum(['primary', 'copy']),
  location: z.string(),
  /** The files of the backup job, by `listedAt`, the oldest one first. */
  files: list(ListedFile),
  /** How many other files the location has. */
  ignored: z.int(),
  /** How many files were requested in full, and how many with a range. */
  downloads: z.strictObject({ full: z.int(), ranged: z.int() }),
})
export type Listing = z.infer<typeof Listing>

/** How far two clocks may differ, or an upload may come after its snapshot, without a finding. */
export const TOLERANCE_MS = 5 * 60_000

/** The time inside the archive where it was read, else that of the listing. */
export const timeOfFile = ({ savedAt, listedAt }: ListedFile): number => savedAt ?? listedAt

/** The name without its numbers. The files of one job mostly have the same. */
export const patternOf = ({ name }: ListedFile): string => name.replace(/\d+/g, '#')

/** Whether the archive contradicts the time of the listing. */
export const isMisdated = (file: ListedFile): boolean =>
  Math.abs(file.listedAt - timeOfFile(file)) > TOLERANCE_MS
