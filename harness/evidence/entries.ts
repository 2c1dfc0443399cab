/** What an entry of the project's file of corrective actions says, and whether it counts. */

import { z } from 'zod'
import { Texts } from '../lib/schemas.ts'
import { isPlaceholder } from './action-fields.ts'

export const Entry = z.strictObject({
  /** The file and the line. */
  place: z.string(),
  /** The IDs of runs, and of nights that could not be collected. */
  runs: Texts,
  /** The IDs of accepted differences from the real cluster. */
  differences: Texts,
  cause: z.string(),
  action: z.string(),
  owner: z.string(),
  due: z.string(),
  /** As Git states it. Unset if the entry is not committed, or the history is missing. */
  commit: z.strictObject({ hash: z.string(), author: z.string() }).optional(),
})
export type Entry = z.infer<typeof Entry>

/** Returns the entry that explains a run. The last one counts. */
export const findEntry = (entries: readonly Entry[], id: string): Entry | undefined =>
  entries.findLast((entry) => entry.runs.includes(id) && isComplete(entry))

export const isComplete = (entry: Entry): boolean => listUnstated(entry).length === 0

const listUnstated = (entry: Entry): readonly string[] =>
  (['cause', 'action', 'owner', 'due'] as const).filter(
    (key) => isPlaceholder(entry[key]) && (key !== 'action' || entry.action !== ''),
  )

/** Says why an entry closes nothing. */
export const describeIncomplete = (entry: Entry): string =>
  `${entry.place} closes nothing, because it has no text or only a placeholder in: ${listUnstated(entry).join(', ')}.`

/** Says where an entry comes from. Anyone can write any author into a commit. */
export const describeCommit = ({ place, commit }: Entry): string =>
  commit
    ? `${place}, commit ${commit.hash.slice(0, 10)} by ${commit.author} (not verified)`
    : `${place}, in no known commit`
