/** Reads the examples and the numbers of the pages that explain the results. */

import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseTableRows } from '../../harness/lib/markdown-table.ts'
import { parseMs } from '../../harness/lib/time.ts'
import { CHECKOUT } from '../support/checkout.ts'

export const readPage = (page: string): string => readFileSync(join(CHECKOUT, 'docs', page), 'utf8')

/** One row of a table that follows `<!-- example: NAME -->`. Its cells have no backticks. */
export type Example = {
  readonly page: string
  readonly name: string
  readonly cells: readonly string[]
  /** The rows below it. */
  readonly below: readonly (readonly string[])[]
}

export const listExamples = (): readonly Example[] =>
  globSync('{explanations,reference}/*.md', { cwd: join(CHECKOUT, 'docs') }).flatMap((page) =>
    [...readPage(page).matchAll(/^<!-- example: (\S+) -->\n((?:\|.*\n)*)/gm)].flatMap(
      ([, name = '', table = '']) => {
        const rows = parseTableRows(table.replaceAll('`', ''))
        if (rows.length === 0) throw new Error(`${page}: no table follows the example ${name}`)
        return rows.map((cells, i) => ({ page, name, cells, below: rows.slice(i + 1) }))
      },
    ),
  )

/** Reads a duration such as `20 min 12 s`. `none` is zero. */
export const readMs = (text: string): number =>
  /^(none|0 s)$/.test(text) ? 0 : parseMs(text.replaceAll(' ', ''))

export const readNumber = (text: string): number => Number.parseFloat(text.replace(',', ''))

/** Returns the groups of a pattern. @throws if the text does not match, so that no cell is ignored */
export function match(text: string, pattern: RegExp): readonly string[] {
  const found = pattern.exec(text)
  if (found === null) throw new Error(`nothing matches ${pattern} in "${text.slice(0, 80)}"`)
  return found.slice(1)
}

/** The examples name round times, and the requests that measure them are 100 ms apart. */
const PRECISION_MS = 150

/**
 * Returns the cell if it states these times, so that `70 s` equals `1 min 10 s`. Otherwise it returns
 * the true times.
 * @param form the text of the cell, with `#` for each time
 */
export function stateTimes(
  cell: string,
  form: string,
  times: readonly number[],
  withinMs = PRECISION_MS,
) {
  const pattern = new RegExp(`^${form.replaceAll('#', '((?:[\\d.]+ (?:h|min|s|ms) ?)+)')}$`)
  const stated = (pattern.exec(cell)?.slice(1) ?? []).map(readMs)
  const isTrue = times.every((ms, i) => Math.abs((stated[i] ?? Number.NaN) - ms) <= withinMs)
  const rest = [...times]
  return isTrue ? cell : form.replaceAll('#', () => `${rest.shift()} ms`)
}
