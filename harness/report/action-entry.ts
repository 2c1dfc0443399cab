import { ACTION_FILE } from '../project/file-names.ts'
import type { Run } from './read-run.ts'
import type { Section } from './section.ts'

/** Returns the entry of the project's corrective actions that explains these runs, with its fields still to fill in. */
export const draftEntry = (ids: readonly string[]): string =>
  `- runs: [${ids.map((id) => (/^[\w.-]+$/.test(id) ? id : JSON.stringify(id))).join(', ')}]
  cause: # what went wrong, and what you have changed
  owner:
  due: # YYYY-MM-DD, or done`

/** Whether the audit report has a finding for this run. A shard gets its ID when it is merged. */
export const isFinding = ({ file, scenarios }: Run): boolean =>
  !file.quick &&
  file.missing === undefined &&
  scenarios.some(({ entry, kind, plan }) => entry.result === 'failed' && !kind.isPractice?.(plan))

/** Says how a failed run closes in the audit report. */
export const listEntrySections = (run: Run): readonly Section[] =>
  isFinding(run)
    ? [
        {
          paragraphs: [
            `To close this failure in the audit report, add this entry to ${ACTION_FILE} with your fix. A later signed run must pass.`,
          ],
          code: draftEntry([run.file.id]),
        },
      ]
    : []
