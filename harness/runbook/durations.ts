import type { MarkdownIt } from 'markdown-it'
import parseDuration from 'parse-duration'
import { loadOnUse } from '../lib/load-on-use.ts'

// Finds the times that the text of a procedure states.

const NUMBERS = 'one two three four five six seven eight nine ten eleven twelve'.split(' ')
const TENS = 'twenty thirty forty fifty sixty seventy eighty ninety'.split(' ')
const WORDS = new Map([
  ...NUMBERS.map((word, i) => [word, i + 1] as const),
  ...TENS.map((word, i) => [word, 10 * (i + 2)] as const),
  ['fifteen', 15],
])
const NUMBER_WORD = new RegExp(
  `\\b(?:(${TENS.join('|')})[ -])?(${[...WORDS.keys()].join('|')})\\b`,
  'g',
)

const UNIT = '(?:s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|wks?|weeks?|months?)'
const AMOUNT = String.raw`(?:\d+(?:\.\d+)?[ -]?${UNIT}){1,8}\b`
/** A duration, or a range such as "20-30 min" or "30 min to 1 h". The groups are its two ends. */
const DURATION = new RegExp(
  String.raw`(?<![\w=]|\d[.,:/])(?<! \.)(?:(?:(${AMOUNT})|[\d.]{1,20})(?:[-–—]| to | [-–] ))?(${AMOUNT})`,
  'g',
)
/** A time in any form, even one without a number: "a few hours", "1h30". */
const TIME = new RegExp(
  String.raw`\b(seconds|mins|minute[ns]?|hrs|hours?|days?|weeks?|weekend|months?|overnight|tomorrow|morning|afternoon)\b|\(min\)|\(\d+:\d\d\)|(?<![\w=])[\d½¼¾]+\+?[ -]?${UNIT}(\d\d?[ms]\w*|\d\d)?\b`,
)
/** The age of a file, and a label such as "step 3d", are never the duration of a step. */
const AGE = new RegExp(
  `(older|newer) than ${AMOUNT}|(?<!\\d)${AMOUNT} (old|ago)\\b|\\bstep \\d+[dh]\\b|^\\d+[dh][.)] `,
  'g',
)
/** Words after which a time may be a limit, a schedule, a sum, or a part of a longer time. */
const AMBIGUOUS =
  /\b(if|every|each|once|twice|times|per|within|last|past|expires?|valid|rto|rpo|ttl|timeout|limit|retention|since|total|least|than|half|quarters?|hundred|thousand|dozen)\b|(?<!\bwait )\bfor (\w+ ){0,2}\d|×|\b(\d+ ?x|x ?\d+)\b|[a-z]\/(node|host|server|gb)|\d ?(h|hrs?|hours?) \d+\b(?! ?m)|\b[45]0\ds\b/
/** A number that may be the end of a longer one: "1 200 s", "1'200 s", "1.200 s", "two 5-min waits". */
const SPLIT_NUMBER = new RegExp(
  String.raw`(?:(?<![\w-])\d+(?: |[^\w\s.(|~–—-]| [.,'] ?)|(?<![\w.)])\.)${AMOUNT}|\b[1-9]\d{0,2}[. ]\d{3}[ -]?${UNIT}\b`,
)
/** These words may multiply the time of another sentence. */
const REPEATED = /\. (per\b|for each|on each|each\W*$)|\brepeat\b/

const markdownIt = loadOnUse<typeof import('markdown-it').default>('markdown-it')
let utilities: MarkdownIt['utils'] | undefined

/** Resolves escapes such as `1\.5`, and entities such as `&nbsp;`, which exporters write. */
function unescapeMarkdown(text: string): string {
  utilities ??= markdownIt()().utils
  return utilities.unescapeAll(text)
}

/** Removes markup, code and ages, and writes numbers in digits. */
const normalize = (markdown: string): string =>
  unescapeMarkdown(markdown)
    .replaceAll(/[\u2010-\u2012\u2212]/g, '-')
    .replaceAll(/\b\d+ ?M\b/g, '$& each') // a size, or minutes: mark it as ambiguous
    .toLowerCase()
    .replaceAll(/`([~\d][^`]*)`|`[^`]*`|\]\([^)\]]*\)|https?:\S+|\*|\b_+|_+\b/g, '$1')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\b(?:a )?half[ -](?:an? )?(?=minute|hour|day)/g, (all, at, text) =>
      text.endsWith('and ', at) ? all : '0.5 ',
    )
    .replaceAll(/\ban? (?=(minute|hour|day|week)\b)/g, '1 ')
    .replaceAll(
      NUMBER_WORD,
      (_, tens, word) => `${(WORDS.get(tens) ?? 0) + (WORDS.get(word) ?? 0)}`,
    )
    .replaceAll(AGE, '')

/** Whether a text mentions a length of time, clearly or not. */
export const mentionsTime = (markdown: string): boolean => TIME.test(normalize(markdown))

/**
 * Adds up the durations in a text. A range counts as its upper end, and a day as 24 hours.
 * @returns `atLeast`, the sum of the clear durations in minutes; and the same as `minutes`, unless
 *   the text has no time or an ambiguous one
 */
export function readDuration(markdown: string): { minutes: number | undefined; atLeast: number } {
  const plain = normalize(markdown)
  const timed = plain.split(/[.;] |\| \|/).filter((sentence) => TIME.test(sentence))
  const clear = timed.filter(
    (sentence) =>
      !AMBIGUOUS.test(sentence) &&
      !SPLIT_NUMBER.test(sentence) &&
      !TIME.test(sentence.replaceAll(DURATION, '')),
  )
  const toMinutes = (text = '') => parseDuration(text.replace('-', ' '), 'm') ?? 0
  const atLeast = [...clear.join('; ').matchAll(DURATION)]
    .map(([, from, to]) => Math.max(toMinutes(from), toMinutes(to)))
    .reduce((sum, each) => sum + each, 0)
  const isClear = timed.length > 0 && clear.length === timed.length && !REPEATED.test(plain)
  return { minutes: isClear ? atLeast : undefined, atLeast }
}

/** Words that name the whole procedure, or one of its objectives. */
const WHOLE = /\b(rto|rpo|mttr|(this|whole|entire) (procedure|runbook)|(whole|entire) recovery)\b/
const ESTIMATE = /\b(estimated?|duration|time|downtime|eta|total|takes)\b/
const FILLER =
  /\b(it|this|the|in|of|is|to|up|about|around|roughly|approx\w*|usually|typical\w*|should|take|est|expected|overall|required|needed|complet\w+|recovery?|restore|point|target|objective)\b/
const ESTIMATE_WORDS = new RegExp(
  [WHOLE, ESTIMATE, FILLER].map(({ source }) => source).join('|'),
  'g',
)

/**
 * Whether a line only estimates the whole procedure, and names no work: "Estimated time: 20 min".
 * @param isIntroduction the line precedes all steps. Later, such a label belongs to its step.
 */
export function isEstimate(markdown: string, isIntroduction: boolean): boolean {
  const text = normalize(markdown).replace(DURATION, '')
  const rest = text.replace(/\bdepend(s|ing) on [\w ]+/, '').replaceAll(ESTIMATE_WORDS, '')
  const isAboutAll = WHOLE.test(text) || (isIntroduction && ESTIMATE.test(text))
  return isAboutAll && !TIME.test(text) && !/[a-z]/.test(rest)
}
