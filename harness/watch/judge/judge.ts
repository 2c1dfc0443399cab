/** Judges a watch. People break and repair the cluster, so the probes are the only evidence. */

import { formatMs } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { findSuspension, listRecordedDoubts } from '../../verdict/judge/doubts.ts'
import { type Ending, findInterruption } from '../../verdict/judge/ending.ts'
import {
  buildVerdict,
  type Judges,
  judgeObjective,
  summarizeResults,
} from '../../verdict/judge/judge.ts'
import { duration, type Judgement, UNKNOWN_DATA } from '../../verdict/judge/judgement.ts'
import { buildTimeline, findPhaseStart, listServiceRequests } from '../../verdict/judge/timeline.ts'
import { getEndTime } from '../../verdict/judge/writes.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Disaster, Timeline, Verdict } from '../../verdict/record/verdict.ts'
import type { WatchPlan } from '../record/plan.ts'
import { hasMoved, measureDisasters } from './disasters.ts'
import { judgeLoss } from './loss.ts'
import { describeErrors, judgeOutages } from './outages.ts'
import { findWatchProbes, listLaneOutages } from './probes.ts'
import { findRingWrites, type WatchFacts } from './ring.ts'

export function judgeWatch(record: RunRecord<WatchPlan>): Verdict {
  const { plan, events, history } = record
  const probes = findWatchProbes(history, plan.watch.perSecond)
  const writes = findRingWrites(history)
  const timeline = {
    ...buildTimeline(record, listServiceRequests(history)),
    outages: listLaneOutages(probes),
    ...listActions(events),
  }
  const facts = { ...record, timeline, probes, writes }
  const objectives = plan.objectives.map((each) => judgeObjective(each, JUDGES, facts))
  const assessment = {
    timeline,
    objectives,
    writes,
    ending: findInterruption(record) ?? findWatchEnding(facts, timeline),
    // People disturb a watched cluster on purpose, so interference is not checked.
    doubts: [...listRecordedDoubts(record), ...findSuspension(record)],
    summary: [summarizeResults(objectives)],
    caveats: [...listEndCaveats(record), ...listWatchCaveats(facts)],
    details: { cluster: plan.watch.cluster, data: UNKNOWN_DATA, ...dateKill(record, timeline) },
  }
  const disasters = measureDisasters(facts, assessment)
  const caveats = [...listUnseen(plan, disasters), ...assessment.caveats]
  return { ...buildVerdict(record, { ...assessment, caveats }), disasters }
}

/** Returns a caveat if the nodes did not show the disaster that the audit report needs. */
function listUnseen({ watch }: WatchPlan, disasters: readonly Disaster[]): readonly Caveat[] {
  const { expects, isSandbox } = watch
  const isSeen = disasters.some(({ kind }) => expects && kind === DISASTERS[expects])
  return expects === undefined || isSandbox || isSeen
    ? []
    : [{ code: 'disaster-not-seen', expects }]
}

const DISASTERS = { failover: 'leader-loss', restore: 'total-loss' } as const

/** Lists the notes that people have typed, and the commands that they have run in the sandbox. */
export function listActions(events: RunRecord['events']): Pick<Timeline, 'remarks' | 'commands'> {
  const list = (type: 'remark' | 'command') =>
    ofType(events, type).map(({ at, text }) => ({ at, text }))
  return { remarks: list('remark'), commands: list('command') }
}

const JUDGES: Judges<WatchFacts> = {
  recovery: judgeOutages,
  'no-lost-writes': judgeLoss,
  rpo: judgeLoss,
  latency: judgeLatency,
}

/** A watch that ended early is judged by what it recorded. It can fail, but it cannot pass. */
function findWatchEnding(facts: WatchFacts, timeline: Timeline): Ending | undefined {
  const { plan, history } = facts
  if (findPhaseStart(timeline, 'end') === undefined) {
    const because = `the watch was killed after ${formatMs(timeline.watched.to)}, so its last writes were not read back`
    return { result: 'inconclusive', reason: 'short-watch', because }
  }
  // The first node of a restore already serves requests.
  const [idle] = plan.watch.expects === 'restore' && !hasMoved(facts) ? listIdleNodes(facts) : []
  if (idle !== undefined) {
    const because = `the restore was not complete, because ${idle.node} was ${idle.state} when the watch ended`
    const explanation = ['End the watch when all listed nodes serve again']
    return { result: 'inconclusive', reason: 'short-watch', because, explanation }
  }
  const [leader, other] = listLastStates(facts).filter(({ state }) => state === 'leader')
  if (leader !== undefined && other !== undefined) {
    const because = `both ${leader.node} and ${other.node} were leaders when the watch ended`
    const explanation = ['They may be separate clusters. Compare their lists of Raft peers']
    return { result: 'inconclusive', reason: 'short-watch', because, explanation }
  }
  if (history.findLast(({ f }) => f !== 'health')?.status !== 403) return undefined
  // A 403 is ambiguous: the token has expired, the cluster is empty, or a restore lost the token.
  const because = "Vault was refusing the watch's token when the watch ended"
  const explanation = [
    'The token may have expired, or a restore of an older backup may have removed it',
  ]
  return { result: 'inconclusive', reason: 'token-refused', because, explanation }
}

/** A killed watch has not recorded the time of its end, so its last request or event dates that. */
function dateKill({ events }: RunRecord, timeline: Timeline): Partial<Verdict> {
  const [clock] = ofType(events, 'clock')
  if (clock === undefined || findPhaseStart(timeline, 'end') !== undefined) return {}
  const at = Math.max(timeline.watched.to, events.at(-1)?.at ?? clock.at)
  return { ended: new Date(Date.parse(clock.utc) + at - clock.at).toISOString() }
}

function judgeLatency(
  { percentile, withinMs, operation: wanted }: ObjectiveOf<'latency'>,
  facts: WatchFacts,
): Judgement {
  const times = facts.history
    .filter(({ lane, outcome }) => (lane === 'read' || lane === 'write') && outcome === 'ok')
    .filter(({ lane }) => wanted === undefined || lane === wanted)
    .map((operation) => getEndTime(operation) - operation.call)
    .sort((a, b) => a - b)
  const value = times[Math.ceil((percentile / 100) * times.length) - 1]
  if (value === undefined) return { result: 'inconclusive', measured: 'not measured' }
  const about = { ...duration(value), detail: `of ${times.length} successful requests` }
  return { result: value <= withinMs ? 'met' : 'missed', ...about }
}

const listLastStates = ({ events }: Pick<RunRecord, 'events'>) =>
  [...new Map(ofType(events, 'node').map((each) => [each.node, each])).values()].map(
    ({ node, state }) => ({ node, state }),
  )

/** Lists the nodes that do not serve at the end. */
const listIdleNodes = (record: Pick<RunRecord, 'events'>) =>
  listLastStates(record).filter(({ state }) => state !== 'leader' && state !== 'standby')

/** Names the nodes that do not serve at the end, and the secrets that were not removed. */
function listEndCaveats(record: RunRecord): readonly Caveat[] {
  const { events } = record
  return [
    ...listIdleNodes(record).map((each): Caveat => ({ code: 'node-not-serving', ...each })),
    ...ofType(events, 'left-behind').map(({ path }): Caveat => ({ code: 'left-behind', path })),
  ]
}

/** Names the watched cluster, and lists what a watch cannot see. */
function listWatchCaveats({ plan: { watch }, history }: WatchFacts): readonly Caveat[] {
  const { cluster, address, clusterId, nodes, perSecond, isSandbox } = watch
  return [
    isSandbox ? { code: 'watched-sandbox' } : { code: 'live-cluster', cluster, address, clusterId },
    ...describeErrors(history).map((text): Caveat => ({ code: 'failed-probes', text })),
    ...(isSandbox ? [] : [{ code: 'actions-not-seen' } as const]),
    { code: 'probe-rate', perSecond },
    ...(nodes.length === 0 ? [{ code: 'nodes-not-seen' } as const] : []),
    { code: 'version-at-start' },
  ]
}
