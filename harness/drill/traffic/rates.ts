/** How many requests the drill's own clients send in each period of a scenario. */

import {
  coversOutages,
  isEnforcedIn,
  isOfLoad,
  type Period,
} from '../../verdict/record/objectives.ts'
import type { ClientRates } from '../../verdict/record/record.ts'
import { isAtRest } from '../judge/periods.ts'
import type { Plan } from '../record/plan.ts'

/** These rates still show an outage and a lost write. The usual ones raised k6's p99 by 20 ms. */
const LIGHT: ClientRates = { write: 1, read: 3, fresh: 1, register: 0, health: 2 }

/**
 * Returns the requests per second for a period. While k6 samples an SLO, the clients send few
 * requests, unless they have to time an outage. The register clients then stop too, because they
 * send four requests at the same instant. They go on only during a fault that can cause an outage.
 */
export function chooseRates(
  { clients, objectives, steps }: Pick<Plan, 'clients' | 'objectives' | 'steps'>,
  period: Period,
): ClientRates {
  const { write, read, fresh, register, health } = clients
  const usual = { write, read, fresh, register, health }
  if (!objectives.some((each) => isOfLoad(each) && isEnforcedIn(each, period))) return usual
  const affects = isAtRest(period) ? [] : (steps[period.step - 1]?.affects ?? [])
  if (affects.some((effect) => effect !== 'latency')) return usual
  // Between the steps, only the `noOutage()` of the whole scenario applies.
  const timesOutage = objectives.some((each) =>
    isAtRest(period)
      ? each.kind === 'no-outage' && each.step === undefined && !each.isInformational
      : coversOutages(each, period.step),
  )
  return timesOutage ? { ...usual, register: 0 } : LIGHT
}
