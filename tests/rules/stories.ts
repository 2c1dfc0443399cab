/** Turns a short description of a run into its plan and its record, for the real planner and judges. */

import { parse } from 'yaml'
import { planObjectives } from '../../harness/drill/plan/plan-objectives.ts'
import { resolveSystem } from '../../harness/drill/plan/system.ts'
import type { DrillRecord } from '../../harness/drill/record/plan.ts'
import type { Scenario } from '../../harness/drill/scenario/scenario.ts'
import * as api from '../../harness/index.ts'
import { DEFAULT_PROJECT, type Project } from '../../harness/project/project.ts'
import { ProjectFile } from '../../harness/project/schema.ts'
import type { Event, HostSample, LoadLine, Operation } from '../../harness/verdict/record/record.ts'
import { listWatchObjectives } from '../../harness/watch/preflight.ts'
import type { WatchPlan } from '../../harness/watch/record/plan.ts'
import { NO_CLIENTS } from '../records/no-clients.ts'
import { fault, period, request, smallRun, transfer, witnessed } from '../records/small-run.ts'
import { judgeRun } from '../support/judge-run.ts'
import { match, readMs } from './pages.ts'

/** Runs a text such as `rto('1min')`. */
export const evaluate = (code: string): api.ScenarioObjective[] =>
  new Function(...Object.keys(api), `return [${code}]`)(...Object.values(api))

/** @param objectives entries of the project file's `objectives`, in YAML */
export function buildProject(objectives = '', more: object = {}): Project {
  const written = { objectives: { rto: '7h', rpo: '7h', ...parse(`{ ${objectives} }`) }, ...more }
  return { ...DEFAULT_PROJECT, ...ProjectFile.parse(written) }
}

export const buildIncident = (objectives: string, options: object = {}): Scenario =>
  api.scenario('', { fault: api.kill('leader'), objectives: evaluate(objectives), ...options })

export const plan = (scenario: Scenario, project = buildProject(), limit = {}) =>
  planObjectives('region:failover', scenario, resolveSystem(project, { limit }))

type Stretch = { readonly state: string; readonly from: number; readonly to: number }

/** Reads a text such as `down 40 s, served 20 s, paused 2 s`, which begins at the fault. */
function readStretches(text: string): readonly Stretch[] {
  let to = FAULT_AT
  return text.split(', ').map((part) => {
    const [state = '', length = ''] = match(part, /^(down|served|paused|cut off) (.+)$/)
    to += readMs(length)
    return { state, from: to - readMs(length), to }
  })
}

const findState = (stretches: readonly Stretch[], at: number): string =>
  stretches.find(({ from, to }) => from <= at && at < to)?.state ?? 'served'

export const listTimes = (to: number, everyMs: number) =>
  Array.from({ length: Math.ceil(to / everyMs) }, (_, i) => i * everyMs)

export const FAULT_AT = 20_000
const CALM_MS = 10_000
const REFUSED = { outcome: 'refused', status: 503 } as const
const REPLICAS = { type: 'check', kind: 'replicas', title: '', saw: '', outcome: 'met' } as const

export type Story = {
  readonly scenario: Scenario
  readonly project?: Project
  /** What the clients see from the fault on. It may end with `until the record ends`. */
  readonly clients: string
  /** The incident lasts at least this long after the fault. */
  readonly lastsMs?: number
  readonly events?: readonly Event[]
  readonly fault?: Partial<ReturnType<typeof fault>>
  /** Changes a write. */
  readonly write?: (call: number) => Partial<Operation> | false
  /** Returns what the read-back finds in place of a write's value. */
  readonly readBack?: (write: Operation) => Partial<Operation> | false
  readonly parts?: (endMs: number) => Partial<Omit<DrillRecord, 'plan'>>
  readonly plan?: Partial<DrillRecord['plan']>
}

/** Judges a drill in which the leader is killed, and nothing goes wrong except what the story tells. */
export function judgeDrillStory({ scenario, clients, ...story }: Story) {
  const [, told = clients, isCut] = /^(.+)( until the record ends)$/.exec(clients) ?? []
  const stretches = readStretches(told)
  const over = Math.max(stretches.at(-1)?.to ?? 0, FAULT_AT + (story.lastsMs ?? 0))
  const end = isCut ? over : over + 2 * CALM_MS
  const requests = listTimes(end, 100).flatMap((call) => {
    const state = findState(stretches, call)
    if (state === 'paused') return []
    const response = state === 'down' ? REFUSED : {}
    const written = { key: `journal/${call}`, value: 'a', ...response, ...story.write?.(call) }
    return [request('write', call, written), request('read', call, response)]
  })
  const readBack = requests
    .filter(({ lane }) => lane === 'write')
    .map((write) => {
      const found = { key: write.key, value: write.outcome === 'ok' ? 'a' : null }
      return request('read-back', end + 100, { ...found, ...story.readBack?.(write) })
    })
  const step = scenario.steps.length
  const events: Event[] = [
    period(0, 'baseline', 0),
    period(FAULT_AT - 1, 'fault'),
    fault(FAULT_AT, { isFinal: true, ...story.fault }),
    witnessed(FAULT_AT),
    ...(isCut ? [] : [period(over + 5000, 'hold', step), period(over + CALM_MS, 'after', step)]),
    ...(story.events ?? []),
    { type: 'phase', name: 'read-back', at: end },
    { ...REPLICAS, at: end, entries: 9, different: 0 },
  ]
  const record = smallRun({
    plan: {
      clients: { ...NO_CLIENTS, write: 10, read: 10, burst: 10 },
      holdMs: scenario.holdMs,
      steps: scenario.steps.map(({ title }) => ({ title, affects: ['nodes'], procedures: [] })),
      objectives: plan(scenario, story.project),
      ...story.plan,
    },
    events,
    history: [...requests, ...readBack],
  })
  return judgeRun({ ...record, events: endAt(record.events, end + 200), ...story.parts?.(end) })
}

const endAt = (events: readonly Event[], at: number): readonly Event[] => [
  ...events.filter((each) => each.type !== 'phase' || each.name !== 'end'),
  { type: 'phase', name: 'end', at },
]

/** Restores a snapshot of this time, and thereby loses all later writes before the fault. */
export const restore = (savedAt: number, events: readonly Event[] = []) => ({
  clients: 'down 10 s',
  events: [
    transfer('snapshot', savedAt + 20, savedAt + 30),
    transfer('restore', 25_000, 26_000),
    ...events,
  ],
  readBack: ({ call }: Operation) => call > savedAt && call < FAULT_AT && { value: null },
})

/** Samples the host until `endMs`. */
export const sampleHost = (endMs: number, noise: (from: number) => Partial<HostSample> | false) =>
  listTimes(endMs, 1000).map((from) => {
    return { at: from + 1000, delayMs: 1, diskMs: 1, idle: 0.5, ...noise(from) }
  })

export const UNDER_LOAD = { load: api.k6(), fault: api.kill('standby') }

/** Lists requests of k6 that all take this long. */
export const listRequests = (length: number, ms: number, ok = true) =>
  Array.from({ length }, () => ({ ms, operation: 'read', ok }))

/**
 * Judges a load test without an outage.
 * @param periods k6's lines of the baseline (5 s to 15 s), of the fault, and of the time after it
 */
export function judgeLoadStory(
  objectives: string,
  periods: readonly (readonly object[])[],
  more = {},
) {
  const [baseline = [], during = listRequests(2000, 1), after = listRequests(2000, 1)] = periods
  const spread = (lines: readonly object[], from: number) =>
    lines.map((line, i) => ({ at: from + (10_000 * i) / lines.length, ...line }) as LoadLine)
  const load = [
    ...spread(listRequests(1, 1), 0),
    ...spread(baseline, 5000),
    ...spread(during, FAULT_AT),
    ...spread(after, 45_000),
  ]
  return judgeDrillStory({
    scenario: buildIncident(objectives, UNDER_LOAD),
    clients: 'served 15 s',
    fault: { nodes: ['b'] },
    parts: () => ({ load, ...more }),
  })
}

/** Judges a watch with ten probes a second. While Vault is `down`, it elects a new leader. */
export function judgeWatchStory(expects: 'failover' | undefined, limit: string, probes: string) {
  const stretches = readStretches(probes)
  const end = (stretches.at(-1)?.to ?? 0) + CALM_MS
  let stored = { value: null as string | null, version: 0 }
  const probe = (call: number, lane?: 'read-back'): Operation[] => {
    const state = findState(stretches, call)
    if (state === 'down') return [request('read', call, REFUSED)]
    if (state === 'cut off')
      return [request('read', call, { outcome: 'unknown', error: 'ECONNRESET' })]
    const read = request(lane ?? 'read', call, stored.value === null ? { value: null } : stored)
    stored = { value: `at ${call}`, version: stored.version + 1 }
    return [read, request(lane ?? 'write', call + 10, { f: 'write', due: call, ...stored })]
  }
  const history = [...listTimes(end, 100).flatMap((at) => probe(at)), ...probe(end, 'read-back')]
  const elections = stretches
    .filter(({ state }) => state === 'down')
    .map(({ to }): Event => ({ type: 'leader', at: to, change: 'replaced' }))
  const record = smallRun({
    events: [...elections, { type: 'phase', name: 'read-back', at: end }],
    history,
  })
  const project = buildProject(`${expects ?? 'rto'}: ${limit.replaceAll(' ', '')}`)
  const watched = { cluster: 'staging', address: 'https://staging.test', clusterId: 'c', nodes: [] }
  const own: WatchPlan = {
    ...record.plan,
    kind: 'watch',
    objectives: listWatchObjectives('staging', project, expects),
    watch: { ...watched, path: 'secret/drill/', perSecond: 10 },
  }
  const events = endAt(record.events, end + 200).filter(({ type }) => type !== 'period')
  return judgeRun({ ...record, events, plan: own })
}
