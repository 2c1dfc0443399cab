import { coversOutages } from '../../verdict/record/objectives.ts'
import { type Action, hasProbe, listRepairSteps, type Step } from '../scenario/steps.ts'
import { listCurrentObjectives } from './context.ts'
import { runIncident, runStepWithFaults, runWithoutRepair, waitForHoldTime } from './incident.ts'
import { type Run, runPeriod } from './periods.ts'
import { runAction, type Session } from './session.ts'

/** Measures the baseline of a load, and runs each step. @throws the first error of a step */
export async function runSteps(steps: readonly Step[], run: Run): Promise<void> {
  await runPeriod(run, { kind: 'baseline', step: 0 })
  await run.load?.checkBaseline()
  for (const [i, step] of steps.entries()) {
    const number = i + 1
    await beginStep(run.session, step, number)
    if (step.type === 'incident') await runIncident(run, step, number)
    else if (step.faults.length > 0) await runStepWithFaults(run, step, number)
    else await runPlainStep(run, step, number)
  }
}

/**
 * Runs the steps of a control. The last one is its incident, whose repair is left out.
 * @param withinMs how long after its fault the probe gets to pass again
 */
export async function runStepsWithoutRepair(
  steps: readonly Step[],
  run: Run,
  withinMs: number,
): Promise<void> {
  const last = steps.at(-1)
  if (last?.type !== 'incident') throw new TypeError('a control must end with an incident')
  await runSteps(steps.slice(0, -1), run)
  await beginStep(run.session, last, steps.length)
  await runWithoutRepair(run, { ...last, repair: [] }, steps.length, withinMs)
}

async function beginStep(session: Session, step: Step, number: number): Promise<void> {
  const { current, deletions, faults, alerts, drill } = session
  current.step = number
  current.running = step
  current.quietSince = undefined
  await deletions.tryToMark()
  if (step.faults.length > 0 && faults.hasHadAny) alerts.skipDelivered()
  // The first use loads node-vault. That takes 0.1 s, which must not count toward a recovery.
  if (hasCode(step)) void drill.vault
}

const hasCode = (step: Step): boolean =>
  hasProbe(step) || [step, ...listRepairSteps(step)].some(({ type }) => type === 'code')

async function runPlainStep(run: Run, action: Action, step: number): Promise<void> {
  const { session, events } = run
  await runPeriod(run, { kind: 'step', step }, () => runAction(session, action))
  session.current.quietSince = events.clock.now()
  // A planned outage, such as a step-down, can begin just after its command has returned.
  if (listCurrentObjectives(session).some((each) => each.step && coversOutages(each, step))) {
    await waitForHoldTime(run, session.current.quietSince)
  }
}
