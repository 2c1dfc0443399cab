import { findTimestamp } from '../../cluster/vault/log-line.ts'

/** Raft logs this line for a lost lease, and for neither a step-down nor a shutdown. */
const LEASE_LOST = 'failed to contact quorum of nodes, stepping down'

/**
 * Lists when a server has given up the leadership because no quorum responded. Its log also shows
 * the terms in which it lost the lease before it served, which no client can see.
 * @param startUtc when the run's clock was 0, in milliseconds since 1970
 * @returns times on the run's clock
 */
export const findLostLeases = (log: string, startUtc: number): readonly number[] =>
  log
    .split('\n')
    .filter((line) => line.includes(LEASE_LOST))
    .map((line) => Date.parse(findTimestamp(line) ?? '') - startUtc)
    .filter((at) => at >= 0)
