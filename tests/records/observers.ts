/** Writes one series of calls as the record of each of the five observers, and judges that record. */

import { judgeDrill } from '../../harness/drill/judge/judge.ts'
import { MARKER } from '../../harness/drill/record/marker.ts'
import type { Call } from '../../harness/verdict/availability/series.ts'
import type { Objective } from '../../harness/verdict/record/objectives.ts'
import type { Event, Operation } from '../../harness/verdict/record/record.ts'
import type { ObjectiveResult } from '../../harness/verdict/record/verdict.ts'
import { judgeWatch } from '../../harness/watch/judge/judge.ts'
import type { WatchPlan } from '../../harness/watch/record/plan.ts'
import { NO_CLIENTS } from './no-clients.ts'
import { fault, type Parts, period, request, smallRun, witnessed } from './small-run.ts'

export const EVERY_MS = 250
export const CALL_MS = 10
/** The fault is issued with the last successful call, and is in effect with the next call. */
export const ISSUED = 5000
export const EFFECTIVE = ISSUED + EVERY_MS
/** The last call of each series begins before this time. */
const END = 58_000

/** Reads a text such as `down 20, up 6, pause 4`, in seconds from the effect of the fault. */
export function toCalls(pattern: string): readonly Call[] {
  const calls: Call[] = []
  let from = 0
  for (const part of [`up ${EFFECTIVE / 1000}`, ...pattern.split(', ')]) {
    const [state, seconds] = part.split(' ')
    const end = from + 1000 * Number(seconds)
    if (end > END) throw new Error(`"${pattern}" is longer than a small run`)
    for (; from < end; from += EVERY_MS) {
      if (state !== 'pause') calls.push({ from, to: from + CALL_MS, isServed: state === 'up' })
    }
  }
  return calls
}

const toRequest = (lane: 'read' | 'write', { from, isServed }: Call): Operation =>
  request(lane, from, isServed ? {} : { outcome: 'refused', status: 503 })

/** The clients of a drill in which another observer sees the outage. They fail only at these times. */
const serveClients = (...failures: readonly number[]): readonly Call[] =>
  Array.from({ length: END / EVERY_MS + 1 }, (_, i) => {
    const from = i * EVERY_MS
    return { from, to: from + CALL_MS, isServed: !failures.includes(from) }
  })

type Drill = Parts & { readonly fault?: Parameters<typeof fault>[1] }

function judgeIncident(clients: readonly Call[], objective: Objective, parts: Drill) {
  const { fault: kind, plan, events = [], ...rest } = parts
  const rate = 1000 / EVERY_MS
  const injected = fault(ISSUED, { effective: EFFECTIVE, ...kind })
  return judgeDrill(
    smallRun({
      ...rest,
      plan: {
        clients: { ...NO_CLIENTS, write: rate, read: rate },
        holdMs: 3000,
        ...plan,
        objectives: [objective, ...(plan?.objectives ?? [])],
      } as Parts['plan'] & {},
      events: [period(ISSUED - 1, 'fault'), injected, witnessed(ISSUED), ...events],
      history: clients.flatMap((call) => [toRequest('write', call), toRequest('read', call)]),
    }),
  ).objectives
}

/** Judges an objective with the calls as the observer's record. `more` adds to a drill's record. */
type Observer = (
  calls: readonly Call[],
  objective: Objective,
  more?: Parts,
) => readonly ObjectiveResult[]

const clients: Observer = (calls, objective, more) => judgeIncident(calls, objective, { ...more })

const probe: Observer = (calls, objective, more) => {
  const events = calls.map(({ from, to, isServed }): Event => {
    return { type: 'probe', step: 1, from, at: to, ...(!isServed && { error: '403' }) }
  })
  return judgeIncident(serveClients(), objective, { ...more, events })
}

const application: Observer = (calls, objective, more) => {
  const about = { application: 'shop', instance: 'first' } as const
  const healthChecks = calls.map(({ from, to, isServed }) => {
    return { ...about, from, to, isHealthy: isServed, ...(isServed && { servedAt: from }) }
  })
  const plan = {
    ...more?.plan,
    applications: [{ name: 'shop', compose: '' }],
    objectives: [{ id: 'application', kind: 'application', withinMs: 3_600_000 }],
  } as Parts['plan'] & {}
  const events: Event[] = [{ type: 'application', at: 0, ...about, change: 'started', saw: '' }]
  // Only an outage of Vault lets a response to the instance prove its recovery.
  const parts = { ...more, plan, events, healthChecks }
  const results = judgeIncident(serveClients(EFFECTIVE), objective, parts)
  const id = objective.kind === 'recovery' ? 'application-shop-first' : objective.id
  return results.filter((each) => each.id === id).map((each) => ({ ...each, id: objective.id }))
}

const deletion: Observer = (calls, objective, more) => {
  const folder = 'secret/acme/'
  const reads = calls
    .filter(({ from }) => from >= EFFECTIVE)
    .map(({ from, to, isServed }): Event => {
      const secrets = isServed ? [{ key: folder + MARKER, valueId: 1 }] : []
      return { type: 'folder-read', fault: ISSUED, from, at: to, secrets }
    })
  const events: Event[] = [
    { type: 'marker-write', folder, from: 1000, at: 1010, valueId: 1, createdMs: 1000 },
    { type: 'deletion', at: ISSUED - 1, fault: ISSUED, folder, versions: [] },
    ...reads,
  ]
  const kind = { kind: 'secrets-deleted', affects: ['secrets'], isFinal: true }
  return judgeIncident(serveClients(), objective, { ...more, events, fault: kind })
}

const watch: Observer = (calls, objective) => {
  const { plan, ...record } = smallRun({
    events: [{ type: 'leader', at: EFFECTIVE, change: 'replaced' }],
    history: calls.map((call) => toRequest('write', call)),
  })
  const watched = { cluster: 'staging', address: 'https://staging.test', clusterId: 'c', nodes: [] }
  const own: WatchPlan = {
    ...plan,
    kind: 'watch',
    objectives: [objective],
    watch: { ...watched, path: 'secret/drill/', perSecond: 1000 / EVERY_MS },
  }
  const events = record.events.filter(({ type }) => type !== 'period')
  return judgeWatch({ ...record, events, plan: own }).objectives
}

export const OBSERVERS = { clients, probe, application, deletion, watch }
