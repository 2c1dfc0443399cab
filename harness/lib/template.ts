/** Fills the Liquid templates of generated files. Each value is escaped for the file's language. */

import type { LiquidOptions } from 'liquidjs'
import { stringify } from 'yaml'
import { loadOnUse } from './load-on-use.ts'
import { quoteIfNeeded } from './quoted.ts'

const liquidjs = loadOnUse<typeof import('liquidjs')>('liquidjs')

/** Each language turns a text into one word of Bash, on one line. */
const LANGUAGES = {
  shell: (text: string) => quoteInCodes(text, /[\p{Cc}\u2028\u2029]/u),
  /** A command in any YAML scalar of a CI job, where `${{` begins an expression. */
  'shell in YAML': (text: string) => quoteInCodes(text, /[\p{C}\u2028\u2029#${}]|:(?![\w-])/u),
}

/** Writes a value as a YAML scalar on one line. */
export const quoteForYaml = (value: string | number): string =>
  /\p{C}/u.test(`${value}`)
    ? JSON.stringify(value)
    : stringify(value, { lineWidth: 0, blockQuote: false }).trimEnd()

/** Quotes a word. Characters that match `unsafe` are written as bytes, as in `$'\x0a'`. */
function quoteInCodes(text: string, unsafe: RegExp): string {
  if (!unsafe.test(text)) return quoteIfNeeded(text)
  const toCodes = (character: string) =>
    Buffer.from(character).toString('hex').replaceAll(/../g, '\\x$&')
  return `$'${text.replaceAll(new RegExp(`${unsafe.source}|['\\\\]`, 'gu'), toCodes)}'`
}

/**
 * Returns a function that fills a template with `values`. Each text in them is escaped before the
 * template sees it, so it stays escaped in a capture or an include, and needs no quotes around it.
 * The filter `raw` returns the original text, and `yaml` writes a text as a YAML scalar.
 */
export function createRenderer(
  language: keyof typeof LANGUAGES,
  values: object,
  options: LiquidOptions = {},
): (template: string, ownValues?: object) => string {
  const originals = new Map<unknown, string>()
  const escapeAll = (value: unknown): unknown => {
    if (typeof value === 'string') {
      const escaped = LANGUAGES[language](value)
      originals.set(escaped, value)
      return escaped
    }
    if (Array.isArray(value)) return value.map(escapeAll)
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, escapeAll(each)]))
  }
  const globals = escapeAll(values) as object
  const liquid = new (liquidjs().Liquid)({ ...options, globals, cache: true, strictFilters: true })
  liquid.registerFilter('raw', (value) => originals.get(value) ?? value)
  liquid.registerFilter('yaml', quoteForYaml)
  return (template, ownValues = {}) =>
    liquid.parseAndRenderSync(template, escapeAll(ownValues) as object)
}
