import { isDeepStrictEqual } from 'node:util'
import type { Cluster } from '../cluster/cluster.ts'
import { formatMs, seconds } from '../lib/time.ts'
import { messageOf, pause } from '../lib/until.ts'
import { ignoreFailure } from '../watch/access.ts'
import { type Cleared, readStoredConsent, runStopCommand } from './preflight.ts'

/** A shorter time may be one slow response. */
const NODE_DOWN_MS = seconds(2)
/** A procedure may end while a node that it has restarted is still sealed. */
const UNSEAL_MS = seconds(15)

type Supervision = {
  /** A procedure may restart any node. */
  readonly isInProcedure: () => boolean
  readonly stop: (why: string) => void
  /** Ends the supervision. */
  readonly signal: AbortSignal
}

/** Stops a drill when the owner would. Each condition has its own loop, so that none delays another. */
export async function supervise(cleared: Cleared, cluster: Cluster, supervision: Supervision) {
  const { consent, consentPath, entry, project } = cleared
  const { isInProcedure, stop, signal } = supervision
  const repeat = async (everyMs: number, check: () => Promise<void> | void) => {
    try {
      while (true) {
        await pause(everyMs, signal)
        await check()
      }
    } catch (error) {
      if (!signal.aborted) stop(messageOf(error))
    }
  }
  const begun = performance.now()
  const since = (at: number) => performance.now() - at
  /** When each probe first failed: that of a node, `leader`, or `consent`. */
  const failing = new Map<string, number>()
  /** Returns for how long it has failed. */
  function note(probe: string, isGood: boolean): number {
    if (isGood) failing.delete(probe)
    else if (!failing.has(probe)) failing.set(probe, performance.now())
    return failedFor(probe)
  }
  const failedFor = (probe: string) => since(failing.get(probe) ?? performance.now())
  let procedureAt = Number.NEGATIVE_INFINITY

  function checkTimes(): void {
    if (since(begun) > consent.longest_drill) {
      throw new Error(`the drill has taken longest_drill, ${formatMs(consent.longest_drill)}`)
    }
    // Standbys of OpenBao serve reads without a leader.
    if (Math.max(failedFor('leader'), failedFor('consent')) > consent.longest_outage) {
      throw new Error(`the outage has taken longest_outage, ${formatMs(consent.longest_outage)}`)
    }
  }

  async function checkNodes(): Promise<void> {
    const healths = await cluster.healths()
    note('leader', [...healths.values()].includes('leader'))
    if (isInProcedure()) procedureAt = performance.now()
    for (const [node, health] of healths) {
      const downMs = note(node, health === 'leader' || health === 'standby')
      const isExpected = cluster.touched.has(node) || since(procedureAt) < UNSEAL_MS
      if (isExpected || downMs < NODE_DOWN_MS) continue
      throw new Error(`${node} is ${health ?? 'unreachable'}, and no fault was aimed at it`)
    }
  }

  /** Nobody can read it during an outage, so this is the probe for one too. */
  async function checkConsent(): Promise<void> {
    const read = readStoredConsent(cluster.vault('balancer'), consentPath)
    const stored = await read.then((value) => ({ value }), ignoreFailure)
    note('consent', stored !== undefined)
    if (stored && !isDeepStrictEqual(stored.value, consent.written)) {
      throw new Error('the consent has changed')
    }
  }

  await Promise.all([
    repeat(250, checkTimes),
    repeat(500, checkNodes),
    repeat(500, checkConsent),
    repeat(seconds(5), () => runStopCommand(entry, project)),
  ])
}
