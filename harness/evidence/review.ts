import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { escapeControls, escapeMarkdown } from '../lib/escape.ts'
import { parseTableRows } from '../lib/markdown-table.ts'
import { replaceFile } from '../lib/replace-file.ts'
import type { Run } from '../report/read-run.ts'
import { readText } from '../verdict/record/files.ts'
import {
  type CorrectiveAction,
  draftActions,
  listEarlierIds,
  renewIds,
} from './corrective-actions.ts'

/** The review of a run: its file `review.md`, filled in before the run is signed. */
export type Review = Readonly<Record<keyof typeof LABELS, string>> & {
  /** An action for each failure of the run, plus any that were added by hand. */
  readonly actions: Actions
}
type Actions = readonly CorrectiveAction[]

/** The label of each field in `review.md`. A field that is not filled in is an empty string. */
export const LABELS = {
  operator: 'Operator',
  approver: 'Approver',
  others: 'Other participants',
  reason: 'Reason for the drill',
  reportedTo: 'Reported to',
} as const

export const REVIEW = 'review.md'

/** The size limit for a review, which also bounds the size of the reports. */
const MAX_BYTES = 1e6

/**
 * Writes a `review.md` to fill in, unless the run has one.
 * @param earlier corrective actions that earlier drills have left open
 * @param operator replaces the operator in the review
 */
export function writeReview(run: Run, earlier: Actions, operator?: string): void {
  const path = join(run.folder, REVIEW)
  const text = existsSync(path) ? readText(path, MAX_BYTES) : draftReview(run, earlier)
  const line = (old: string) => (operator === undefined ? old : `- Operator: ${operator}`)
  replaceFile(path, text.replace(/^- Operator:.*$/m, line))
}

const draftReview = (
  run: Run,
  earlier: Actions,
): string => `# Review of ${escapeMarkdown(run.file.id)}

Fill in the empty fields. Write names as \`Ada Lovelace <ada@example.com>\`. Do not change an ID.
For each further finding, add a row without an ID. The table also has the open corrective actions of
earlier drills. To close one, state what was done, and write \`done\` as its due date.

${Object.values(LABELS)
  .map((line) => `- ${line}:\n`)
  .join('')}
| Finding | Corrective action | Owner | Due date | ID |
| --- | --- | --- | --- | --- |
${withFailures(run, earlier).map(formatActionRow).join('')}`

/** Adds a corrective action for each failure of the run that `rows` does not cover yet. */
const withFailures = (run: Run, rows: Actions): Actions => [
  ...rows,
  ...draftActions(run).filter(({ id }) => !rows.some((row) => row.id === id)),
]

const formatActionRow = ({ failure, action, owner, due, id }: CorrectiveAction): string => {
  const cells = [failure, action, owner, due, id].map((cell) =>
    escapeControls(cell.replace(/\s+/g, ' ')).replace(/[\\|<[]/g, '\\$&'),
  )
  return `|${cells.map((cell) => (cell === '' ? ' ' : ` ${cell} `)).join('|')}|\n`
}

/** Reads the review. A failure that was removed from it is added again. */
export function readReview(run: Run): Review {
  const path = join(run.folder, REVIEW)
  const text = existsSync(path) ? readText(path, MAX_BYTES) : ''
  const line = (name: string) => new RegExp(`^- ${name}:(.*)$`, 'm').exec(text)?.[1]?.trim() ?? ''
  const written = parseTableRows(text)
    .map((row) => row.map((cell) => cell.replace(/\\([\\<[])/g, '$1')))
    .map(([failure = '', action = '', owner = '', due = '', id = '']) => {
      return { failure, action, owner, due, id }
    })
  const fields = Object.entries(LABELS).map(([name, text]) => [name, line(text)])
  return {
    ...(Object.fromEntries(fields) as Record<keyof typeof LABELS, string>),
    actions: withFailures(run, renewIds(written, new Map(listEarlierIds(run)))),
  }
}
