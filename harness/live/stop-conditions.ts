import { isDeepStrictEqual } from 'node:util'
import type { Cluster } from '../cluster/cluster.ts'
import { VaultError } from '../cluster/vault/api.ts'
import { Clock, formatMs, seconds } from '../lib/time.ts'
import { getErrorMessage, pause } from '../lib/until.ts'
import type { Consent } from './consent.ts'
import { type PreflightResult, readStoredConsent, runStopCommand } from './preflight.ts'

/** How long a failure must last to stop the drill. A shorter one may be just an election. */
const CONFIRMED_MS = seconds(2)
/** The grace period after a procedure, which may end while a restarted node is still sealed. */
const UNSEAL_MS = seconds(15)

/** What the probes know at one moment. Each time is how long a state has lasted. */
export type Observation = {
  readonly drillMs: number
  readonly noLeaderMs: number
  /** How long reads of the consent through the clients' address have failed. */
  readonly unservedMs: number
  readonly tokenRefusedMs: number
  /** How long each node has not served, except for the nodes that a fault was aimed at. */
  readonly downMs: Readonly<Record<string, number>>
  /** The time since the last procedure ended, or 0 while one runs. */
  readonly sinceProcedureMs: number
  /** The consent as it was last read, or `undefined` if it was deleted. */
  readonly stored: unknown
}

/** Returns why the owner would stop the drill now, or `undefined`. */
export function findStopReason(consent: Consent, seen: Observation): string | undefined {
  if (!isDeepStrictEqual(seen.stored, consent.written)) return 'the consent has changed'
  if (seen.drillMs > consent.longest_drill) {
    return `the drill has exceeded longest_drill, ${formatMs(consent.longest_drill)}`
  }
  // Also count the time without a leader, because OpenBao's standbys still serve reads then.
  if (Math.max(seen.noLeaderMs, seen.unservedMs) > consent.longest_outage) {
    return `the outage has exceeded longest_outage, ${formatMs(consent.longest_outage)}`
  }
  // Tolerate a refused token during a procedure: a restore begins with an empty cluster.
  if (Math.min(seen.tokenRefusedMs, seen.sinceProcedureMs) >= CONFIRMED_MS) {
    return "the cluster refuses the drill's token"
  }
  const [node] = Object.entries(seen.downMs).find(([, ms]) => ms >= CONFIRMED_MS) ?? []
  if (node === undefined || seen.sinceProcedureMs < UNSEAL_MS) return undefined
  return `${node} does not serve, and no fault was aimed at it`
}

type Healths = ReadonlyMap<string, string | undefined>

/** Turns the results of probes into how long each state has lasted without a break. */
export class Observer {
  readonly #since = new Map<string, number>()
  readonly #nodes: readonly string[]
  #procedureAt = Number.NEGATIVE_INFINITY
  #stored: unknown

  constructor(nodes: readonly string[], consent: Consent) {
    this.#nodes = nodes
    this.#stored = consent.written
  }

  /** Records the health of the nodes. `now` is in milliseconds since the start of the drill. */
  noteNodes(healths: Healths, touched: ReadonlySet<string>, now: number): void {
    this.#note('no leader', ![...healths.values()].includes('leader'), now)
    for (const node of this.#nodes) {
      const isServing = ['leader', 'standby'].includes(healths.get(node) ?? '')
      this.#note(`${node} down`, !isServing && !touched.has(node), now)
    }
  }

  noteConsent(read: PromiseSettledResult<unknown>, now: number): void {
    if (read.status === 'fulfilled') this.#stored = read.value
    const failure = read.status === 'rejected' && read.reason
    this.#note('unserved', read.status === 'rejected', now)
    this.#note('token refused', failure instanceof VaultError && failure.status === 403, now)
  }

  observe(isInProcedure: boolean, now: number): Observation {
    if (isInProcedure) this.#procedureAt = now
    const measure = (state: string) => now - (this.#since.get(state) ?? now)
    return {
      drillMs: now,
      noLeaderMs: measure('no leader'),
      unservedMs: measure('unserved'),
      tokenRefusedMs: measure('token refused'),
      downMs: Object.fromEntries(this.#nodes.map((node) => [node, measure(`${node} down`)])),
      sinceProcedureMs: now - this.#procedureAt,
      stored: this.#stored,
    }
  }

  #note(state: string, isTrue: boolean, now: number): void {
    if (!isTrue) this.#since.delete(state)
    else if (!this.#since.has(state)) this.#since.set(state, now)
  }
}

/**
 * Probes the cluster until `signal` aborts, and calls `stop` when a stop condition is met. Each probe
 * has its own loop, so that none delays another.
 */
export async function supervise(
  { consent, consentPath, entry, project }: PreflightResult,
  cluster: Cluster & { readonly isInProcedure: boolean },
  stop: (why: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const clock = new Clock()
  const observer = new Observer(cluster.nodes, consent)

  async function probeNodes(): Promise<void> {
    observer.noteNodes(await cluster.healths(), cluster.touched, clock.now())
  }

  async function probeConsent(): Promise<void> {
    const api = cluster.vault('balancer')
    const [read] = await Promise.allSettled([readStoredConsent(api, consentPath)])
    observer.noteConsent(read, clock.now())
  }

  function decide(): void {
    const why = findStopReason(consent, observer.observe(cluster.isInProcedure, clock.now()))
    if (why !== undefined) stop(why)
  }

  async function repeat(everyMs: number, check: () => Promise<void> | void): Promise<void> {
    try {
      while (true) {
        await pause(everyMs, signal)
        await check()
      }
    } catch (error) {
      if (!signal.aborted) stop(getErrorMessage(error))
    }
  }

  await Promise.all([
    repeat(250, decide),
    repeat(500, probeNodes),
    repeat(500, probeConsent),
    repeat(seconds(5), () => runStopCommand(entry, project)),
  ])
}
