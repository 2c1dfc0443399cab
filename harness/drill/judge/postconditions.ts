import { type Caveat, describeCaveat } from '../../verdict/caveats.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'

type Checked = EventOf<'postcondition'>

/**
 * The conditions that were checked after each procedure. Their ids begin with `postcondition:`. One that
 * could not be checked keeps the run from passing, unless its procedure only prepares another one,
 * as a backup does before a restore or an upgrade.
 */
export function judgePostconditions(facts: Facts): readonly ObjectiveResult[] {
  const { events } = facts
  const steps = ofType(events, 'step')
  const isPreparation = ({ at }: Checked) => steps.some(({ from }) => from > at)
  return ofType(events, 'postcondition').map((each) => {
    const judged = judgeOne(each, isPreparation(each))
    if (judged.result !== 'met' || !needsNoProcedure(each, facts)) return judged
    const measured = `${judged.measured}; the platform may have done that by itself`
    return { ...judged, measured, isInformational: true }
  })
}

/**
 * Whether the cluster would have recovered without this procedure: the platform has ended each fault
 * that the procedure was to repair, the servers unseal themselves, and most disks are left.
 */
export function needsNoProcedure(
  { procedure, at }: Pick<Checked, 'procedure' | 'at'>,
  { plan, events, timeline }: Facts,
): boolean {
  // The steps of a user's procedure have the name of its file.
  const begun = timeline.steps.findLast((step) => {
    return (step.procedure === procedure || step.origin === 'user') && step.from <= at
  })
  const faults = timeline.faults.filter(({ issued, healed = Number.POSITIVE_INFINITY }) => {
    return begun !== undefined && issued < begun.from && healed > begun.from
  })
  if (faults.length === 0 || plan.cluster.seal === 'shamir') return false
  const destroyed = new Set(faults.flatMap(({ isFinal, nodes }) => (isFinal ? nodes : [])))
  const nodes = ofType(events, 'cluster').at(-1)?.nodes ?? []
  return faults.every(({ endsByItself }) => endsByItself) && destroyed.size < nodes.length / 2
}

function judgeOne(checked: Checked, isPreparation: boolean): ObjectiveResult {
  const { procedure, id, title, outcome, saw } = checked
  const about = {
    id: `postcondition:${id}`,
    kind: 'check',
    label: `after ${procedure}, ${title}`,
    source: 'every run',
    isInformational: false,
    measured: saw,
  } as const
  if (outcome === 'met') return { ...about, result: 'met' }
  if (outcome === 'unchecked') {
    const open = {
      result: 'inconclusive',
      reason: 'not-tested',
      isInformational: isPreparation,
    } as const
    return {
      ...about,
      ...open,
      measured: `not checked: ${saw}`,
      because: describeCaveat(toCaveat(checked)),
    }
  }
  return { ...about, result: 'missed', reason: 'check', because: describeMissed(checked) }
}

export const describeMissed = (missed: Pick<Checked, 'procedure' | 'title' | 'saw'>): string =>
  `the procedure ${missed.procedure} did not do its job: expected that ${missed.title}, but ${missed.saw}`

const toCaveat = ({ procedure, title, saw }: Checked): Caveat => ({
  code: 'postcondition-not-checked',
  procedure,
  title,
  why: saw,
})

export const listPostconditionCaveats = ({ events }: Facts): readonly Caveat[] =>
  ofType(events, 'postcondition')
    .filter(({ outcome }) => outcome === 'unchecked')
    .map(toCaveat)
