import { escapeMarkup } from '../lib/escape.ts'

/** Text that is HTML already. */
export type Html = { readonly text: string }

/** Marks a text as HTML, so that a template does not escape it. */
export const raw = (text: string): Html => ({ text })

type Part = string | number | undefined | Html | readonly Part[]

/** A template whose values are escaped, except for those that are templates themselves. */
export const html = (strings: TemplateStringsArray, ...values: readonly Part[]): Html =>
  raw(String.raw({ raw: strings }, ...values.map(asHtml)))

function asHtml(part: Part): string {
  if (part === undefined) return ''
  if (typeof part === 'object') return 'text' in part ? part.text : part.map(asHtml).join('')
  return escapeMarkup(String(part)).replace(/(\d) (?=(ms|s|min|h|%)\b)/g, '$1\u00a0') // a number and its unit stay on one line
}

/** Encodes a relative path for a link in HTML or Markdown. No name in it can make it an address. */
export const encodeLink = (path: string): string =>
  encodeURIComponent(path.toWellFormed())
    .replaceAll('%2F', '/')
    .replaceAll('(', '%28')
    .replaceAll(')', '%29')
