/** The list of what `evidence collect` has expected from a CI system, and what it got. */

import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { writeJson } from '../lib/replace-file.ts'
import { list } from '../lib/schemas.ts'
import { readJson } from '../verdict/record/files.ts'
import { Format } from '../verdict/record/format.ts'

/** A CI job that should have left a run, or a scheduled night that has no job. */
const Expected = z.strictObject({
  /** The name by which a corrective action explains it. */
  id: z.string(),
  at: z.iso.datetime(),
  /** The name of the job, if the CI system still has it. */
  job: z.string().optional(),
  /** Whether the job is the drill of a scheduled night. */
  isNight: z.boolean(),
  /** The result in the words of the CI system, such as `failure`. */
  conclusion: z.string().optional(),
  /** The folder of the run, beside this list. */
  folder: z
    .string()
    .regex(/^\w[\w-]*$/)
    .optional(),
  /** Why there is no run. */
  problem: z.string().optional(),
})
export type Expected = z.infer<typeof Expected>

/** The `job` of a lost artifact with the runs of earlier months. */
export const BUNDLE_JOB = 'report'

export const Collection = z.strictObject({
  format: Format,
  /** Such as `github:acme/dr`. */
  source: z.string(),
  /** Each scheduled night between these two times is in `expected`. */
  since: z.iso.datetime(),
  until: z.iso.datetime(),
  /** For each workflow of GitHub, the number of the last run that was looked at. */
  lastNumbers: z.record(z.string(), z.number()),
  /** The artifact with earlier runs that was read last. */
  bundle: z.string().optional(),
  expected: list(Expected),
})
export type Collection = z.infer<typeof Collection>

/** The times of a list sort as texts. */
export const earliest = (...times: readonly [string, string]) => times.toSorted()[0] as string
export const latest = (...times: readonly [string, string]) => times.toSorted()[1] as string

const COLLECTION_FILES = 'collected-*.json'

const locate = (folder: string, source: string): string =>
  join(folder, COLLECTION_FILES.replace('*', source.toLowerCase().replaceAll(/\W/g, '-')))

/** Reads the list of each source whose runs are in a folder. @throws {WrongInput} if one is malformed */
export const readCollections = (folder: string): readonly Collection[] =>
  globSync(COLLECTION_FILES, { cwd: folder })
    .sort()
    .map((name) => readJson(join(folder, name), Collection))

/** Reads the list of one source, if the folder has it. */
export function readCollection(folder: string, source: string): Collection | undefined {
  const path = locate(folder, source)
  return existsSync(path) ? readJson(path, Collection) : undefined
}

export const writeCollection = (folder: string, collection: Collection): void =>
  writeJson(locate(folder, collection.source), collection)

/**
 * Marks each run that was collected, and is no longer of use.
 * @param isReadable tells that of the name of a folder
 */
export const markLostRuns = (
  collection: Collection,
  isReadable: (folder: string) => boolean,
): Collection => ({
  ...collection,
  expected: collection.expected.map((each) =>
    each.problem !== undefined || isReadable(each.folder ?? '')
      ? each
      : { ...each, problem: `its folder ${each.folder} was removed, or cannot be read` },
  ),
})
