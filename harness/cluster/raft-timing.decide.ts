/**
 * The Raft timing of a server, as its own log states it.
 *
 * A server triples its timeouts whenever it starts Raft, so that it does not disturb a cluster that
 * it has not heard from yet. It returns to the configured ones at a random time, at the latest after
 * two tripled timeouts. A reload of Vault's configuration ends them at once.
 */

import { findTimestamp, formatJsonLogLine } from './vault/log-line.ts'

/** All times are Unix milliseconds on the cluster's clock. */
export type RaftTiming = {
  /** When Raft started. If the log does not say that, when the process started. */
  readonly startedAt: number
  /** The configured heartbeat timeout, which is 1 s for each unit of `performance_multiplier`. */
  readonly heartbeatMs?: number | undefined
  /** The leader's lease. No reload changes it, so it shows the configuration of the start. */
  readonly leaseMs?: number
  readonly reloadedAt?: number | undefined
  /** When this server last became the Raft leader. */
  readonly electedAt?: number
}

/** Finds the lines that {@link applyRaftLog} reads. It is also an extended regular expression for grep. */
export const RAFT_LINES = 'creating Raft|reloaded raft config|entering leader state'

/**
 * Returns the timing of a server after the lines of its log.
 * @param known what is known about the same process. Older lines are ignored.
 */
export function applyRaftLog(known: RaftTiming, log: string): RaftTiming {
  const isWanted = new RegExp(RAFT_LINES)
  let timing = known
  for (const line of log.split('\n').filter((each) => isWanted.test(each))) {
    const at = Date.parse(findTimestamp(line) ?? '')
    if (at >= timing.startedAt) timing = applyLine(timing, formatJsonLogLine(line), at)
  }
  return timing
}

const CREATED = /raft: creating Raft.*\bHeartbeatTimeout:(\d+),.*\bLeaderLeaseTimeout:(\d+),/
/** The standard format has the values without names, and JSON has nanoseconds. */
const RELOADED =
  /raft: reloaded raft config:? settings=(?:"\{.* (\d+)s \d+s\}|.*"HeartbeatTimeout":(\d+))/

function applyLine(timing: RaftTiming, line: string, at: number): RaftTiming {
  const [, tripledNs, leaseNs] = CREATED.exec(line) ?? []
  if (tripledNs !== undefined) {
    return { startedAt: at, heartbeatMs: Number(tripledNs) / 3e6, leaseMs: Number(leaseNs) / 1e6 }
  }
  const reloaded = RELOADED.exec(line)
  if (reloaded !== null) {
    const [, inSeconds, inNs] = reloaded
    const heartbeatMs = inSeconds === undefined ? Number(inNs) / 1e6 : Number(inSeconds) * 1000
    return { ...timing, heartbeatMs, reloadedAt: at }
  }
  return line.includes('raft: entering leader state') ? { ...timing, electedAt: at } : timing
}

/**
 * Returns the time from which a server certainly uses its configured timeouts.
 * @param multiplier the project's, for a server whose log does not state its timing
 */
export function findSettlingTime(timing: RaftTiming, multiplier = 1): number {
  const { startedAt, reloadedAt, heartbeatMs } = timing
  if (reloadedAt !== undefined) return reloadedAt
  // Raft starts a moment after its log line, and up to a second after the process.
  return heartbeatMs === undefined
    ? startedAt + 6000 * multiplier + 1500
    : startedAt + 6 * heartbeatMs + 250
}

/**
 * Returns the time between the reloads of two standbys.
 *
 * A follower looks for a lost leader once in a random period of one to two timeouts, and a reload
 * begins a new period. If all periods begin together, the mean failover depends on the time between
 * the reload and the fault: with the default timing, it varies by more than 2 s. If they are spread
 * over the mean period, it stays within 0.3 s of that of an old cluster.
 */
export const getReloadGapMs = (heartbeatMs: number, standbys: number): number =>
  (1.5 * heartbeatMs) / standbys
