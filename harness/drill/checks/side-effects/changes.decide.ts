import { adviseOnChanges, type Change, PARTS, type Part } from '../../../verdict/record/changes.ts'
import type { EventBody } from '../../../verdict/record/record.ts'

/** What differs after some procedures, and which parts could not be compared. */
export type InventoryDiff = {
  readonly procedures: readonly string[]
  /** A change is intended if it is a procedure's `job`, or `declared` in the project file. */
  readonly changes: readonly (Change & { readonly meant: 'job' | 'declared' | 'no' })[]
  readonly unread: readonly { readonly part: Part; readonly why: string }[]
  /** What was left out for its size, such as `entities`. */
  readonly omitted?: readonly string[] | undefined
}

/** Builds the result of the side-effect check, which fails on any unintended change. */
export function checkSideEffects(diff: InventoryDiff): EventBody {
  const { procedures, changes, unread, omitted = [] } = diff
  const { job = [], declared, no: unintended } = Object.groupBy(changes, ({ meant }) => meant)
  const procedure = procedures.join(' or ')
  const texts = { title: 'Side effects of procedures', procedure, detail: describeAll(job) }
  const about = { type: 'check', kind: 'side-effects', ...texts } as const
  if (unintended) {
    const hint = adviseOnChanges(procedures.at(-1), unintended)
    return { ...about, outcome: 'missed', saw: describeAll(unintended), hint }
  }
  if (unread[0]) {
    const parts = unread.map(({ part }) => part).join(', ')
    const saw = `it is unknown whether ${procedure} changed ${parts}: ${unread[0].why}`
    return { ...about, outcome: 'not-checked', saw }
  }
  const saw = [
    declared && `declared in runbook.side-effects: ${procedure} ${describeAll(declared)}`,
    omitted.length > 0 && `all was compared except for the ${omitted.join(' and the ')}`,
  ]
  return { ...about, outcome: 'met', saw: saw.filter(Boolean).join('; ') }
}

const PAST = { adds: 'added', changes: 'changed', removes: 'removed' } as const

const describeAll = (changes: readonly Change[]): string =>
  changes
    .map(({ verb, part, name, noun = PARTS[part], detail }) => {
      return `${PAST[verb]} the ${noun} ${name}${detail ? ` (${detail})` : ''}`
    })
    .join(', ')
