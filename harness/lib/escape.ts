import chalk from 'chalk'
import { removeMarks } from './foreign-text.ts'

/** Control characters (except tab and line feed), and characters that reorder or break a line. */
const CONTROL = /(?![\t\n])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu

/** Replaces control characters with `\uXXXX`. All other escape functions build on this one. */
export const escapeControls = (text: string): string =>
  removeMarks(text)
    .replaceAll('\r\n', '\n')
    .replace(CONTROL, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)

// biome-ignore lint/suspicious/noControlCharactersInRegex: a style begins with the escape character
const STYLE = /(\u001b\[[\d;]*m)/
/** Bold, dim, and the colours that we use. None of them can hide or move text. */
const OUR_STYLE = /^.\[(1|2|22|3[1-69])m$/

/** Escapes all that a terminal or a CI log would interpret, except for our own colours. */
export const escapeForTerminal = (text: string, hasColors = chalk.level > 0): string =>
  text
    .split(STYLE)
    .map((part, i) => {
      if (i % 2 === 0) return escapeControls(part)
      return hasColors && OUR_STYLE.test(part) ? part : ''
    })
    .join('')
    // GitHub Actions runs `::command::` and `##[command]`.
    .replace(/^([^\S\n]*:)(?=:[a-z])|(##)(?=\[)/gim, '$1$2 ')

/** Escapes a text for an element or a quoted attribute, in HTML or XML. */
export const escapeMarkup = (text: string): string =>
  escapeControls(text).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)

/** Escapes one line or table cell of Markdown. `&<>` become entities, which also work in HTML. */
export const escapeMarkdown = (text: string): string =>
  escapeControls(text.replace(/\s+/g, ' ').trim())
    .replace(/[\\`*_|~[\]]|^[#=+-]/g, '\\$&')
    .replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`)
