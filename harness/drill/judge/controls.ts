/**
 * A control repeats an incident on a new cluster, without its repair. It shows whether the repair
 * has ended the damage of a function, or whether that damage ends by itself.
 */

import { formatMs, seconds } from '../../lib/time.ts'
import { findOutages, hasFailedCalls } from '../../verdict/availability/outages.ts'
import { measureRecovery, type Recovery } from '../../verdict/availability/recovery.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { type Assessment, conclude } from '../../verdict/judge/judge.ts'
import type { Judgement } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { predates } from '../../verdict/record/format.ts'
import { hasEnforcedRto } from '../../verdict/record/objectives.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import { isFunctionFault } from '../record/effects.ts'
import { nameSteps, type Plan } from '../record/plan.ts'
import type { Facts } from './facts.ts'
import { PROBE_SCHEDULE, toProbeCall } from './probes.ts'

type Measured = Pick<Facts, 'plan' | 'events' | 'timeline' | 'probes'>

/** `withinMs` is how long after its fault the probe must still fail without the repair. */
export type Control = { readonly step: number; readonly withinMs: number }

/**
 * Whether an incident that has a repair gets a control. A failover needs no repair, so only an RTO
 * asks for one.
 * @param step the number of the incident among the scenario's steps, from 1
 */
export function hasControl({ quick, steps, objectives }: Plan, step: number): boolean {
  const planned = steps[step - 1]
  return !quick && !!planned && isFunctionFault(planned) && hasEnforcedRto(objectives, step)
}

/** Damage that ends by itself can take longer in another run, by an election or a health check. */
const MIN_MARGIN_MS = seconds(3)
const MARGIN = 0.25

/** Lists the controls that the measured recoveries need. No assumed time is a part of them. */
export function listControls({ plan, timeline, probes }: Measured): readonly Control[] {
  return probes.flatMap(({ step, recovery }) => {
    const isRepaired = timeline.periods.some((it) => it.step === step && it.kind === 'repair')
    if (!isRepaired || !recovery?.isOver || !hasControl(plan, step)) return []
    return { step, withinMs: recovery.high + Math.max(MIN_MARGIN_MS, MARGIN * recovery.high) }
  })
}

/** Returns the judgement of an RTO, if a control has shown that its probe needs no repair. */
export function judgeSelfRecovery(facts: Facts): Judgement | undefined {
  const [first] = listControls(facts).flatMap(({ step }) => {
    const recovery = measureControl(findControl(facts, step), facts.plan)
    return recovery?.isOver ? { step, recovery } : []
  })
  if (first === undefined) return undefined
  return {
    result: 'inconclusive',
    reason: 'ends-by-itself',
    measured: 'not measured',
    because: `the damage of "${nameSteps(facts.plan)[first.step - 1]}" ends by itself, so the RTO does not time the repair`,
    explanation: [
      `in a control without the repair, the probe passed again ${formatMs(first.recovery.high)} after the fault`,
    ],
  }
}

/** Adds a result for each control. Only a run that would pass has controls, and needs them. */
export function addControls(assessment: Assessment, facts: Facts): Assessment {
  const controls = listControls(facts)
  if (controls.length === 0) return assessment
  if (predates(facts.plan, 'control')) {
    const skipped: Caveat = { code: 'older-format', check: 'control' }
    return { ...assessment, caveats: [...assessment.caveats, skipped] }
  }
  const wouldPass = conclude(assessment).result === 'passed'
  const results = controls
    .filter(({ step }) => wouldPass || findControl(facts, step) !== undefined)
    .flatMap((control) => judgeControl(control, facts) ?? [])
  return { ...assessment, objectives: [...assessment.objectives, ...results] }
}

/** Returns `undefined` if the probe has recovered, because the RTO reports that. */
function judgeControl({ step, withinMs }: Control, facts: Facts): ObjectiveResult | undefined {
  const name = nameSteps(facts.plan)[step - 1]
  const about = {
    id: 'control',
    kind: 'check',
    label: `Control (${name})`,
    source: 'every run',
    isInformational: false,
  } as const
  const control = findControl(facts, step)
  const recovery = measureControl(control, facts.plan)
  if (recovery?.isOver) return undefined
  const problem = findProblem(control, recovery, withinMs)
  if (problem === undefined) {
    const measured = `without the repair, the probe had not recovered after ${formatMs(withinMs)}`
    return { ...about, result: 'met', measured }
  }
  return {
    ...about,
    result: 'inconclusive',
    reason: 'no-control',
    measured: 'not completed',
    because: `no control shows that "${name}" needs its repair`,
    explanation: problem,
  }
}

function findProblem(
  control: EventOf<'control'> | undefined,
  recovery: Recovery | undefined,
  withinMs: number,
): readonly string[] | undefined {
  if (control === undefined) return ['the record has no control']
  if (control.problem !== undefined) {
    return ['the drill could not repeat the scenario on a new cluster', ...control.problem]
  }
  if (recovery === undefined) return ['in the control, the probe did not fail after the fault']
  const watchedMs = (control.calls.at(-1)?.at ?? recovery.from) - recovery.from
  return watchedMs < withinMs ? [`the control ended after ${formatMs(watchedMs)}`] : undefined
}

const findControl = ({ events }: Measured, step: number): EventOf<'control'> | undefined =>
  ofType(events, 'control').find((each) => each.step === step)

/** Measures all failures of a control's probe as one recovery. Returns `undefined` if there are none. */
function measureControl(
  control: EventOf<'control'> | undefined,
  { holdMs }: Plan,
): Recovery | undefined {
  if (control?.issued === undefined) return undefined
  const { issued } = control
  const calls = control.calls.map(toProbeCall)
  const watched = { from: issued, to: calls.at(-1)?.to ?? issued }
  const [first, ...rest] = findOutages({ ...PROBE_SCHEDULE, calls, watched }).filter(hasFailedCalls)
  const cause = { issued, effective: issued }
  return first && measureRecovery({ cause, outages: [first, ...rest] }, { to: watched.to, holdMs })
}
