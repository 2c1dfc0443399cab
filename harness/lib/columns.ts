import { stripVTControlCharacters } from 'node:util'
import { wrapAnsi } from 'fast-wrap-ansi'
import { findMax } from './extremes.ts'
import { memoize } from './memoize.ts'

/**
 * Pads the cells of each row to form columns. Colour codes and empty columns take no space, and the
 * last non-empty cell of a row may overflow to the right.
 * @param widest cells wider than this do not widen their column
 */
export function align(rows: readonly (readonly string[])[], widest = 36): readonly string[] {
  const measureCell = (cell = '') => stripVTControlCharacters(cell).length
  const measureColumn = memoize((column: number) => {
    const continued = rows.filter((row) => row.slice(column + 1).some((cell) => cell !== ''))
    const widths = continued.map((row) => measureCell(row[column]))
    return findMax([0, ...widths.filter((width) => width <= widest)])
  })
  const pad = (cell: string, column: number) => {
    const width = Math.max(measureColumn(column), measureCell(cell))
    return width === 0 ? '' : `${cell}${' '.repeat(width - measureCell(cell))}  `
  }
  return rows.map((row) => row.map(pad).join('').trimEnd())
}

/** Breaks a text at spaces into lines of at most `width` characters. A longer word stays whole. */
export const wrap = (text: string, width: number): readonly string[] =>
  text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)|\\S+`, 'g')) ?? ['']

/**
 * Breaks the lines of a text that are wider than a terminal. They continue with a deeper indentation,
 * and a command continues after a backslash, so that it can be copied. A longer word stays whole.
 * @param columns unset for a log, whose lines stay whole
 */
export function fitToWidth(text: string, columns: number | undefined): readonly string[] {
  return text.split('\n').flatMap((line) => {
    if (!columns || stripVTControlCharacters(line).length <= columns) return line
    const rest = line.trimStart()
    const indent = line.slice(0, -rest.length)
    const isCommand = indent !== '' && /^vault-drill .*([^.]|[ /.]\.)$/.test(rest)
    // A break inside quotes would change an argument.
    if (isCommand && /['"]/.test(rest)) return line
    const end = isCommand ? ' \\' : ''
    const width = Math.max(20, columns - indent.length - 2 - end.length)
    const parts = wrapAnsi(rest, width).split('\n')
    return parts.map(
      (part, i) => `${indent}${i > 0 ? '  ' : ''}${part}${i < parts.length - 1 ? end : ''}`,
    )
  })
}
