/** Renders the state of a running drill with the parts of the report. It shows no verdict. */

import { toSentence } from '../../lib/sentence.ts'
import { formatMs } from '../../lib/time.ts'
import {
  FROM_THE_START,
  findBlips,
  groupOutages,
  listChanges,
  splitFailovers,
} from '../../verdict/availability/groups.ts'
import { joinOutages } from '../../verdict/availability/outages.ts'
import { HOLD_MS, measureRecovery } from '../../verdict/availability/recovery.ts'
import { QUICK_RUN } from '../../verdict/caveats.ts'
import { addStepName, describeObjective } from '../../verdict/judge/describe-objective.ts'
import { findPhaseStart, findTimeOrigin } from '../../verdict/judge/timeline.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Downtime, Timeline } from '../../verdict/record/verdict.ts'
import { putRecoveryFirst } from '../figures.ts'
import { renderMoment } from '../html.ts'
import { listMoments } from '../moments.ts'
import { type Html, html, raw } from '../template.ts'
import { drawTimeline } from '../timeline-figure.ts'
import type { Progress } from './growing-record.ts'
import { findProblem } from './headline.ts'

const SHOWN_MOMENTS = 12

/** Renders one running attempt. */
export function renderProgress(progress: Progress): Html {
  const { kind, plan, events, timeline, seconds, now, activity, step } = progress
  const stepNames = kind.nameSteps?.(plan) ?? []
  const zero = findTimeOrigin(timeline)
  const moments = listMoments(timeline, events, kind).slice(-SHOWN_MOMENTS).reverse()
  const { faults = [] } = ofType(events, 'sandbox-state').at(-1) ?? {}
  const doing = [
    faults.length > 0 && `Active ${faults.length > 1 ? 'faults' : 'fault'}: ${faults.join('; ')}.`,
    activity && toSentence(activity),
    step && `${step.procedure} is at "${step.title}" for ${formatClock(now - step.from)}.`,
  ]
  // After the clients have stopped, the tiles would show an old state as the current one.
  const isMeasuring = seconds.length > 0 && findPhaseStart(timeline, 'read-back') === undefined
  const problem = isMeasuring ? findProblem(progress) : undefined
  return html`<article class="scenario">
  <p class="subject">${plan.title}</p>
  <h1 class="${problem?.level}">${problem ? toSentence(problem.text).slice(0, -1) : 'Running'}</h1>
  ${plan.quick && html`<p class="counts"><span class="doubt">${toSentence(QUICK_RUN)}</span></p>`}
  <p class="doing">${doing.filter(Boolean).join(' ')}</p>
  ${isMeasuring ? renderState(progress) : seconds.length === 0 && renderStart(progress, stepNames)}
  <div class="columns"${seconds.length + moments.length === 0 && raw(' hidden')}>
    <section>${drawTimeline({ timeline, stepNames, end: now, sender: 'the clients', seconds })}</section>
    <section><h2>Latest events</h2>
      <ol class="moments">${moments.map((moment) => renderMoment(moment, zero, events, '', false))}</ol></section>
  </div>
</article>`
}

/** Renders the time since the start, the limits and the steps, until the clients send requests. */
function renderStart({ plan, events }: Progress, stepNames: readonly string[]): Html {
  const started = ofType(events, 'clock')[0]?.utc
  const clock = formatClock(started ? Date.now() - Date.parse(started) : 0)
  const enforced = plan.objectives
    .filter(({ isInformational }) => !isInformational)
    .map((each) => ({ kind: each.kind, ...describeObjective(addStepName(each, stepNames)) }))
  const limits = putRecoveryFirst(enforced).flatMap(({ label, target }) =>
    target ? html`<li><b>${label}</b><span>limit ${target}</span></li>` : [],
  )
  const steps = stepNames.map((name) => html`<li>${name}</li>`)
  return html`<ul class="tiles"><li><b>Starting</b><strong>${clock}</strong></li>${limits}</ul>
  ${steps.length > 0 && html`<h2>Steps</h2><ol class="plan">${steps}</ol>`}`
}

function renderState(progress: Progress): Html {
  const hasLeader = [...progress.nodes.values()].includes('leader')
  const nodes = [...progress.nodes].sort().map(([node, state]) => {
    const isDown = state !== 'leader' && state !== 'standby'
    const isWaiting = state === 'standby' && !hasLeader
    return html`<li class="node${isDown && ' down'}${isWaiting && ' doubt'}"><b>${node}</b><strong>${state}</strong>${isWaiting && html`<small>without a leader</small>`}</li>`
  })
  return html`<ul class="tiles">${renderClock(progress)}${nodes}</ul>`
}

/** Renders the current outage beside its limits, or else the length of the last outage. */
function renderClock({ plan, timeline, now }: Progress): Html {
  const { outages, deletions = [], probes = [], periods } = timeline
  const all = [...outages, ...deletions, ...probes.flatMap(({ downtimes }) => downtimes)]
  const last = joinOutages(all, HOLD_MS).at(-1)
  if (!last?.isOpen) {
    const note = last ? `last outage: ${formatMs(last.to - last.from)}` : 'no outage so far'
    return html`<li class="clock"><b>Clients</b><strong>served</strong><small>${note}</small></li>`
  }
  const current = periods.at(-1)?.step
  const limits = plan.objectives
    .filter(({ kind, step = current }) => kind === 'recovery' && step === current)
    .map((each) => {
      const { label, target, limit = 0 } = describeObjective({ ...each, step: undefined })
      const usedMs = measureSoFar(all, 'isFailover' in each && each.isFailover, timeline, now)
      const used = Math.min(100, Math.ceil((100 * usedMs) / limit))
      return html`<small>${label}: limit ${target}</small><i class="gauge" style="--used:${used}%"></i>`
    })
  return html`<li class="clock down"><b>Outage</b><strong>${formatClock(now - last.from)}</strong>${limits}</li>`
}

/** Returns the time of the running recovery, as an RTO or a failover limit counts it. */
function measureSoFar(
  downtimes: readonly Downtime[],
  isFailover: boolean | undefined,
  timeline: Timeline,
  now: number,
): number {
  const outages = joinOutages(downtimes).map((each) => {
    return { ...each, noticed: each.from, isHole: false, hasErrors: true }
  })
  const blips = timeline.periods.length === 0 ? findBlips(outages) : []
  const ofIncident = outages.filter((each) => !blips.includes(each))
  const groups = groupOutages(ofIncident, [FROM_THE_START, ...listChanges(timeline)]).slice(-1)
  const { first, later } = splitFailovers(groups, timeline, HOLD_MS)
  const running = (isFailover ? [...first, ...later] : groups).at(-1)
  return now - (running ? measureRecovery(running, { to: now, holdMs: HOLD_MS }).from : now)
}

/** Formats a running time as `1:05`. */
function formatClock(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}
