import type { ClientsPlan, Plan } from '../../harness/drill/record/plan.ts'
import { rto } from '../../harness/project/objective-factories.ts'
import { ofType } from '../../harness/verdict/record/find-events.ts'
import { coversOutages, type Objective } from '../../harness/verdict/record/objectives.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import type { Event, EventBody, Lane, Operation } from '../../harness/verdict/record/record.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { describeKind } from './describe-kind.ts'

/** They were recorded on a busy host. It counts as idle here, so that a miss is believed. */
const onIdleHost = (name: string): RunRecord<Plan> => ({ ...readKeptRun(name), host: [] })
/** The leader is killed, and clients are served again after 2.85 s. */
export const crash = onIdleHost('leader-crash')
/** A standby is killed, and clients notice nothing. */
const calm = onIdleHost('standby-loss')

/** All nodes are lost with their disks, and come back from a backup. */
const restored = onIdleHost('full-restore')

/** Corrupts the record of a good run in one way. The judge has to notice it. */
export type Spoil = (run: RunRecord<Plan>) => RunRecord<Plan>
export const inCalm: Spoil = () => calm
/** The same two with today's schedule of requests, which decides what short trouble they meet. */
const usualCrash = onIdleHost('leader-crash-2')
const usualCalm = onIdleHost('standby-loss-2')
export const inUsualCrash: Spoil = () => usualCrash
export const inUsualCalm: Spoil = () => usualCalm
export const inRestored: Spoil = () => restored
type Change = Partial<Operation> | 'drop' | undefined

export const faultOf = ({ events }: RunRecord<Plan>): number =>
  ofType(events, 'fault')[0]?.issued ?? 0

/**
 * Changes operations or drops them. `after`: milliseconds between the fault and the call. With a
 * dropped write goes all that was read of it.
 */
export const operations =
  (change: (operation: Operation, after: number) => Change): Spoil =>
  (run) => {
    const fault = faultOf(run)
    const unwritten = new Set<string>()
    const history = run.history.flatMap((operation) => {
      const changed = change(operation, operation.call - fault)
      if (changed !== 'drop') return [{ ...operation, ...changed }]
      if (operation.lane === 'write') unwritten.add(operation.key)
      return []
    })
    return { ...run, history: history.filter(({ key }) => !unwritten.has(key)) }
  }
export const plan =
  (change: (plan: Plan) => Partial<Plan>): Spoil =>
  (run) => ({ ...run, plan: { ...run.plan, ...change(run.plan) } })
/** Replaces the objectives. If none covers the outage of the record, an informational RTO does. */
export const withObjectives = (...listed: readonly Objective[]) => {
  const cover = listed.some((each) => coversOutages(each, 1))
    ? []
    : [rto('1h', { informational: true })]
  return plan(() => ({ objectives: [...listed, ...cover] }))
}
export const clients = (change: Partial<ClientsPlan>) =>
  plan((before) => ({ clients: { ...before.clients, ...change } }))
export const without =
  (type: Event['type'] | 'repair' | 'replicas', phase?: string): Spoil =>
  (run) => {
    const isGone = (event: Event) =>
      (event.type === 'check' && event.kind === type) ||
      (event.type === type && (event.type !== 'phase' || event.name === phase))
    return { ...run, events: run.events.filter((event) => !isGone(event)) }
  }
/** Adds an event some milliseconds after the fault. */
export const event =
  (after: number, body: EventBody): Spoil =>
  (run) => {
    const added = { at: faultOf(run) + after, ...body }
    return { ...run, events: [...run.events, added].sort((a, b) => a.at - b.at) }
  }

export const journal = crash.history.filter(
  ({ lane, outcome }) => lane === 'write' && outcome === 'ok',
)
export const keyOf = ({ key }: Operation) => key
export const oneKey = journal[100]?.key
/** Changes what was read back of one write. */
export const readBack = (change: Change) =>
  operations(({ lane, key }) => (lane === 'read-back' && key === oneKey ? change : undefined))
/** The server acknowledges writes 20 ms too early, and dies: the last ones are lost. */
export const tooEarly =
  (msBeforeFault: number): Spoil =>
  (run) => {
    const died = faultOf(run) - msBeforeFault
    const last = run.history.filter(({ lane, outcome, end = 0 }) => {
      return lane === 'write' && outcome === 'ok' && end > died - 20 && end <= died
    })
    const lost = new Set(last.map(({ key }) => key))
    return operations(({ lane, key }) =>
      lane === 'read-back' && lost.has(key) ? { value: null } : undefined,
    )(run)
  }
/** Loses all writes of some time after the fault. */
export const loseFrom = (from: number, to: number) => {
  const lost = journal.filter(
    ({ call }) => call > faultOf(crash) + from && call < faultOf(crash) + to,
  )
  const keys = new Set(lost.map(keyOf))
  return operations(({ lane, key }) =>
    lane === 'read-back' && keys.has(key) ? { value: null } : undefined,
  )
}
/** Loses the newest write of a run, which is from after the last repair. */
export const loseLast: Spoil = (run) => {
  const last = run.history.findLast(({ lane, outcome }) => lane === 'write' && outcome === 'ok')
  return operations(({ lane, key }) =>
    lane === 'read-back' && key === last?.key ? { value: null } : undefined,
  )(run)
}
/** The fault has taken most disks with it. */
export const disksLost: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) =>
    each.type === 'fault'
      ? { ...each, ...describeKind('host-destroyed'), nodes: ['vault-1', 'vault-2'], isFinal: true }
      : each,
  ),
})
/** A snapshot that is restored half a second later. */
export const restoredAt =
  (after: number): Spoil =>
  (run) => {
    const at = faultOf(run) + after
    const sha256 = String(after)
    const snapshot = event(after, { type: 'snapshot', from: at - 10, to: at, sha256 })
    return event(after, { type: 'restore', from: at + 500, to: at + 510, sha256 })(snapshot(run))
  }
export const isService = ({ lane }: Operation) =>
  lane === 'write' || lane === 'read' || lane === 'fresh'
export const bad = (from: number, to: number, status = 503) =>
  operations((operation, after) =>
    isService(operation) && after >= from && after < to
      ? { outcome: 'unknown', status }
      : undefined,
  )
export const silent = (from: number, to: number, lane?: Lane) =>
  operations((operation, after) => {
    const isSilent = lane === undefined ? isService(operation) : operation.lane === lane
    return isSilent && after >= from && after < to ? 'drop' : undefined
  })
/** What `sys/health` of a node says for half a second; nothing: it refuses. */
export const health = (node: string, value: string | undefined, from = -2000) =>
  operations(({ lane, key }, after) => {
    if (lane !== 'health' || key !== node || after < from || after > from + 500) return undefined
    return value === undefined ? { outcome: 'refused' } : { value }
  })
export const slower = (lane: string, from: number, ms: number) =>
  operations((operation, after) =>
    operation.lane === lane && after > from ? { end: (operation.end ?? 0) + ms } : undefined,
  )

/** Adds a shared secret that clients write and read before the fault, with these responses. */
export const secret =
  (...responses: readonly Partial<Operation>[]): Spoil =>
  (run) => {
    const added = responses.map((response, i): Operation => {
      const call = faultOf(run) - 2000 + 20 * i
      const times = { due: call, call, end: call + 10 }
      const who = { id: 0, client: 'one', lane: 'register', via: 'balancer' } as const
      return { ...who, key: 'register/new', f: 'write', ...times, outcome: 'ok', ...response }
    })
    return { ...run, history: [...run.history, ...added].sort((a, b) => a.call - b.call) }
  }
export const wrote = (version: number, value = `new ${version}`) => ({ version, value })
export const read = (version: number, value = `new ${version}`) => ({
  f: 'read' as const,
  version,
  value,
})

/** Each response names its node, which the kept run of the crash predates. Writes name the leader. */
export const nodesNamed: Spoil = (run) => {
  const leaders = run.history.filter(({ f, value }) => f === 'health' && value === 'leader')
  return operations(({ f, key, outcome }, after) => {
    if (outcome !== 'ok') return undefined
    return { nodeId: f === 'health' ? key : leaders.at(after < 0 ? 0 : -1)?.key }
  })(run)
}
/** The cluster's standbys serve reads. */
export const standbysRead: Spoil = (run) => plan(() => ({ standbyReads: {} }))(nodesNamed(run))
/** The killed leader has only stepped down: it responds as a standby. */
export const steppedDown: Spoil = (run) => {
  const [node] = ofType(run.events, 'fault')[0]?.nodes ?? []
  return operations(({ lane, key, outcome }) =>
    lane === 'health' && key === node && outcome !== 'ok'
      ? { outcome: 'ok', value: 'standby', nodeId: node }
      : undefined,
  )(run)
}
/** Moves all that happens to the secret of `secret`: it begins this long after the fault. */
export const secretAt = (after: number) =>
  operations(({ key, due, call, end = 0 }) => {
    const by = after + 2000
    return key === 'register/new' ? { due: due + by, call: call + by, end: end + by } : undefined
  })

/** k6 sends requests from 10 s before the fault on. */
export const load =
  ({
    before = 4,
    after = 4,
    slowest = 4,
    perSecond = 200,
    idle = 0.5,
    isOk = true,
    dropped = 0,
  }): Spoil =>
  (run) => {
    const start = faultOf(run) - 10_000
    const samples = Array.from({ length: 28 * perSecond }, (_, i) => {
      const at = start + (1000 * i) / perSecond
      const isBefore = at < faultOf(run)
      const ms = isBefore ? before : i % 50 === 0 ? Math.max(after, slowest) : after
      return { at, ms, operation: 'read', ok: isBefore || isOk } as const
    })
    const host = Array.from({ length: 28 }, (_, i) => {
      return { at: start + 1000 * (i + 1), delayMs: 1, idle, diskMs: 1 }
    })
    const lines = [...samples, { at: start + 15_000, dropped }]
    return { ...run, host, load: lines.sort((a, b) => a.at - b.at) }
  }

export const busy: Spoil = (run) => ({
  ...run,
  host: Array.from({ length: 100 }, (_, i) => ({ at: 1000 * i, delayMs: 20, idle: 0, diskMs: 1 })),
})
export const disturbed: Spoil = (run) => ({
  ...run,
  host: busy(run).host.map((each) => ({ ...each, foreign: 0.5 })),
})
export const notReadBack = (...keys: readonly string[]) =>
  operations(({ lane, key }) =>
    lane === 'read-back' && keys.some((each) => key.startsWith(each)) ? 'drop' : undefined,
  )
/** Another fault, some milliseconds after the first one. */
export const fault =
  (after: number, kind: string, target: string, isFinal = true): Spoil =>
  (run) => {
    const issued = faultOf(run) + after
    const about = {
      fault: after,
      ...describeKind(kind),
      nodes: target.split(', '),
      issued,
      effective: issued + 50,
      isFinal,
    }
    const seen = event(after + 60, { type: 'witnessed', fault: after, saw: 'it' })
    return seen(event(after + 50, { type: 'fault', ...about })(run))
  }
