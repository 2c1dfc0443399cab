import { type Explained, listSentences } from '../../lib/sentence.ts'
import { type Caveat, describeCaveat } from '../caveats.ts'
import { findChecks, ofType } from '../record/find-events.ts'
import type { CheckResult, Event, EventOf, HostSample } from '../record/record.ts'
import type { ObjectiveResult } from '../record/verdict.ts'
import { weighTimeout } from './noise.ts'

/**
 * Judges the postconditions, side effects and facts of a run. A fact that was not checked has no
 * result, only a caveat. The checks of repairs and replicas are inputs to objectives.
 * @param isByPlatform whether a postcondition would also hold without its procedure
 * @param hasStopped whether a procedure has stopped, and the scenario has continued
 */
export function judgeChecks(
  events: readonly Event[],
  host: readonly HostSample[] = [],
  isByPlatform: (check: EventOf<'check'>) => boolean = () => false,
  hasStopped = false,
): readonly ObjectiveResult[] {
  const postconditions = findChecks(events, 'postcondition').map((check) => {
    const { id, procedure, title, outcome, saw, at, waitedMs } = check
    const label = `after ${procedure}, ${title}`
    const result = { ...judgeCheck(check), id: `postcondition:${id}`, label }
    if (outcome === 'met' && isByPlatform(check)) {
      const measured = `${saw}; the platform may have done that by itself`
      return { ...result, measured, isInformational: true }
    }
    if (waitedMs !== undefined) return weighTimeout(result, host, { from: at - waitedMs, to: at })
    // An unchecked postcondition is tolerated if more steps follow: a restore tests its backup.
    const isPreparation = ofType(events, 'step').some(
      ({ from }) => from > at && !isOfBadNight(events, from),
    )
    return { ...result, isInformational: outcome === 'not-checked' && isPreparation }
  })
  const facts = findChecks(events, 'fact').filter(({ outcome }) => outcome !== 'not-checked')
  // The changes of a procedure that has not done its job may be that failure, so none is allowed.
  const hasHints = !hasStopped && !hasProcedureFailed(events)
  const ofFacts = facts.map((check) => {
    const { hint, outcome } = check
    const result = judgeCheck(check)
    if (hint === undefined || outcome !== 'missed' || !hasHints) return result
    return { ...result, explanation: [...(result.explanation ?? []), hint] }
  })
  return [...postconditions, ...judgeSideEffects(events, hasHints), ...ofFacts]
}

/** Whether a step belongs to the run of a backup job that had to fail. That run tests no backup. */
const isOfBadNight = (events: readonly Event[], from: number): boolean =>
  findChecks(events, 'postcondition').find(({ at }) => at > from)?.id === 'fails-safely'

function judgeCheck(check: CheckResult): ObjectiveResult {
  const { id = 'check', title: label, kind, outcome, saw } = check
  const source = kind === 'fact' ? 'the scenario' : 'every run'
  const about = { id, kind: 'check', label, source, isInformational: false, measured: saw } as const
  if (outcome === 'met') return { ...about, result: 'met' }
  const why = explainCheck(check)
  if (outcome === 'missed') return { ...about, result: 'missed', reason: 'check', ...why }
  const measured = kind === 'side-effects' ? 'not read' : `not checked: ${saw}`
  return { ...about, result: 'inconclusive', reason: 'not-tested', measured, ...why }
}

/** Merges the side effects of all procedures into one result. The worst outcome wins. */
function judgeSideEffects(events: readonly Event[], hasHints: boolean): readonly ObjectiveResult[] {
  const all = findChecks(events, 'side-effects')
  const missed = all.filter(({ outcome }) => outcome === 'missed')
  const worst = missed[0] ?? all.find(({ outcome }) => outcome === 'not-checked') ?? all[0]
  if (worst === undefined) return []
  const result = { ...judgeCheck(worst), id: 'side-effects' }
  if (worst.outcome === 'not-checked') return [result]
  if (worst.outcome === 'met') {
    return [{ ...result, measured: all.flatMap(({ saw }) => saw || []).join('; ') || 'none' }]
  }
  const measured = missed.map(({ saw }) => saw).join(', ')
  const [, ...details] = missed.map(explainCheck).flatMap(listSentences)
  const hints = hasHints ? missed.flatMap(({ hint }) => hint ?? []) : []
  return [{ ...result, measured, explanation: [...details, ...hints] }]
}

const hasProcedureFailed = (events: readonly Event[]): boolean =>
  findChecks(events, 'postcondition', 'missed').length > 0 ||
  findChecks(events, 'repair', 'missed').length > 0 ||
  ofType(events, 'error').length > 0

/** Says why a check was missed, or why it was not checked. */
export function explainCheck(check: CheckResult): Explained {
  const { kind, procedure, title, expected = 'yes', outcome, saw } = check
  if (kind === 'side-effects') {
    if (outcome !== 'missed') return { because: saw }
    return { because: `the procedure ${procedure} had side effects`, explanation: [`it ${saw}`] }
  }
  if (outcome === 'not-checked') return { because: describeCaveat(toCaveat(check)) }
  if (check.id === 'fault-undone') {
    return { because: 'what the fault changed was not restored', explanation: [saw] }
  }
  if (kind === 'postcondition') {
    const because = `the procedure ${procedure} did not do its job`
    return { because, explanation: [`expected that ${title}, but ${saw}`] }
  }
  return { because: `${title}: ${expected === 'yes' ? saw : `expected ${expected}, found ${saw}`}` }
}

/** Returns a caveat for each postcondition and each fact that was not checked, and for what a fault has left. */
export function listCheckCaveats(events: readonly Event[]): readonly Caveat[] {
  const unchecked = [
    ...findChecks(events, 'postcondition', 'not-checked'),
    ...findChecks(events, 'fact', 'not-checked'),
  ]
  // A correct job may encrypt its backups, and may leave their deletion to a lifecycle rule.
  const caveats = unchecked.map((check): Caveat => {
    const { id, at, saw: why } = check
    if (id === 'retention') return { code: 'retention-not-checked', why }
    const isRestored = id === 'backup-stored' && ofType(events, 'restore').some((it) => it.at > at)
    return isRestored ? { code: 'backup-checked-by-restore', why } : toCaveat(check)
  })
  const left = findChecks(events, 'fact').flatMap(
    ({ id, detail }) => (id === 'fault-undone' && detail) || [],
  )
  return [...caveats, ...left.map((text): Caveat => ({ code: 'worked-around', text }))]
}

const toCaveat = ({ procedure, title, saw: why }: CheckResult): Caveat =>
  procedure === undefined
    ? { code: 'not-checked', what: title, why }
    : { code: 'postcondition-not-checked', procedure, title, why }
