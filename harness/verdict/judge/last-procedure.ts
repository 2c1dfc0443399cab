/** What a user's procedure did, if it ran to its end and a check then failed. Such a mistake is silent. */

import { listFilledLines, quoteLines } from '../../lib/quote-lines.ts'
import { ofType } from '../record/find-events.ts'
import type { Event } from '../record/record.ts'
import type { Cause } from '../record/verdict.ts'

/** How programs report a problem. `curl -s` then still exits with 0, and so does Vault after a warning. */
const ERROR =
  /\b(errors?|warnings?|ignored|fail(ed|ure)?|denied|refused|invalid|cannot|not found|no such)\b/i
const MAX_LINES = 4

/**
 * Describes the user's procedure that has last run in the step of the scenario that has failed.
 * @param failure the first event that shows the failure
 * @returns the last lines of its output that look like an error, or else its last lines
 */
export function describeLastProcedure(
  events: readonly Event[],
  failure: Event,
): Cause['procedure'] {
  const before = events.slice(0, events.indexOf(failure))
  const periods = ofType(before, 'period')
  const begun =
    periods.find(({ step }) => step === periods.at(-1)?.step)?.at ?? Number.NEGATIVE_INFINITY
  const steps = ofType(before, 'step').filter(({ from }) => from >= begun)
  const last = steps.at(-1)
  if (last?.origin !== 'user' || last.outcome === 'failed') return undefined
  // A watch and a record of real data have no output.
  if (steps.every(({ output }) => output === undefined)) return undefined
  const lines = steps
    .filter(({ procedure }) => procedure === last.procedure)
    .flatMap(({ output = '' }) => listFilledLines(output))
  const errors = lines.filter((line) => ERROR.test(line))
  return {
    name: last.procedure,
    output: quoteLines((errors.length > 0 ? errors : lines).slice(-MAX_LINES)),
    hasErrors: errors.length > 0,
    // A probe often needs data that the scenario has stored only after its backup.
    restoredStep: failure.type === 'probe-timeout' ? findRestoredStep(before, begun) : undefined,
  }
}

/** Returns the number of the scenario's step that has saved the snapshot that was restored since then. */
function findRestoredStep(events: readonly Event[], since: number): number | undefined {
  const restore = ofType(events, 'restore').findLast(({ from }) => from >= since)
  const saved = ofType(events, 'snapshot').find(({ sha256 }) => sha256 === restore?.sha256)
  return saved && (ofType(events, 'period').findLast(({ at }) => at <= saved.to)?.step || undefined)
}
