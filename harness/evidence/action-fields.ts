/** The fields of a corrective action, in a review and in the project's file alike. */

import { z } from 'zod'

const UNDECIDED =
  /^(tb[acd]|todo|fixme|wip|to be (added|announced|confirmed|decided|defined|determined|done))\b/
/** Without the punctuation, these words also begin a true cause. */
const LABEL = /^\W*(to.do|placeholder)\s*[-:,(–—]/i
const EMPTY_WORD =
  /^(to do|placeholder( text)?|n a|t b [acd]|none|nil|null|unknown|pending|later|open|some(one|body)|nobody|x+|yyyy mm dd|what went wrong and what you have changed|cause|action|owner|name|)$/

/** Whether a text says nothing: it is empty, or stands for a text that is yet to be written. */
export function isPlaceholder(text: string): boolean {
  const words = text
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}]+/gu, ' ')
    .trim()
  return (
    UNDECIDED.test(words) ||
    LABEL.test(text) ||
    EMPTY_WORD.test(words) ||
    /^<[^<>@]*>$/.test(text.trim())
  )
}

export const isDone = (due: string): boolean => /^done\.?$/i.test(due)

/** Whether a due date has one of the two forms that a person may write. */
export const isDue = (due: string): boolean => isDone(due) || z.iso.date().safeParse(due).success

export const DUE_FORMS = 'write the due date as YYYY-MM-DD, or write "done"'

const MONTH = '(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*'
const WITH_MONTH = new RegExp(`^(\\d\\d? ${MONTH}|${MONTH} \\d\\d?,?) \\d{4}$`, 'i')

/**
 * Returns the day of a due date, unless it is in doubt. A signed review may name the month, as in
 * `1 Nov 2026`. In `02.01.2027`, either number may be the month.
 */
export function readDueDay(due: string): string | undefined {
  if (isDue(due)) return isDone(due) ? undefined : due
  return WITH_MONTH.test(due) ? new Date(`${due} UTC`).toJSON()?.slice(0, 10) : undefined
}
