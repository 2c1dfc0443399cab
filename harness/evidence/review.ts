import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tableRows } from '../lib/markdown-table.ts'
import type { Run } from '../report/read-run.ts'
import { type Correction, failuresOf } from './corrections.ts'

/** What people say about a run, in its file `review.md`, before it is signed. */
export type Review = {
  /** `Ada Lovelace <ada@example.com>`; empty when the review names nobody. */
  readonly operator: string
  readonly approver: string
  readonly others: string
  /** The risk or the incident behind the drill. */
  readonly reason: string
  /** The real system that the drill is about. */
  readonly standsFor: string
  /** Who in management was told of the result. */
  readonly reportedTo: string
  /** One for each failure of the run, and what people have added. */
  readonly corrections: readonly Correction[]
}

/** What people fill in, by the beginnings of their lines. */
const LINES = {
  operator: 'Operator',
  approver: 'Approver',
  others: 'Who else took part',
  reason: 'Why this drill',
  standsFor: 'Which of our systems it stands for',
  reportedTo: 'Reported to',
} as const

export const REVIEW = 'review.md'

/**
 * Writes a `review.md` to fill in, unless the run has one.
 * @param earlier corrections that earlier drills have left open
 * @param operator takes the place of the operator whom the review names
 */
export function writeReview(run: Run, earlier: readonly Correction[], operator?: string): void {
  const path = join(run.folder, REVIEW)
  const text = existsSync(path) ? readFileSync(path, 'utf8') : draft(run, earlier)
  const line = (old: string) => (operator === undefined ? old : `- Operator: ${operator}`)
  writeFileSync(path, text.replace(/^- Operator:.*$/m, line))
}

const draft = (run: Run, earlier: readonly Correction[]): string => `# Review of ${run.file.id}

Fill in what is empty, with names such as \`Ada Lovelace <ada@example.com>\`. Do not change an ID.
Add a line without one for each further thing that has to be corrected. What is still open from earlier
drills is here too: write \`done\` below "Until" when it is corrected.

${Object.values(LINES)
  .map((line) => `- ${line}:\n`)
  .join('')}
| What did not pass | What will be done | By whom | Until | ID |
| --- | --- | --- | --- | --- |
${withFailures(run, earlier).map(rowOf).join('')}`

/** Adds the failures of a run that have no row. */
const withFailures = (run: Run, rows: readonly Correction[]): readonly Correction[] => [
  ...rows,
  ...failuresOf(run).filter(({ id }) => !rows.some((row) => row.id === id)),
]

const rowOf = ({ failure, action, who, until, id }: Correction): string => {
  const cells = [failure, action, who, until, id].map((cell) => cell.replaceAll('|', '\\|'))
  return `|${cells.map((cell) => (cell === '' ? ' ' : ` ${cell} `)).join('|')}|\n`
}

/** Reads the review. A failure that somebody has removed from it is added again. */
export function readReview(run: Run): Review {
  const path = join(run.folder, REVIEW)
  const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
  const line = (name: string) => new RegExp(`^- ${name}:(.*)$`, 'm').exec(text)?.[1]?.trim() ?? ''
  const written = tableRows(text).map(
    ([failure = '', action = '', who = '', until = '', id = '']) => {
      return { failure, action, who, until, id }
    },
  )
  const said = Object.entries(LINES).map(([name, text]) => [name, line(text)])
  return {
    ...(Object.fromEntries(said) as Record<keyof typeof LINES, string>),
    corrections: withFailures(run, written),
  }
}
