import { copiesOf } from '../../drill/judge/downtimes.ts'
import { minOf } from '../../lib/extremes.ts'
import { findGaps, outagesIn } from '../../live/judge/ring.ts'
import type { Event, EventOf, Lane, Operation, Phase, Span } from '../record/record.ts'
import { CLIENT_TIMEOUT_MS } from '../record/timeout.ts'
import type { FaultOnTimeline, Outage, Timeline } from '../record/verdict.ts'
import type { JudgedRecord } from './judged-record.ts'

/** Lanes whose successful requests mean that clients are served. */
const SERVICE_LANES = ['write', 'read', 'fresh'] as const
type ServiceLane = (typeof SERVICE_LANES)[number]

/**
 * When so many requests in a row are missing, a lane has a hole: the process of the clients had to
 * wait, or it died.
 */
const HOLE = 3

/** Derives what happened from the record. */
export function timelineOf(record: JudgedRecord): Timeline {
  const { plan, events, history } = record
  const phases = phasesOf(events)
  const requests = serviceRequests(history, plan.watch !== undefined)
  const watched = watchedOf(phases, requests)
  const ofLanes = SERVICE_LANES.flatMap((lane) => {
    if (plan.clients[lane] <= 0) return []
    const ofLane = requests.filter((request) => request.lane === lane)
    return outagesOf(lane, ofLane, 1000 / plan.clients[lane], watched)
  })
  const outages = plan.watch ? [...outagesIn(findGaps(history, plan.watch.perSecond))] : ofLanes
  return {
    phases,
    watched,
    faults: faultsOf(events),
    leaders: leadersOf(history),
    outages: outages.sort((a, b) => a.from - b.from),
    steps: ofType(events, 'step').map(({ manualMs = 0, ...step }) => {
      const { procedure, origin, number, title, from, to, outcome, asked, by, lacksDuration } = step
      const operators = { ...(asked && { asked }), ...(by && { by }) }
      const duration = { manualMs, ...(lacksDuration && { lacksDuration }) }
      return { procedure, origin, number, title, from, to, outcome, ...duration, ...operators }
    }),
    restarts: ofType(events, 'restart').map(({ node, from, to }) => ({ node, from, to })),
    alerts: ofType(events, 'alert').map(({ name, status, receiver, at }) => {
      return { name, status, receiver, at }
    }),
    ...(plan.watch && { remarks: ofType(events, 'remark').map(({ at, text }) => ({ at, text })) }),
    ...(plan.applications && { copies: copiesOf(record, outages) }),
    regions: regionsOf(history),
    service: servicePerSecond(requests, faultsOf(events)[0]?.issued ?? 0),
  }
}

/** An interval in which a lane sent no request, so that it is unknown whether clients were served. */
export type BlindSpot = Span & { readonly lane: ServiceLane }

/** Finds where a lane skipped at least one request of its schedule. */
export function blindSpotsOf(
  { plan, history }: JudgedRecord,
  { watched }: Timeline,
): readonly BlindSpot[] {
  return SERVICE_LANES.flatMap((lane) => {
    if (plan.clients[lane] <= 0) return []
    const intervalMs = 1000 / plan.clients[lane]
    const calls = history.filter((each) => each.lane === lane).map(({ call }) => call)
    return [...calls, watched.to]
      .map((to, i) => ({ lane, from: calls[i - 1] ?? calls[0] ?? watched.from, to }))
      .filter(({ from, to }) => to - from >= SKIPPED * intervalMs)
  })
}

/** A skipped request doubles the interval. Timers fire up to some milliseconds late. */
const SKIPPED = 1.9

export const ofType = <Type extends Event['type']>(events: readonly Event[], type: Type) =>
  events.filter((event): event is EventOf<Type> => event.type === type)

function phasesOf(events: readonly Event[]): Timeline['phases'] {
  const end = events.at(-1)?.at ?? 0
  const starts = ofType(events, 'phase')
  return starts.map(({ name, at }, i) => ({ name, from: at, to: starts[i + 1]?.at ?? end }))
}

export const startOf = ({ phases }: Pick<Timeline, 'phases'>, phase: Phase): number | undefined =>
  phases.find(({ name }) => name === phase)?.from

/** When the run first changed something: by a fault, a step of a procedure, or a planned restart. */
export const firstChange = (timeline: Timeline): number =>
  Math.min(timeline.faults[0]?.issued ?? timeline.watched.to, firstAct(timeline))

/** The first step or planned restart. */
export const firstAct = ({ steps, restarts, watched }: Timeline): number =>
  Math.min(steps[0]?.from ?? watched.to, restarts[0]?.from ?? watched.to)

function watchedOf(
  phases: Timeline['phases'],
  requests: readonly ServiceRequest[],
): Timeline['watched'] {
  const from = startOf({ phases }, 'steady') ?? 0
  return { from, to: requests.at(-1)?.at ?? phases.at(-1)?.to ?? from }
}

/** Faults that leave a node without its data. */
const DESTROY_DATA: readonly string[] = [
  'host-destroyed',
  'data-file-damaged',
  'second-init',
  'namespace-lost',
  'kubernetes-lost',
]

/** In the order of their times. One that only a server's log shows is recorded at the end. */
export const restoresOf = (events: readonly Event[]): readonly EventOf<'restore'>[] =>
  ofType(events, 'restore').sort((a, b) => a.from - b.from)

/** A time in which data may go back. */
export type DataLoss = {
  readonly from: number
  readonly to: number
  /** SHA-256 of the restored backup. Missing: disks were lost. */
  readonly sha256?: string
  /** It is a restore, or all disks were lost: then there was one, even if the record lacks it. */
  readonly needsBackup: boolean
}

/**
 * Data may go back at a restore, and when most nodes are without their data at the same time, until
 * clients are served again: the nodes that are left may not have the newest writes.
 * @returns the earliest first
 */
export function dataLossesOf(
  { events, history }: JudgedRecord,
  { faults }: Timeline,
  recoveries: readonly { readonly from: number; readonly to: number }[],
): readonly DataLoss[] {
  const restores = restoresOf(events)
  if (restores.length > 0) return restores.map((each) => ({ ...each, needsBackup: true }))
  const nodes = ofType(events, 'cluster').at(-1)?.nodes ?? []
  const destroying = faults.filter(({ kind }) => DESTROY_DATA.includes(kind))
  const isBack = (node: string, from: number, to: number) =>
    history.some(({ lane, key, value, call }) => {
      const isThere = lane === 'health' && key === node && call > from && call < to
      return isThere && (value === 'leader' || value === 'standby')
    })
  const losses: DataLoss[] = []
  for (const { issued, effective } of destroying) {
    const gone = nodes.filter((node) =>
      destroying.some((each) => {
        const isHit = each.nodes.includes(node) && each.issued <= issued
        return isHit && !isBack(node, each.effective, issued)
      }),
    )
    const isNew = issued > (losses.at(-1)?.to ?? 0)
    if (!isNew || gone.length <= nodes.length / 2) continue
    const outage = recoveries.find(({ from, to }) => from <= effective && to > effective)
    const needsBackup = gone.length === nodes.length
    losses.push({ from: issued, to: outage?.to ?? effective, needsBackup })
  }
  return losses
}

/** Returns when the backup with this hash was saved, if that was before the run began. */
export const findOlderBackup = (events: readonly Event[], sha256: string | undefined) =>
  ofType(events, 'snapshot').find((each) => each.sha256 === sha256 && each.to <= 0)

/** The operations between losses of data. Responses from before and after one cannot agree. */
export const splitAtLosses = (operations: readonly Operation[], losses: readonly DataLoss[]) =>
  [Number.NEGATIVE_INFINITY, ...losses.map(({ to }) => to)].map((start, i) => {
    const stop = losses[i]?.from ?? Number.POSITIVE_INFINITY
    return operations.filter(({ call, end = call }) => call > start && end < stop)
  })

type ServiceRequest = {
  readonly lane: ServiceLane
  /** When it was sent. */
  readonly at: number
  readonly end: number
  readonly isGood: boolean
  /** It got an error or a wrong value, and did not merely time out. */
  readonly isError: boolean
}

/** Clients give up after 1 s. A failure that comes much sooner is no timeout. */
const FAST_FAILURE_MS = 500

/**
 * A read is good when it returns what was written: the read lanes ask for acknowledged writes.
 * So a stale read is no service, even where it is no contradiction.
 * @param isRing secrets are overwritten, so `ring.ts` compares the values
 */
function serviceRequests(
  history: readonly Operation[],
  isRing: boolean,
): readonly ServiceRequest[] {
  const written = new Map<string, Operation['value']>()
  for (const { lane, key, value } of history) if (lane === 'write') written.set(key, value)
  return history.flatMap(({ lane, call, end = call, ...operation }) => {
    if (!isServiceLane(lane)) return []
    const isRight =
      isRing || operation.f !== 'read' || operation.value === written.get(operation.key)
    const isGood = operation.outcome === 'ok' && isRight
    const hasResponse = operation.status !== undefined || end - call < FAST_FAILURE_MS
    return [{ lane, at: call, end, isGood, isError: !isGood && hasResponse }]
  })
}

export const isService = ({ lane }: Operation): boolean => isServiceLane(lane)

/** The share of each region, second by second; seconds with the same shares are one span. */
function regionsOf(history: readonly Operation[]): Timeline['regions'] {
  const spans: { text: string; from: number; to: number }[] = []
  const asked = history.filter((each) => each.region !== undefined && isService(each))
  for (const [second, requests] of Map.groupBy(asked, ({ call }) => Math.floor(call / 1000))) {
    const shares = [...Map.groupBy(requests, ({ region }) => region)].map(([region, some]) => {
      return `${region} ${Math.round((100 * some.length) / requests.length)} %`
    })
    const text = shares.sort().join(', ')
    const last = spans.at(-1)
    const to = (second + 1) * 1000
    if (last?.text === text) last.to = to
    else spans.push({ text, from: second * 1000, to })
  }
  return spans
}

const isServiceLane = (lane: Lane): lane is ServiceLane =>
  (SERVICE_LANES as readonly Lane[]).includes(lane)

function outagesOf(
  lane: ServiceLane,
  requests: readonly ServiceRequest[],
  intervalMs: number,
  watched: Timeline['watched'],
): readonly Outage[] {
  const outages: Outage[] = []
  let open: Omit<Outage, 'lane' | 'to' | 'isOpen'> | undefined
  let previous = requests[0]?.at ?? watched.from
  // Between two good requests, a gap below the clients' timeout is only a blind spot.
  const checkForHole = (next: number, isGood: boolean): void => {
    if (next - previous <= Math.max(HOLE * intervalMs, isGood ? CLIENT_TIMEOUT_MS : 0)) return
    open ??= { from: previous, noticed: next, isHole: true, hasErrors: false }
  }
  for (const { at, end, isGood, isError } of requests) {
    checkForHole(at, isGood)
    previous = at
    if (!isGood) {
      // The hole ends here. It is unknown whether clients would have been served in it.
      if (open?.isHole) outages.push({ lane, ...open, to: at, isOpen: false })
      const begun = open?.isHole === false ? open : { from: at, noticed: end, isHole: false }
      open = { ...begun, lastBad: at, hasErrors: isError || open?.hasErrors === true }
    } else if (open !== undefined) {
      outages.push({ lane, ...open, to: end, isOpen: false })
      open = undefined
    }
  }
  checkForHole(watched.to, true)
  if (open !== undefined) outages.push({ lane, ...open, to: watched.to, isOpen: true })
  return outages
}

/** The faults of a run, in their order, with what became of them. */
export function faultsOf(events: readonly Event[]): readonly FaultOnTimeline[] {
  const witnessed = ofType(events, 'witnessed')
  const healed = ofType(events, 'healed')
  return ofType(events, 'fault')
    .map(({ type: _, at: __, ...fault }) => ({
      ...fault,
      ...(isLeftToServiceManager(fault, events) && { endsByItself: true }),
      witness: witnessed.find((event) => event.fault === fault.fault)?.saw,
      healed: fault.isFinal ? undefined : healed.find((event) => event.fault === fault.fault)?.from,
    }))
    .sort((a, b) => a.issued - b.issued)
}

/**
 * Whether the service manager took care of each node of a fault, and had not given up when the fault
 * ended. A procedure that is faster than a scheduled restart has repaired nothing either.
 * Restarts of a unit that was down until a procedure started it are the work of that procedure.
 */
function isLeftToServiceManager(
  { fault, kind, nodes, issued, isFinal, endsWithRestart }: Omit<EventOf<'fault'>, 'type' | 'at'>,
  events: readonly Event[],
): boolean {
  if (isFinal || !endsWithRestart) return false
  const ends = [...ofType(events, 'repair'), ...ofType(events, 'healed')]
  const endedAt = minOf(ends.filter((each) => each.fault === fault).map(({ at }) => at))
  const decisions = ofType(events, 'service-manager').filter(
    ({ at }) => at >= issued && at <= endedAt,
  )
  const firstStep = ofType(events, 'step').find(
    ({ from, outcome }) => from >= issued && outcome !== 'manual' && outcome !== 'skipped',
  )
  return nodes.every((node) => {
    const ofNode = decisions.filter((each) => each.node === node)
    const before = ofNode.findLast(({ at }) => at <= (firstStep?.from ?? endedAt))
    // A crash needs no step to be restarted, even if the first step is faster than the decision.
    const wasRestarting = before ? before.decision === 'restarts' : kind === 'crash'
    return wasRestarting && ofNode.at(-1)?.decision === 'restarts'
  })
}

function leadersOf(history: readonly Operation[]): Timeline['leaders'] {
  const leaders: { node: string; from: number; to: number }[] = []
  const leading = new Map<string, { node: string; from: number; to: number }>()
  for (const { lane, key, value, call, end = call } of history) {
    if (lane !== 'health') continue
    const span = leading.get(key)
    if (value !== 'leader') leading.delete(key)
    else if (span !== undefined) span.to = end
    else {
      const begun = { node: key, from: end, to: end }
      leaders.push(begun)
      leading.set(key, begun)
    }
  }
  return leaders.sort((a, b) => a.from - b.from)
}

/** Counted from the first fault, so that its failed requests do not seem to come before it. */
function servicePerSecond(requests: readonly ServiceRequest[], fault: number): Timeline['service'] {
  const seconds = new Map<number, { at: number; good: number; bad: number }>()
  for (const { end, isGood } of requests) {
    const start = fault + 1000 * Math.floor((end - fault) / 1000)
    const second = seconds.get(start) ?? { at: start, good: 0, bad: 0 }
    second[isGood ? 'good' : 'bad']++
    seconds.set(start, second)
  }
  return [...seconds.values()].sort((a, b) => a.at - b.at)
}
