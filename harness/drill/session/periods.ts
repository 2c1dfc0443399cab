/** Records where each period of a scenario begins, and measures the load in it. */

import type { Cluster } from '../../cluster/cluster.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { isEnforcedIn, isOfLoad, type Period } from '../../verdict/record/objectives.ts'
import type { Load } from '../load/load.ts'
import { isFunctionFault } from '../record/effects.ts'
import type { Plan } from '../record/plan.ts'
import { chooseRates } from '../traffic/rates.ts'
import type { Clients } from '../traffic/start-clients.ts'
import type { Session } from './session.ts'

export type Run = {
  readonly plan: Plan
  readonly cluster: Cluster
  readonly session: Session
  readonly clients: Clients
  readonly events: EventLog
  /** Aborts when the run is stopped. */
  readonly signal: AbortSignal
  readonly load?: Load | undefined
}

/** Records a period, and extends it until k6 has sent enough requests for its SLO. */
export async function runPeriod(
  run: Run,
  period: Period,
  work?: () => Promise<unknown>,
): Promise<void> {
  const { plan, events, load } = run
  events.add({ type: 'period', ...period })
  useRates(run, period)
  const begun = events.clock.now()
  await work?.()
  const objectives = plan.objectives.filter(isOfLoad).filter((each) => isEnforcedIn(each, period))
  if (work === undefined) {
    if (period.kind === 'baseline') await load?.checkWarmUp()
    await load?.measure({ from: begun, atLeastMs: plan.load?.lengthMs ?? 0, objectives })
  } else if (objectives.length > 0) {
    // Requests during an outage do not count for the SLO.
    const since = findServedSince(run, period)
    if (since === undefined) return
    await load?.measure({ from: Math.max(begun, since), atLeastMs: 0, objectives })
  }
}

/** Returns since when Vault serves, if it does. Only its probe sees the outage that a function causes. */
function findServedSince({ plan, clients, session }: Run, { step }: Period): number | undefined {
  const isFunction = isFunctionFault(plan.steps[step - 1] ?? { affects: [] })
  const passingSince = isFunction ? session.current.probe?.prober.passingSince : 0
  if (!clients.isServed || passingSince === undefined) return undefined
  return Math.max(clients.servedSince, passingSince)
}

/** Gives the clients the rates of a period, and records a change. */
export function useRates({ plan, clients, events }: Run, period: Period): void {
  const rates = chooseRates(plan, period)
  if (clients.setRates(rates)) events.add({ type: 'client-rates', ...rates })
}
