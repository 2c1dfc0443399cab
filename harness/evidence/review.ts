import { isUtf8 } from 'node:buffer'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { escapeControls, escapeMarkdown } from '../lib/escape.ts'
import { decodeUserText } from '../lib/read-file.ts'
import { replaceFile } from '../lib/replace-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Run } from '../report/read-run.ts'
import { readBytes } from '../verdict/record/files.ts'
import { isDone, isPlaceholder, readDueDay } from './action-fields.ts'
import {
  type CorrectiveAction,
  draftActions,
  listEarlierIds,
  renewIds,
  shortHash,
} from './corrective-actions.ts'
import {
  COLUMNS,
  type Fields,
  INSTRUCTIONS,
  LABELS,
  type Mistake,
  parseReview,
} from './review-form.ts'

/** The review of a run: its file `review.md`, filled in before the run is signed. */
export type Review = Readonly<Fields> & {
  /** An action for each failure of the run, those added by hand, and one for each unclear line. */
  readonly actions: Actions
  /** What `sign` refuses, each with its file and line. A review that is already signed may have some. */
  readonly mistakes: readonly string[]
}
type Actions = readonly CorrectiveAction[]

export const REVIEW = 'review.md'

/** The size limit for a review, which also bounds the size of the reports. */
const MAX_BYTES = 1e6
const MAX_MISTAKES = 20

/**
 * Writes a `review.md` to fill in, unless the run has one.
 * @param rows the findings that the form asks about
 * @param operator replaces the operator in the review. No other byte of it changes.
 * @throws {WrongInput} if the operator cannot be replaced
 */
export function writeReview(run: Run, rows: Actions, operator?: string): void {
  const path = join(run.folder, REVIEW)
  if (!existsSync(path)) replaceFile(path, draftReview(run, rows))
  if (operator === undefined || readReview(run).operator === operator) return
  const bytes = readBytes(path, MAX_BYTES)
  const [text, line] = [bytes.toString(), `- Operator: ${operator}`]
  if (!isUtf8(bytes) || !OPERATOR.test(text))
    throw new WrongInput(`${path}: write the line "${line}" into this file, and save it as UTF-8`)
  replaceFile(
    path,
    text.replace(OPERATOR, () => line),
  )
}

const OPERATOR = /(?<=^\uFEFF?)- Operator:.*/m

const draftReview = (run: Run, rows: Actions): string => `# Review of ${escapeMarkdown(run.file.id)}

${INSTRUCTIONS}

${Object.values(LABELS)
  .map((line) => `- ${line}:\n`)
  .join('')}
${formatRow(COLUMNS)}${formatRow(COLUMNS.map(() => '---'))}${rows.map(formatActionRow).join('')}`

/** Adds a corrective action for each failure of the run that `rows` does not cover yet. */
export const withFailures = (run: Run, rows: Actions): Actions => [
  ...rows,
  ...draftActions(run).filter(({ id }) => !rows.some((row) => row.id === id)),
]

/** An action of an earlier review may have cells that `sign` would refuse. */
const formatActionRow = ({ failure, action, owner, due, id }: CorrectiveAction): string =>
  formatRow([
    failure,
    ...[action, owner].map((cell) => (isPlaceholder(cell) ? '' : cell)),
    isDone(due) ? due : (readDueDay(due) ?? ''),
    id,
  ])

function formatRow(texts: readonly string[]): string {
  const cells = texts.map((cell) =>
    escapeControls(cell.replace(/\s+/g, ' ')).replace(/[\\|<[]/g, '\\$&'),
  )
  return `|${cells.map((cell) => (cell === '' ? ' ' : ` ${cell} `)).join('|')}|\n`
}

/** Reads the review. A failure that was removed from it is added again. */
export function readReview(run: Run): Review {
  const { text, wrongEncoding } = readReviewText(run)
  const { fields, rows, mistakes } = parseReview(text)
  const unclear = mistakes
    .filter(({ isRowKept }) => !isRowKept)
    .slice(0, MAX_MISTAKES)
    .map((mistake) => toFinding(mistake, run))
  return {
    ...fields,
    actions: [...withFailures(run, renewIds(rows, new Map(listEarlierIds(run)))), ...unclear],
    mistakes: wrongEncoding
      ? [wrongEncoding]
      : mistakes.slice(0, MAX_MISTAKES).map(({ line, why }) => `${REVIEW}:${line}: ${why}`),
  }
}

/** Returns the text of a review. A signed one must open, so a wrong encoding only damages letters. */
export function readReviewText({ folder }: Pick<Run, 'folder'>): {
  text: string
  wrongEncoding?: string
} {
  const path = join(folder, REVIEW)
  if (!existsSync(path)) return { text: '' }
  const bytes = readBytes(path, MAX_BYTES)
  try {
    return { text: decodeUserText(bytes, REVIEW) }
  } catch (error) {
    if (!(error instanceof WrongInput)) throw error
    return { text: bytes.toString().replaceAll(/\r\n?/g, '\n'), wrongEncoding: error.message }
  }
}

const toFinding = ({ line, text }: Mistake, { file }: Run): CorrectiveAction => ({
  failure: `Line ${line} of the review of ${file.id} is unclear: “${text.slice(0, 200)}”`,
  action: '',
  owner: '',
  due: '',
  id: shortHash([file.id, line]),
})
