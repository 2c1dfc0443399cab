/** The waits that an incident and the code of a scenario share. */

import { type Duration, minutes, parseMs } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import { type Context, listCurrentObjectives } from './context.ts'
import { getRecoveryWaitMs } from './timeouts.ts'

/**
 * Waits until clients are served for the hold time without an error, counted from now.
 * @param withinMs default: 2 min, or the tightest recovery objective if that is longer
 * @throws {WaitTimeoutError}
 */
export async function waitForService(context: Context, withinMs?: number): Promise<void> {
  const { plan, clients, events, signal } = context
  withinMs ??= Math.max(minutes(2), getRecoveryWaitMs(listCurrentObjectives(context)))
  await clients?.waitUntilServed(events.clock.now(), plan.holdMs, { withinMs, signal })
}

/** Waits for a fixed time, and records why. */
export async function waitFixedTime(
  context: Context,
  duration: Duration,
  why: string,
): Promise<void> {
  const { events, overhead, signal } = context
  events.add({ type: 'note', text: why })
  const from = events.clock.now()
  await overhead.exclude(() => pause(parseMs(duration), signal))
  events.add({ type: 'wait', from, to: events.clock.now() })
}
