import { findChecks } from '../../verdict/record/find-events.ts'
import type { Action } from '../scenario/steps.ts'
import { findSignaledFailure } from '../traffic/returned-value.ts'
import { ActiveFaults } from './active-faults.ts'
import { Alerts } from './alerts.ts'
import { Backups } from './backups.ts'
import { type Context, createContext, type SessionSetup } from './context.ts'
import { createDrill, type InternalDrill, runCode } from './drill-api.ts'
import { Procedures } from './procedures.ts'
import { reportFailedAction } from './session.decide.ts'

/** The state of one scenario's run. `incident.ts` says in which order its parts are used. */
export type Session = Context & {
  readonly faults: ActiveFaults
  readonly alerts: Alerts
  /** What the code of the scenario gets. */
  readonly drill: InternalDrill
  close(): Promise<void>
}

/** Creates a session, which records each decision of a service manager until it is closed. */
export function openSession(setup: SessionSetup): Session {
  const { cluster, events } = setup
  const context = createContext(setup)
  const backups = new Backups(context)
  const faults = new ActiveFaults(context, backups)
  const procedures = new Procedures(context, faults, backups)
  const alerts = new Alerts(context)
  const endRestartWatch = cluster.watchRestarts((node, decision) =>
    events.add({ type: 'service-manager', node, decision }),
  )
  return {
    ...context,
    faults,
    alerts,
    drill: createDrill(context, { faults, procedures, alerts }),
    async close() {
      context.closing.abort(new Error('the scenario has ended'))
      endRestartWatch()
      await context.operator.close()
      await context.deletions.close()
    },
  }
}

/**
 * Runs a step, or a part of a repair. A result such as `false` fails the run as a failed check does,
 * so the remaining steps still run.
 * @throws what the code throws
 */
export async function runAction(
  { current, drill, events, obstacles, overhead }: Session,
  action: Action,
): Promise<void> {
  current.running = action
  const earlier = events.all.length
  const run = () => overhead.exclude(async () => runCode(drill, action.run))
  // Code can do anything while it waits. A step with a procedure only waits for its postcondition.
  const failure = findSignaledFailure(
    await (action.type === 'code' ? obstacles.during('steps', run) : run()),
  )
  if (failure === undefined) return
  // `drill.check()` returns false too, and has recorded its failure already.
  if (findChecks(events.all.slice(earlier), 'fact', 'missed').length > 0) return
  events.add(reportFailedAction(action, failure))
}
