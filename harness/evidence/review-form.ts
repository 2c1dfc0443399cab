/** Reads the text of a review. Each line is either used, or returned as a mistake. */

import type { Token } from 'markdown-it'
import { loadOnUse } from '../lib/load-on-use.ts'
import { DUE_FORMS, isDue, isPlaceholder } from './action-fields.ts'
import type { CorrectiveAction } from './corrective-actions.ts'

/** The label of each field in `review.md`. A field that is not filled in is an empty string. */
export const LABELS = {
  operator: 'Operator',
  approver: 'Approver',
  others: 'Other participants',
  reason: 'Reason for the drill',
  reportedTo: 'Reported to',
} as const
export type Fields = Record<keyof typeof LABELS, string>

export const COLUMNS = ['Finding', 'Corrective action', 'Owner', 'Due date', 'ID']

export const INSTRUCTIONS = `Fill in the empty fields. Write names as \`Ada Lovelace <ada@example.com>\`. Do not change an ID.
For each further finding, add a row without an ID. The table also has the open corrective actions of
earlier drills. To close one, state what was done, and write \`done\` as its due date.`

/** The lines that say nothing about the run. A stored review may have the last one. */
const KNOWN_LINES = [
  ...INSTRUCTIONS.split('\n'),
  'earlier drills. To close one, write `done` as its due date.',
]

export type Mistake = {
  readonly line: number
  readonly text: string
  readonly why: string
  /** The row was read, without its wrong cell. */
  readonly isRowKept?: boolean
}

const markdownIt = loadOnUse<typeof import('markdown-it').default>('markdown-it')

/** Reads the fields and the table of a review. The text may come from an untrusted record. */
export function parseReview(text: string) {
  const lines = text.split('\n')
  const tokens: Token[] = []
  // The cells and fields are plain text, so only the blocks are parsed.
  const parser = markdownIt()({ html: true })
  parser.block.parse(text, parser, {}, tokens)
  const fields: Partial<Fields> = {}
  const rows: CorrectiveAction[] = []
  /** What is wrong with each line that was read, by its index. */
  const problems = new Map<number, Problem | undefined>()
  let columns = 0
  for (const [i, { type, map, level }] of tokens.entries()) {
    const [from] = map ?? [0]
    if (type === 'list_item_open' && level === 1 && tokens[i + 1]?.type === 'paragraph_open') {
      const { map: span, content } = tokens[i + 2] as Token
      const [first, end] = span ?? [from, from]
      const field = readField(content, lines.slice(first, end), fields)
      if (field.key) fields[field.key] = field.value
      for (const [n, why] of field.problems.entries()) problems.set(first + n, toProblem(why))
    } else if (type === 'tr_open' && tokens[i - 1]?.type === 'thead_open') {
      columns = countColumns(listCells(tokens, i))
      problems.set(from, toProblem(columns === 0 && `the table must have the columns ${NAMES}`))
      problems.set(from + 1, undefined)
    } else if (type === 'tr_open' && columns > 0) {
      const { row, why } = readRow(lines[from] ?? '', listCells(tokens, i), columns)
      if (row) rows.push(why ? { ...row, isUnclear: true } : row)
      problems.set(from, why ? { why, isRowKept: row !== undefined } : undefined)
    }
  }
  const mistakes = lines.flatMap((line, i): Mistake[] => {
    const problem = problems.has(i) ? problems.get(i) : toProblem(explainUnread(line.trim()))
    return problem ? [{ ...problem, line: i + 1, text: line.trim() }] : []
  })
  const all = Object.fromEntries(KEYS.map((key) => [key, fields[key] ?? ''])) as Fields
  return { fields: all, rows, mistakes }
}

type Problem = Pick<Mistake, 'why' | 'isRowKept'>

const toProblem = (why: string | false): Problem | undefined => (why ? { why } : undefined)

const KEYS = Object.keys(LABELS) as (keyof Fields)[]
const NAMES = COLUMNS.join(', ')
const NOTES = "Put notes into another file in the run's folder, which is signed too"

function explainUnread(line: string): string | false {
  if (line === '' || /^# Review( of \S+)?$/.test(line) || KNOWN_LINES.includes(line)) return false
  return line.startsWith('|')
    ? 'the row is outside the table; leave no empty line between the rows, and give the header as many cells as the line of dashes'
    : `this is no field and no row. ${NOTES}`
}

/** Reads an item of the list. `problems` has an entry for each of its lines that was read. */
function readField(
  content: string,
  lines: readonly string[],
  earlier: Partial<Fields>,
): { key?: keyof Fields; value: string; problems: readonly (string | false)[] } {
  const [, label = '', text = ''] = /^([^:]{1,40}):[*_]*(.*)$/s.exec(content) ?? []
  const name = simplify(label.replaceAll(/[*_]/g, ''))
  const key = KEYS.find((each) => LABELS[each].toLowerCase() === name)
  const refuse = (why: string) => ({ value: '', problems: [why] })
  if (key === undefined)
    return refuse(`expected one of the fields ${Object.values(LABELS).join(', ')}`)
  if (earlier[key] !== undefined) return refuse(`the field "${LABELS[key]}" appears twice`)
  if (key !== 'operator' && key !== 'approver')
    return { key, value: text.replaceAll(/\s+/g, ' ').trim(), problems: lines.map(() => false) }
  // These fields decide who must sign, so each version has to find the same person in them.
  const form = `write one person on one line: "- ${LABELS[key]}: Ada Lovelace <ada@example.com>"`
  const value = new RegExp(`^- ${LABELS[key]}:(.*)`).exec(lines[0] ?? '')?.[1]?.trim()
  if (value === undefined) return refuse(form)
  const addresses = new Set(value.split(/[\s<>,;]/).filter((word) => word.includes('@')))
  return { key, value, problems: lines.map((_, i) => (i > 0 || addresses.size > 1) && form) }
}

/** A label that was copied from a web page may have non-breaking spaces. */
const simplify = (label: string): string => label.replaceAll(/\s/g, ' ').trim().toLowerCase()

/** Returns 0 for another table than ours, whose last column may be missing. */
function countColumns(titles: readonly string[]): number {
  const isOurs = titles.every((title, i) => simplify(title) === COLUMNS[i]?.toLowerCase())
  return isOurs && titles.length >= COLUMNS.length - 1 ? titles.length : 0
}

function readRow(
  line: string,
  cells: readonly string[],
  columns: number,
): { row?: CorrectiveAction; why?: string | false } {
  // The parser drops the cells beyond the last column, and adds the missing ones.
  const { length } = line
    .trim()
    .replace(/^\||(?<!\\)\|$/g, '')
    .split(/(?<!\\)\|/)
  if (length > columns)
    return { why: `the row has ${length} cells, and not ${columns}; write a | as \\|` }
  if (length < COLUMNS.length - 1) return { why: `the row needs the cells ${NAMES}. ${NOTES}` }
  const [failure = '', action = '', owner = '', due = '', id = ''] = cells
  if (failure === '' && id === '') return { why: cells.some(Boolean) && 'the row names no finding' }
  const placeholder = [action, owner].find((cell) => cell !== '' && isPlaceholder(cell))
  return {
    row: { failure, action, owner, due, id, ...(placeholder && { action: '', due: '' }) },
    why: placeholder
      ? `"${placeholder}" is a placeholder; fill in the cell, or leave it empty`
      : due !== '' && !isDue(due) && DUE_FORMS,
  }
}

/** Returns the texts of the row that begins with the token at `start`. */
function listCells(tokens: readonly Token[], start: number): readonly string[] {
  const cells: string[] = []
  for (let i = start; tokens[i] && tokens[i]?.type !== 'tr_close'; i++) {
    const { type, content } = tokens[i] as Token
    if (type === 'inline') cells.push(content.replace(/\\([\\<[])/g, '$1'))
  }
  return cells
}
