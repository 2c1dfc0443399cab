import { type LineTest, OMISSION } from './output.ts'

/** A block's output, and the exit status of its first failed command (0 if none failed). */
export type BlockOutput = { readonly exitCode: number; readonly output: string }

type OutputCondition = {
  readonly says: string
  readonly holds: (ran: BlockOutput) => boolean
  readonly isDecisive: LineTest
}

const NUMBERS = ['no', 'one', 'two', 'three', 'four', 'five']
const CODE = '`[^`]+`'
const CONDITION = new RegExp(
  `(?:\\b(${NUMBERS.join('|')}) )?(${CODE}(?: or ${CODE})*)( in each line)?`,
  'gi',
)

/** Removes the quoted output, in which "nothing" and "exit status 2" are only text. */
const removeQuotes = (sentence: string): string => sentence.replaceAll(CONDITION, '')

/**
 * Parses the sentence after "Expected:" into conditions on the output. The supported forms are:
 * `X`, no `X`, two `X`, `X` or `Y`, `X` in each line, and "nothing". In X, `…` matches any text,
 * and a space matches any spaces or tabs.
 */
function readConditions(sentence: string): readonly OutputCondition[] {
  const conditions = [...sentence.matchAll(CONDITION)].map(
    ([says, number, codes = '', inEachLine]): OutputCondition => {
      const patterns = [...codes.matchAll(/`([^`]+)`/g)].map(([, code = '']) => toPattern(code))
      const pattern = new RegExp(patterns.join('|'), 'g')
      const count = (text: string) => text.match(pattern)?.length ?? 0
      if (inEachLine !== undefined) {
        return {
          says,
          holds: ({ output }) => lines(output).length > 0 && lines(output).every(count),
          isDecisive: (line) => isFilled(line) && count(line) === 0,
        }
      }
      const isDecisive = (line: string) => count(line) > 0
      if (number === undefined)
        return { says, isDecisive, holds: ({ output }) => count(output) > 0 }
      const wanted = NUMBERS.indexOf(number.toLowerCase())
      return { says, isDecisive, holds: ({ output }) => count(output) === wanted }
    },
  )
  if (/\bnothing\b/i.test(removeQuotes(sentence))) {
    conditions.push({
      says: 'no output',
      holds: ({ output }) => !isFilled(output),
      isDecisive: isFilled,
    })
  }
  return conditions
}

/**
 * Whether a sentence consists only of supported conditions, commas and "and". Any other word may
 * change its meaning, as in "never `sealed`" or "at least two `standby`".
 */
export function isCheckable(sentence: string): boolean {
  const rest = removeQuotes(sentence).replaceAll(/\b(nothing|exit status \d+)/gi, '')
  return rest !== sentence && /^(and\b|[\s,])*$/i.test(rest)
}

/**
 * Describes the first unmet expectation of a step, or returns `undefined` if all are met. The exit
 * status must be 0 unless the sentence names another.
 */
export function findDifference(sentence: string | undefined, ran: BlockOutput): string | undefined {
  const text = sentence ?? ''
  const printed = { ...ran, output: ran.output.replace(OMISSION, '') }
  const missing = readConditions(text).find(({ holds }) => !holds(printed))
  if (missing !== undefined) return `expected ${missing.says}`
  const [, wanted = 0] = /\bexit status (\d+)/i.exec(removeQuotes(text)) ?? []
  if (ran.exitCode === Number(wanted)) return undefined
  return `a command ended with exit status ${ran.exitCode}`
}

/** Returns tests for the lines that decide a sentence. Any other line of an output can be dropped. */
export const listDecisiveLines = (sentence = ''): readonly LineTest[] =>
  readConditions(sentence).map(({ isDecisive }) => isDecisive)

/** A lookbehind that rejects a word after `not`, `no`, `never` or `isn't`. */
const NO_DENIAL = "(?<!(?:\\b(?:[Nn]ot?|[Nn]ever)|n't)(?: yet)?[ \\t]+)"

const isFilled = (text: string): boolean => text.trim() !== ''

const lines = (output: string): readonly string[] => output.split('\n').filter(isFilled)

/** Builds a pattern for whole words that are not negated: `healthy` does not match `not healthy`. */
function toPattern(code: string): string {
  const words = code.trim().split(/\s+/)
  const pattern = words.map((word) => word.split('…').map(RegExp.escape).join('.*')).join('[ \\t]+')
  return `${/^\w/.test(code) ? `${NO_DENIAL}\\b` : ''}${pattern}${/\w$/.test(code) ? '\\b' : ''}`
}
