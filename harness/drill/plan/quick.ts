/** What `run --quick` changes. It shortens waits, and leaves out only the controls. */

import { minutes, seconds } from '../../lib/time.ts'
import type { Incident } from '../scenario/steps.ts'

/** Returns how long the probe of an incident may still fail after the repair, in milliseconds. */
export const getProbeWaitMs = (
  { recoversWithinMs }: Incident,
  { quick }: { readonly quick?: boolean | undefined },
): number => recoversWithinMs ?? (quick ? seconds(10) : minutes(2))
