/** Records with round times in milliseconds, for the boundaries that no real run hits exactly. */

import type { SnapshotPlan } from '../../harness/backup/record/plan.ts'
import { deriveFacts, type Facts } from '../../harness/drill/judge/facts.ts'
import type { DrillRecord, Plan } from '../../harness/drill/record/plan.ts'
import { FORMAT } from '../../harness/verdict/record/format.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import type { EventOf, HostSample, Lane, Operation } from '../../harness/verdict/record/record.ts'
import type { WatchPlan } from '../../harness/watch/record/plan.ts'
import { describeKind } from './describe-kind.ts'
import { NO_CLIENTS } from './no-clients.ts'

export type Parts = Partial<RunRecord<Partial<Plan> | Partial<SnapshotPlan> | Partial<WatchPlan>>>

const PLAN: Plan = {
  format: FORMAT,
  kind: 'drill',
  name: 'small',
  title: 'A small run',
  product: 'vault',
  version: '2.0.1',
  objectives: [],
  changes: [],
  seed: 'a',
  steps: [{ title: 'kill a', affects: ['nodes'], procedures: [] }],
  clients: NO_CLIENTS,
  steadyMs: 3000,
  holdMs: 0,
  deadlineMs: 60_000,
  cluster: {},
}

/**
 * Returns a run of 60 s on the nodes `a`, `b` and `c`, in which only the given things happen.
 * Unless they include periods, one incident lasts from the first fault to the end.
 */
export function smallRun({ plan, events = [], history = [], ...rest }: Parts = {}): DrillRecord {
  const changes = events.flatMap((each) => (each.type === 'fault' ? each.issued : []))
  const periods = events.some(({ type }) => type === 'period')
    ? []
    : [period(changes[0] ?? 0, 'fault')]
  const all: RunRecord['events'] = [
    { type: 'cluster', at: 0, nodes: ['a', 'b', 'c'], leader: 'a' },
    { type: 'phase', at: 0, name: 'steady' },
    ...listTimings({ ...PLAN, ...plan }, [...periods, ...events]),
    ...periods,
    ...events,
    { type: 'phase', at: 60_000, name: 'end' },
  ]
  return {
    folder: '',
    plan: { ...PLAN, ...plan },
    events: all.toSorted((a, b) => a.at - b.at),
    history: history.toSorted((a, b) => a.call - b.call),
    host: [],
    load: [],
    ...rest,
  }
}

/** Unless the events say otherwise, old servers have the plan's timing in each step. */
function listTimings(
  { cluster }: Pick<Plan, 'cluster'>,
  events: RunRecord['events'],
): EventOf<'raft-timing'>[] {
  if (events.some(({ type }) => type === 'raft-timing')) return []
  const { raftMultiplier = 1 } = cluster
  const timing = {
    ageMs: 600_000,
    heartbeatMs: 1000 * raftMultiplier,
    leaseMs: 500 * raftMultiplier,
  }
  const servers = ['a', 'b', 'c'].map((node) => ({ node, ...timing }))
  const steps = new Set(events.flatMap((each) => (each.type === 'period' ? (each.step ?? []) : [])))
  return [...steps].map((step) => ({ type: 'raft-timing', at: 0, step, servers }))
}

/** Returns what the judges read of a small run. */
export const smallFacts = (parts?: Parts): Facts => deriveFacts(smallRun(parts))

export const BACKUP = { name: 'a.snap', peers: [], policies: [], skipped: [], by: 'ada' }

/** By default, the node `a` is killed. The number of a fault is its time. */
export const fault = (at: number, rest?: Partial<EventOf<'fault'>>): EventOf<'fault'> => ({
  type: 'fault',
  at,
  fault: at,
  ...describeKind(rest?.kind ?? 'kill'),
  nodes: ['a'],
  issued: at,
  effective: at,
  isFinal: false,
  ...rest,
})

/** A period of a step begins. */
export const period = (at: number, kind: EventOf<'period'>['kind'], step = 1) =>
  ({ type: 'period', at, kind, step }) as const

/** A witness sees the fault of that time. */
export const witnessed = (at: number) => ({ type: 'witnessed', at, fault: at, saw: 'it' }) as const

/** The harness heals the fault with this number. */
export const healed = (fault: number, at: number, ...left: readonly string[]) =>
  ({ type: 'healed', at, fault, from: at, left }) as const

/** By default, a step of `start-nodes` succeeds. */
export const step = (
  from: number,
  to: number,
  rest?: Partial<EventOf<'step'>>,
): EventOf<'step'> => ({
  type: 'step',
  at: to,
  from,
  to,
  procedure: 'start-nodes',
  origin: 'built-in',
  number: 1,
  title: 'Start',
  outcome: 'done',
  ...rest,
})

/** A snapshot is saved or restored. */
export const transfer = (type: 'snapshot' | 'restore', from: number, to: number, sha256 = 'one') =>
  ({ type, at: to, from, to, sha256 }) as const

/** An error ends a phase. */
export const error = (
  at: number,
  blame: EventOf<'error'>['blame'],
  kind: EventOf<'error'>['kind'],
) => ({ type: 'error', at, blame, kind, message: `${blame}: ${kind}` }) as const

/** By default, a request succeeds after 10 ms. */
export const request = (lane: Lane, call: number, rest?: Partial<Operation>): Operation => ({
  id: call,
  client: lane,
  lane,
  f: lane === 'write' || lane === 'health' ? lane : 'read',
  key: 'key',
  via: 'balancer',
  due: call,
  call,
  end: call + 10,
  outcome: 'ok',
  ...rest,
})

/** A node reports its state. Without a state, it refuses the connection. */
export const probe = (key: string, call: number, value?: string): Operation =>
  request('health', call, { key, value, outcome: value ? 'ok' : 'refused' })

/** Clients write and read every 100 ms for 60 s. They get a 503 in these half-open intervals. */
export function traffic(...outages: readonly (readonly [from: number, to: number])[]) {
  const history = Array.from({ length: 601 }, (_, i) => 100 * i).flatMap((call) => {
    const isDown = outages.some(([from, to]) => from <= call && call < to)
    const response = isDown ? ({ outcome: 'unknown', status: 503 } as const) : {}
    return [request('write', call, response), request('read', call, response)]
  })
  return { plan: { clients: { ...NO_CLIENTS, write: 10, read: 10 } }, history }
}

/** By default, the host is idle in the second before `at`. */
export const second = (at: number, rest?: Partial<HostSample>): HostSample => ({
  at,
  delayMs: 1,
  idle: 0.5,
  diskMs: 1,
  ...rest,
})

/** A host that has no idle CPU during the whole run. */
export const BUSY = Array.from({ length: 60 }, (_, i) => second(1000 * (i + 1), { idle: 0 }))

/** A host whose CPUs other programs take during the whole run. */
export const DISTURBED = BUSY.map((each) => ({ ...each, foreign: 0.5 }))

/** The check of a repair. @param left what remains of the fault, if it was not repaired */
export function repairCheck(fault: number, left?: string) {
  const outcome = left === undefined ? 'met' : 'missed'
  return { type: 'check', kind: 'repair', title: '', fault, outcome, saw: left ?? 'yes' } as const
}

type Interval = readonly [from: number, to: number]

/** A probe is called every 250 ms from `from` to `to`, and fails in these half-open intervals. */
export const probeCalls = (from: number, to: number, ...failures: readonly Interval[]) =>
  Array.from({ length: (to - from) / 250 }, (_, i) => from + 250 * i).map((call) => {
    const fails = failures.some(([begin, end]) => begin <= call && call < end)
    return { from: call, at: call + 10, ...(fails && { error: '403' }) }
  })

/** A control watches the probe of a step for some time. The intervals count from its fault. */
export function control(watchedMs: number, ...failures: readonly Interval[]): EventOf<'control'> {
  const calls = probeCalls(0, watchedMs, ...failures)
  return { type: 'control', at: 59_000, step: 1, issued: 0, calls }
}
