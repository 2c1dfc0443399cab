import { findMax, findMin } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import { predates } from '../../verdict/record/format.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type DataLoss, splitAtLosses } from './timeline.ts'

/**
 * OpenBao's standbys, including a former leader, serve reads from their own replica. OpenBao
 * promises eventual consistency for them: any earlier state, without a limit for its age
 * (openbao.org/docs/next/concepts/consistency). The leader's responses and all writes stay strict.
 */

/** Whether a response may be stale, because the node that served it was not the leader then. */
export type MayLag = (operation: Operation) => boolean

type Responses = Pick<DrillRecord, 'plan' | 'history'>

export type StaleReads = { readonly count: number; readonly maxAgeMs: number }

/**
 * Creates `MayLag` from the Raft IDs in the responses. A node shows its role in each health check,
 * and by acknowledging a write, which only a leader does. A delete shows no role, because a standby
 * that lacks the secret can acknowledge it too.
 */
export function createMayLag({ plan, history }: Responses): MayLag {
  if (plan.standbyReads === undefined) return () => false
  if (cannotTellStandbys({ plan, history })) return ({ lane }) => lane !== 'read-back'
  const writes = history.filter((each) => isAcknowledgedWrite(each) && each.nodeId !== undefined)
  const rolesByNode = Map.groupBy(history.filter(showsRole), ({ nodeId }) => nodeId)

  return (request) => {
    const { nodeId, lane } = request
    // The read-back decides whether a write is lost, so no lag may excuse it.
    if (nodeId === undefined || lane === 'read-back') return false
    const { before, during, after } = findAround(rolesByNode.get(nodeId) ?? [], request)
    const roles = [before, ...during, after].filter((each) => each !== undefined)
    // This includes a split brain: a node that still acts as the leader is judged as one.
    if (!roles.some(showsStandby)) return false
    if (roles.every(showsStandby)) return true
    // The role changed around the request. The leader is the node that acknowledged the last write.
    const lastWrite = findAround(writes, request).before
    return lastWrite !== undefined && lastWrite.nodeId !== nodeId
  }
}

/** Whether standbys serve reads, in a record whose format lets the responses name no node. */
export const cannotTellStandbys = ({ plan, history }: Responses): boolean =>
  plan.standbyReads !== undefined &&
  predates(plan, 'stale-reads') &&
  history.every(({ nodeId }) => nodeId === undefined)

const isAcknowledgedWrite = ({ f, outcome }: Operation): boolean =>
  f === 'write' && outcome === 'ok'

const showsStandby = ({ f, value }: Operation): boolean => f === 'health' && value === 'standby'

const showsLeader = (operation: Operation): boolean =>
  isAcknowledgedWrite(operation) || (operation.f === 'health' && operation.value === 'leader')

const showsRole = (operation: Operation): boolean =>
  showsLeader(operation) || showsStandby(operation)

/**
 * Finds the last operation that had ended when a request was sent, the first one that was sent
 * after the request had ended, and those in between.
 * @param operations in the order of their calls
 */
function findAround(operations: readonly Operation[], { call, end = call }: Operation) {
  const next = countSentUntil(operations, end)
  let last = next - 1
  while (last >= 0 && (operations[last]?.end ?? call) >= call) last--
  return {
    before: operations[last],
    during: operations.slice(last + 1, next),
    after: operations[next],
  }
}

/** Counts by binary search, because a long run has hundreds of thousands of operations. */
function countSentUntil(operations: readonly Operation[], at: number): number {
  let low = 0
  let high = operations.length
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if ((operations[middle] as Operation).call <= at) low = middle + 1
    else high = middle
  }
  return low
}

/** Counts stale reads. A read's age counts from the acknowledgement of the first change it lacks. */
export function measureStaleReads(
  history: readonly Operation[],
  losses: readonly DataLoss[],
  mayLag: MayLag,
): StaleReads {
  const done = history.filter(({ f, outcome }) => f !== 'health' && outcome === 'ok')
  const secrets = splitAtLosses(done, losses).flatMap((part) => [
    ...Map.groupBy(part, ({ key }) => key).values(),
  ])
  const ages = secrets.flatMap((operations) => {
    const changes = operations.filter(({ f }) => f !== 'read')
    return operations
      .filter((each) => each.f === 'read' && mayLag(each))
      .map((read) => {
        const lacking = changes.filter((change) => lacks(read, change))
        return read.call - findMin(lacking.map(({ call, end = call }) => end))
      })
      .filter((ageMs) => ageMs > 0)
  })
  return { count: ages.length, maxAgeMs: findMax([0, ...ages]) }
}

/** Whether a read misses a change. A deleted secret keeps its version; an unknown one has none. */
function lacks({ version = 0, value }: Operation, change: Operation): boolean {
  if (change.f === 'delete') return typeof value === 'string'
  return change.f === 'write' && (change.version ?? 0) > version
}

/** Returns a text such as `3 stale reads at standbys, at most 1.2 s old`. */
export const describeStaleReads = ({ count, maxAgeMs }: StaleReads): string =>
  count === 0
    ? 'no stale read at a standby'
    : `${count} stale read${count === 1 ? '' : 's'} at standbys, at most ${formatMs(maxAgeMs)} old`
