import { count } from '../../lib/count.ts'
import { findMax, findMin } from '../../lib/extremes.ts'
import { sum } from '../../lib/sum.ts'
import type { Judgement, Objection } from '../../verdict/judge/judgement.ts'
import { findChecks } from '../../verdict/record/find-events.ts'
import type { Objective, ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'
import { describeStaleReads, type MayLag } from './standby-reads.ts'
import { listRates, splitAtLosses } from './timeline.ts'

/** Responses that are not linearizable. */
type Violation = Objection & {
  /** For a stale read, the time of its response. */
  readonly at?: number
}

/** An operation with the version that it wrote or read. */
type Versioned = { readonly operation: Operation; readonly version: number }

/**
 * Finds out whether all responses about one secret can come from a single copy of the data, in an
 * order that agrees with real time (linearizability). A KV secret counts its versions, so no order
 * has to be searched for: each operation belongs to the version that it wrote or read.
 *
 * @param operations on one secret that is never deleted, in the order of their calls
 * @param writers who wrote each value of the run
 * @param isComplete whether these are all operations since the secret was created
 * @param mayLag such a response may show any earlier state, but no value that was not written yet
 */
export function checkVersions(
  operations: readonly Operation[],
  writers: ReadonlyMap<string, Operation>,
  isComplete = true,
  mayLag: MayLag = () => false,
): Violation | undefined {
  const owners = new Map<number, Operation>()
  const versions = new Map<Operation, number>()
  const assign = (version: number, write: Operation): Violation | undefined => {
    const other = owners.get(version) ?? write
    const known = versions.get(write) ?? version
    if (other !== write) return twice(`two writes became version ${version}`, write)
    if (known !== version) return twice(`one write became versions ${known} and ${version}`, write)
    owners.set(version, write)
    versions.set(write, version)
    return undefined
  }
  const twice = (what: string, { key }: Operation): Violation => ({
    reason: 'two-writers',
    because: `${what} of ${key}`,
  })

  const done = operations.filter(({ outcome }) => outcome === 'ok')
  for (const write of done.filter(({ f }) => f === 'write')) {
    const violation = assign(write.version as number, write)
    if (violation !== undefined) return violation
  }
  for (const read of done.filter(({ f }) => f === 'read')) {
    const { key, value, version = 0 } = read
    if (!mayLag(read)) versions.set(read, typeof value === 'string' ? version : 0)
    if (typeof value !== 'string') continue
    const write = writers.get(value)
    const isWritten = write?.key === key && !(mayLag(read) && write.call > getCertainEnd(read))
    const violation = isWritten
      ? (checkNotRefused(write) ?? assign(version, write))
      : reportWrongValue(read)
    if (violation !== undefined) return violation
  }
  const versioned = operations.flatMap((operation) => {
    const version = versions.get(operation)
    return version === undefined ? [] : [{ operation, version }]
  })
  // Ignore check-and-set conflicts from standbys, whose replica may be stale.
  const current = operations.filter((each) => each.outcome !== 'conflict' || !mayLag(each))
  return (
    checkOrder(versioned) ??
    checkConditions(versioned) ??
    (isComplete ? checkOwners(operations, versioned, owners) : undefined) ??
    checkConflicts(current, versioned, owners, isComplete)
  )
}

/** Names the node that served a request, or else its recipient. */
function describeResponder({ nodeId, via }: Operation): string {
  if (nodeId !== undefined) return `node ${nodeId}`
  return via === 'balancer' ? 'the balancer' : via
}

const reportWrongValue = ({ key, version }: Operation): Violation => ({
  reason: 'wrong-value',
  because: `version ${version} of ${key} was read with a value that was never written`,
})

const checkNotRefused = ({ key, outcome }: Operation): Violation | undefined =>
  outcome === 'ok' || outcome === 'unknown'
    ? undefined
    : { reason: 'refused-write', because: `a write to ${key} was refused but took effect` }

/** Returns when an operation had certainly ended. An unanswered write may apply at any time. */
const getCertainEnd = ({ outcome, end }: Operation): number =>
  outcome === 'unknown' || end === undefined ? Number.POSITIVE_INFINITY : end

/**
 * Checks real-time order: a read must not return a version older than the newest one known when it
 * began, and a write must create a newer one.
 */
function checkOrder(versioned: readonly Versioned[]): Violation | undefined {
  const newestBefore = indexKnownVersions(versioned)
  for (const { operation, version } of versioned) {
    const { f, key, call, end = call } = operation
    const newest = newestBefore(call)
    if (f === 'read' && newest > version) {
      const response = version === 0 ? '"not found" for' : `version ${version} of`
      const because = `${describeResponder(operation)} returned ${response} ${key} after a client had already seen version ${newest}`
      return { reason: 'stale-read', because, at: end }
    }
    if (f === 'write' && newest >= version) {
      const because = `the version number did not increase: a write made version ${version} of ${key} after a client had already seen version ${newest}`
      return { reason: 'stale-write', because }
    }
  }
  return undefined
}

/**
 * Returns a lookup for the newest version that completed operations had seen by a given time. It
 * groups by version for speed: a secret has few versions, but may have many reads.
 */
function indexKnownVersions(versioned: readonly Versioned[]): (at: number) => number {
  const known = [...Map.groupBy(versioned, ({ version }) => version)].map(([version, same]) => {
    return { version, since: findMin(same.map(({ operation }) => getCertainEnd(operation))) }
  })
  return (at) => findMax([0, ...known.map(({ version, since }) => (since < at ? version : 0))])
}

function checkConditions(versioned: readonly Versioned[]): Violation | undefined {
  const wrong = versioned.find(({ operation: { f, cas }, version }) => {
    return f === 'write' && cas !== undefined && cas + 1 !== version
  })
  if (wrong?.operation.cas === undefined) return undefined
  const { key, cas } = wrong.operation
  const because = `a write to ${key} with cas=${cas} created version ${wrong.version} instead of version ${cas + 1}`
  return { reason: 'wrong-condition', because }
}

/**
 * A version without a known writer must come from a write that got no response. Finds the earliest
 * write that fits, and adds it to `owners`.
 */
function checkOwners(
  operations: readonly Operation[],
  versioned: readonly Versioned[],
  owners: Map<number, Operation>,
): Violation | undefined {
  const known = new Set(owners.values())
  const open = operations.filter((operation) => {
    return operation.f === 'write' && operation.outcome === 'unknown' && !known.has(operation)
  })
  const newest = findMax([0, ...versioned.map(({ version }) => version)])
  for (let version = 1; version <= newest; version++) {
    if (owners.has(version)) continue
    const later = versioned.filter((each) => each.version >= version)
    const seenAt = findMin(later.map(({ operation }) => getCertainEnd(operation)))
    const fitting = open.filter(({ call, cas = version - 1 }) => {
      return cas === version - 1 && call <= seenAt
    })
    const [earliest] = fitting
    if (earliest === undefined) {
      const because = `Vault reported version ${version} of ${operations[0]?.key}, although no client had sent a write that could have created it`
      return { reason: 'unknown-version', because }
    }
    owners.set(version, earliest)
    // Prefer a check-and-set write, because it cannot explain any other version.
    const used = fitting.find(({ cas }) => cas !== undefined) ?? earliest
    open.splice(open.indexOf(used), 1)
  }
  return undefined
}

/**
 * Checks that each check-and-set conflict was justified: the secret may have had a different
 * version at that time. Assumes the oldest possible version, which restricts later operations
 * least.
 */
function checkConflicts(
  operations: readonly Operation[],
  versioned: readonly Versioned[],
  owners: ReadonlyMap<number, Operation>,
  isComplete: boolean,
): Violation | undefined {
  const writes = [...owners].map(([version, operation]) => ({ operation, version }))
  const reads = versioned.filter(({ operation }) => operation.f === 'read')
  const newest = findMax([0, ...owners.keys()])
  const open = operations.filter((operation) => {
    const { f, outcome, cas = newest } = operation
    const isOwner = writes.some((write) => write.operation === operation)
    return f === 'write' && outcome === 'unknown' && cas === newest && !isOwner
  })
  const newestBefore = indexKnownVersions(versioned)
  const seen: { readonly end: number; readonly version: number }[] = []
  for (const { key, cas, call, outcome, end = call } of operations) {
    if (outcome !== 'conflict') continue
    const before = seen.filter((other) => other.end < call).map(({ version }) => version)
    const oldest = findMax([newestBefore(call), ...before])
    const version = oldest === cas ? oldest + 1 : oldest
    const mayBeNewer = open.some((write) => write.call <= end)
    const possible = findMin([
      isComplete ? newest + (mayBeNewer ? 1 : 0) : Number.POSITIVE_INFINITY,
      ...writes.filter(({ operation }) => operation.call > end).map((write) => write.version - 1),
      ...reads.filter(({ operation }) => operation.call > end).map((read) => read.version),
    ])
    if (version > possible) {
      const because = `a write to ${key} with cas=${cas} was refused, although ${cas === 0 ? 'the secret did not exist yet' : `${cas} was the current version`}`
      return { reason: 'wrong-condition', because }
    }
    seen.push({ end, version })
  }
  return undefined
}

/** Checks linearizability for a secret that is written once and then deleted. */
export function checkDeleted(
  operations: readonly Operation[],
  mayLag: MayLag = () => false,
): Violation | undefined {
  const write = operations.find(({ f }) => f === 'write')
  const deletes = operations.filter(({ f, outcome }) => f === 'delete' && outcome !== 'refused')
  let isThereFrom = write === undefined ? Number.POSITIVE_INFINITY : getCertainEnd(write)
  let isGoneFrom = findMin(deletes.map(getCertainEnd))
  for (const read of operations) {
    if (read.f !== 'read' || read.outcome !== 'ok') continue
    const { key, value, call, end = call } = read
    if (typeof value === 'string') {
      // `write` is unset if it preceded a restore, because the history is split at restores.
      const isWritten = write === undefined || (value === write.value && write.call <= end)
      if (!isWritten || read.version !== 1) return reportWrongValue(read)
      if (mayLag(read)) continue
      if (isGoneFrom < call) {
        const because = `${describeResponder(read)} returned ${key} after it had been deleted`
        return { reason: 'deleted-is-back', because }
      }
      isThereFrom = Math.min(isThereFrom, end)
    } else if (isThereFrom < call && !mayLag(read)) {
      if (!deletes.some((each) => each.call <= end)) {
        const because = `${describeResponder(read)} returned "not found" for ${key}, although the secret had been written and not deleted`
        return { reason: 'stale-read', because }
      }
      isGoneFrom = Math.min(isGoneFrom, end)
    }
  }
  return undefined
}

/**
 * Judges the linearizability of the shared secrets, and of the clients' reads of the journal (the
 * secrets of the `write` lane). `lost-writes.ts` judges the journal's read-back. The objective
 * `shared-writes` ignores the clients' reads, and only requires that no write is lost.
 */
export function judgeConsistency(
  { kind }: ObjectiveOf<'consistency' | 'shared-writes'>,
  facts: Facts,
): Judgement {
  const { history, timeline, staleReads } = facts
  const journal = new Set(history.flatMap(({ lane, key }) => (lane === 'write' ? [key] : [])))
  const counted = history.filter(({ lane, f, key }) => {
    const isOfJournal = lane === 'read-back' && journal.has(key)
    const isStaleRead = kind === 'shared-writes' && f === 'read' && lane !== 'read-back'
    return f !== 'health' && !isOfJournal && !isStaleRead
  })
  const secrets = [...Map.groupBy(counted, ({ key }) => key).values()]
  const writers = new Map(
    counted.flatMap((each) => (each.f === 'write' && each.value ? [[each.value, each]] : [])),
  )
  const violations = secrets.flatMap((secret) => checkParts(secret, facts, writers) ?? [])
  const measured = describeViolations(kind, violations.length, secrets.length)
  const detail = staleReads && { detail: describeStaleReads(staleReads) }
  const about = { measured, ...detail, unit: 'count', value: violations.length } as const
  const [first] = violations
  if (first !== undefined) {
    const because = `${first.because}${describeSplitBrain(first.at, timeline)}`
    return { result: 'missed', reason: first.reason, because, ...about }
  }
  const shared = secrets.filter((operations) => {
    return operations.some(({ lane, f, outcome }) => {
      return lane === 'register' && f === 'write' && outcome === 'ok'
    })
  })
  const unread = shared.filter((operations) => {
    return !operations.some(({ lane, outcome }) => lane === 'read-back' && outcome === 'ok')
  })
  if (unread.length > 0) {
    const because = `${unread.length} of ${shared.length} shared secrets could not be read back`
    return { result: 'inconclusive', reason: 'not-read-back', measured: because, because }
  }
  const few = checkResponseCount(facts) ?? checkStandbyResponses(facts)
  if (few === undefined) return { result: 'met', ...about }
  return { result: 'inconclusive', ...about, measured: 'too few responses', ...few }
}

/** `shared-writes` ignores stale reads, so it cannot say that the secrets were consistent. */
function describeViolations(kind: Objective['kind'], violated: number, all: number): string {
  const secrets = count(all, 'secret')
  if (violated > 0) return `${violated} of ${secrets} inconsistent`
  return kind === 'shared-writes' ? `none in ${secrets}` : `${secrets} stayed consistent`
}

/** A leader that was frozen or partitioned may serve reads until it notices that another one leads. */
function describeSplitBrain(at: number | undefined, { leaders }: Timeline): string {
  const own = leaders.filter(({ from, to }) => at !== undefined && from <= at && to >= at)
  const nodes = [...new Set(own.map(({ node }) => node))]
  return nodes.length > 1 ? `, while ${nodes.join(' and ')} both reported being the leader` : ''
}

function checkParts(
  operations: readonly Operation[],
  { dataLosses, mayLag }: Facts,
  writers: ReadonlyMap<string, Operation>,
): Violation | undefined {
  for (const [i, part] of splitAtLosses(operations, dataLosses).entries()) {
    const isDeleted = part.some(({ f }) => f === 'delete')
    const violation = isDeleted
      ? checkDeleted(part, mayLag)
      : checkVersions(part, writers, i === 0, mayLag)
    if (violation !== undefined) return violation
  }
  return undefined
}

function checkStandbyResponses({ plan, history }: Facts): Objection | undefined {
  const hasResponse = history.some(({ lane, value }) => lane === 'standby' && value)
  if (!plan.clients.standby || hasResponse) return undefined
  return {
    reason: 'few-responses',
    because: 'no standby returned a secret, so reads from standbys were not checked',
  }
}

/**
 * Checks that at least half of the planned requests got a response just before the fault and just
 * after the outage, when consistency violations are most likely.
 */
function checkResponseCount(facts: Facts): Objection | undefined {
  const { history, timeline } = facts
  const { faults, outages, watched } = timeline
  const responses = history.filter(({ lane, outcome }) => lane === 'register' && outcome === 'ok')
  const pauses = listRates(facts, 'register').filter(({ perSecond }) => perSecond === 0)
  const wasPaused = (from: number, to: number) =>
    pauses.some((each) => each.from < to && each.to > from)
  const tooFew = (when: string, from: number, to: number, until = to) => {
    const { length } = responses.filter(({ call }) => call >= from && call <= until)
    const planned = listRates(facts, 'register').map(({ perSecond, ...span }) => {
      return (perSecond * Math.max(0, Math.min(to, span.to) - Math.max(from, span.from))) / 1000
    })
    // These clients pause while an SLO is sampled, so a span may have no planned request.
    const isEnough = wasPaused(from, to) ? responses.length > 0 : length > 0
    if (isEnough && length >= Math.floor(sum(planned) / 2)) return undefined
    const because = `only ${length} of the requests that test consistency succeeded ${when}, which is too few to judge`
    return { reason: 'few-responses', because } as const
  }
  const [first] = faults
  const issued = first?.issued ?? watched.to
  const when = first === undefined ? 'at the end of the run' : 'just before the first fault'
  const before = tooFew(when, Math.max(watched.from, issued - 5000), issued)
  if (first === undefined || before !== undefined) return before
  if (outages.some(({ isOpen }) => isOpen)) return undefined // the recovery objective reports that
  const served = findMax([issued, ...outages.filter(({ isHole }) => !isHole).map(({ to }) => to)])
  // A request from the outage can block a client for 5 s more. Clients resume at different times,
  // so later responses count too.
  const free = responses.find(({ call }) => call >= served)?.call ?? watched.to
  const from = Math.min(free, served + 5000)
  return tooFew('just after the recovery', from, Math.min(watched.to, from + 5000), from + 10_000)
}

/** Judges whether all replicas hold the same data. A difference fails even on a disturbed run. */
export function judgeReplicas(_: ObjectiveOf<'same-data'>, { events, plan }: Facts): Judgement {
  const { entries = 0, different: value, saw } = findChecks(events, 'replicas').at(-1) ?? {}
  if (entries === 0) {
    const because =
      'the Raft data of the nodes was not compared, so a difference would have gone unseen'
    return { result: 'inconclusive', reason: 'not-read-back', measured: 'not compared', because }
  }
  const measured =
    plan.cluster.nodes === 1
      ? `one replica with ${entries} entries`
      : `${value} of ${entries} entries differ`
  const about = { measured, unit: 'count', value } as const
  if (value === 0) return { result: 'met', ...about }
  const because = 'the nodes have different data on disk'
  const explanation = [`of ${entries} storage entries, ${saw}`]
  return { result: 'missed', reason: 'different-replicas', ...about, because, explanation }
}
