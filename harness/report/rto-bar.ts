/** Shows what an RTO consists of, as one bar. */

import { locateProcedure, NO_LINE, nameStep } from '../lib/step-title.ts'
import { sum } from '../lib/sum.ts'
import { formatMs } from '../lib/time.ts'
import { formatLimit } from '../verdict/judge/describe-objective.ts'
import type { ObjectiveResult, TimePart } from '../verdict/record/verdict.ts'
import { type Html, html } from './template.ts'

/** A step with less than this share of the measured time is joined with its short neighbours. */
const SHORT_SHARE = 0.1

/** Renders a bar and its legend for each RTO during which a procedure ran. */
export const renderRtoBars = (objectives: readonly ObjectiveResult[]): readonly Html[] =>
  objectives.flatMap(({ label, measured, target, parts, isInformational }) => {
    if (parts === undefined || isInformational) return []
    const phases = joinShortSteps(parts).map((phase, i) => ({
      ...phase,
      style: phase.isAssumed ? 'assumed' : `measured-${i % 2}`,
    }))
    return html`<section class="part rto"><h3>${label}: ${measured}${formatLimit(target)}</h3>
  <div class="rto-bar" role="img" aria-label="The parts of the list below, to scale">${phases.map(({ style, ms, text }) => html`<i class="${style}" style="--ms:${Math.round(ms)}" title="${text}: ${formatMs(ms)}"></i>`)}</div>
  <ol>${phases.map(({ style, ms, text }) => html`<li><i class="${style}"></i><b>${formatMs(ms)}</b> <span>${text}</span></li>`)}</ol>
</section>`
  })

type Phase = { readonly text: string; readonly ms: number; readonly isAssumed: boolean }

/** Joins consecutive short steps of a procedure into one phase. An assumed time always stays apart. */
export function joinShortSteps(parts: readonly TimePart[]): readonly Phase[] {
  const measuredMs = sum(parts.flatMap(({ ms, isAssumed }) => (isAssumed ? [] : ms)))
  const isShort = ({ ms, isAssumed, procedure }: TimePart) =>
    !isAssumed && procedure !== undefined && ms < SHORT_SHARE * measuredMs
  const groups: [TimePart, ...TimePart[]][] = []
  for (const part of parts) {
    const group = groups.at(-1)
    const continues = group && isShort(group[0]) && group[0].procedure === part.procedure
    if (continues && isShort(part)) group.push(part)
    else groups.push([part])
  }
  return groups.map((group) => ({
    text: describeGroup(group),
    ms: sum(group.map(({ ms }) => ms)),
    isAssumed: group[0].isAssumed,
  }))
}

function describeGroup([first, ...rest]: readonly [TimePart, ...TimePart[]]): string {
  const { procedure, number = 0, title, file, line, isAssumed } = first
  const step = procedure === undefined ? undefined : { ...first, procedure, number }
  const last = rest.findLast((each) => each.line !== NO_LINE)
  if (step && last) {
    if (file === undefined) return `${procedure}, steps ${number} to ${last.number}`
    if (line === last.line) return nameStep({ ...step, node: undefined })
    return `${locateProcedure(step)}, lines ${line} to ${last.line}`
  }
  const name = step ? nameStep(step) : title
  return isAssumed ? `${name} (assumed)` : name
}
