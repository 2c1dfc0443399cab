import { isDeepStrictEqual } from 'node:util'
import type { Cluster } from '../cluster/cluster.ts'
import { formatMs, seconds } from '../lib/time.ts'
import { messageOf, pause } from '../lib/until.ts'
import { VaultError } from '../vault/api.ts'
import type { Consent } from './consent.ts'
import { type Cleared, readStoredConsent, runStopCommand } from './preflight.ts'

/** A shorter failure may be one slow response, or an election. */
const CONFIRMED_MS = seconds(2)
/** A procedure may end while a node that it has restarted is still sealed. */
const UNSEAL_MS = seconds(15)

/** What the probes know at one moment. Each time is how long a state has lasted. */
export type Observation = {
  readonly drillMs: number
  readonly noLeaderMs: number
  /** The clients' address has not served the consent. */
  readonly unservedMs: number
  readonly tokenRefusedMs: number
  /** How long each node has not served, except for the nodes that a fault was aimed at. */
  readonly downMs: Readonly<Record<string, number>>
  /** This is 0 while a procedure runs. */
  readonly sinceProcedureMs: number
  /** The consent as it was last read, or `undefined` if it was deleted. */
  readonly stored: unknown
}

/** Returns why the owner would stop the drill now, or `undefined`. */
export function findStopReason(consent: Consent, seen: Observation): string | undefined {
  if (!isDeepStrictEqual(seen.stored, consent.written)) return 'the consent has changed'
  if (seen.drillMs > consent.longest_drill) {
    return `the drill has taken longest_drill, ${formatMs(consent.longest_drill)}`
  }
  // Standbys of OpenBao serve reads without a leader.
  if (Math.max(seen.noLeaderMs, seen.unservedMs) > consent.longest_outage) {
    return `the outage has taken longest_outage, ${formatMs(consent.longest_outage)}`
  }
  // A restore begins with an empty cluster, which does not know the token.
  if (Math.min(seen.tokenRefusedMs, seen.sinceProcedureMs) >= CONFIRMED_MS) {
    return "the cluster refuses the drill's token"
  }
  const [node] = Object.entries(seen.downMs).find(([, ms]) => ms >= CONFIRMED_MS) ?? []
  if (node === undefined || seen.sinceProcedureMs < UNSEAL_MS) return undefined
  return `${node} does not serve, and no fault was aimed at it`
}

/** Measures how long a condition has been true without a break. */
class Streak {
  #since: number | undefined

  note(isTrue: boolean): void {
    this.#since = isTrue ? (this.#since ?? performance.now()) : undefined
  }

  get ms(): number {
    return this.#since === undefined ? 0 : performance.now() - this.#since
  }
}

/**
 * Probes the cluster until `signal` aborts, and calls `stop` when a stop condition is met. Each probe
 * has its own loop, so that none delays another.
 */
export async function supervise(
  { consent, consentPath, entry, project }: Cleared,
  cluster: Cluster & { readonly isInProcedure: boolean },
  stop: (why: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const begun = performance.now()
  const [noLeader, unserved, tokenRefused] = [new Streak(), new Streak(), new Streak()]
  const down = cluster.nodes.map((node) => [node, new Streak()] as const)
  let procedureAt = Number.NEGATIVE_INFINITY
  let stored: unknown = consent.written

  async function probeNodes(): Promise<void> {
    const healths = await cluster.healths()
    noLeader.note(![...healths.values()].includes('leader'))
    for (const [node, streak] of down) {
      const isServing = ['leader', 'standby'].includes(healths.get(node) ?? '')
      streak.note(!isServing && !cluster.touched.has(node))
    }
  }

  async function probeConsent(): Promise<void> {
    let failure: unknown
    try {
      stored = await readStoredConsent(cluster.vault('balancer'), consentPath)
    } catch (error) {
      failure = error
    }
    unserved.note(failure !== undefined)
    tokenRefused.note(failure instanceof VaultError && failure.status === 403)
  }

  function decide(): void {
    const now = performance.now()
    if (cluster.isInProcedure) procedureAt = now
    const why = findStopReason(consent, {
      drillMs: now - begun,
      noLeaderMs: noLeader.ms,
      unservedMs: unserved.ms,
      tokenRefusedMs: tokenRefused.ms,
      downMs: Object.fromEntries(down.map(([node, { ms }]) => [node, ms])),
      sinceProcedureMs: now - procedureAt,
      stored,
    })
    if (why !== undefined) stop(why)
  }

  async function repeat(everyMs: number, check: () => Promise<void> | void): Promise<void> {
    try {
      while (true) {
        await pause(everyMs, signal)
        await check()
      }
    } catch (error) {
      if (!signal.aborted) stop(messageOf(error))
    }
  }

  await Promise.all([
    repeat(250, decide),
    repeat(500, probeNodes),
    repeat(500, probeConsent),
    repeat(seconds(5), () => runStopCommand(entry, project)),
  ])
}
