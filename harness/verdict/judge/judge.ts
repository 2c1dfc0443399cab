import { describeGaps, judgeContents } from '../../backup/judge/contents.ts'
import { judgeExpectedData } from '../../backup/judge/expected-data.ts'
import { describeListings, describeUnmeasured, judgeLocation } from '../../backup/judge/location.ts'
import { judgeRestore } from '../../backup/judge/restore.ts'
import { judgeSnapshotAge } from '../../backup/judge/snapshot-age.ts'
import { judgeAlert, judgeNoAlert } from '../../drill/judge/alerts.ts'
import {
  describeApplicationLimits,
  describeUnproven,
  judgeApplications,
} from '../../drill/judge/applications.ts'
import { wasOftenBusy } from '../../drill/judge/busy-host.ts'
import { judgeConsistency } from '../../drill/judge/consistency.ts'
import { judgeCopies } from '../../drill/judge/copies.ts'
import { dataOf } from '../../drill/judge/data.ts'
import { judgeDns } from '../../drill/judge/dns.ts'
import { type Doubt, doubtsOf } from '../../drill/judge/doubts.ts'
import { judgeEmptyVault } from '../../drill/judge/empty-vault.ts'
import { type Facts, factsOf } from '../../drill/judge/facts.ts'
import { judgeLoad } from '../../drill/judge/latency.ts'
import { judgeWrites } from '../../drill/judge/lost-writes.ts'
import { judgeNoOutage } from '../../drill/judge/no-outage.ts'
import { describeUnchecked, judgePostconditions } from '../../drill/judge/postconditions.ts'
import { judgeRecovery } from '../../drill/judge/recovery.ts'
import { judgeRepairs, judgeRepairTime } from '../../drill/judge/repairs.ts'
import { judgeSideEffects } from '../../drill/judge/side-effects.ts'
import { describeUserInputs } from '../../drill/judge/user-inputs.ts'
import { describeWatchEnd, describeWatchLimits, judgeWatched } from '../../live/judge/watch.ts'
import { FORMAT } from '../record/files.ts'
import type { Objective, ObjectiveOf } from '../record/objectives.ts'
import type { RunRecord } from '../record/read-record.ts'
import type { EventOf } from '../record/record.ts'
import {
  isAboutData,
  type ObjectiveResult,
  type Reason,
  type Timeline,
  type Verdict,
} from '../record/verdict.ts'
import { describeObjective } from './describe-objective.ts'
import { type Ending, endingOf, type Finding } from './ending.ts'
import { describeMeasurement, type Judgement } from './judgement.ts'
import { findOlderBackup, ofType } from './timeline.ts'

/**
 * Judges a run from its record alone. It is `passed` only when every objective was met, a witness
 * saw each fault, all writes were read back, every check holds, the scenario came to its end, and
 * there is no doubt about the measurement.
 */
export function judgeRun(record: RunRecord): Verdict {
  const facts = factsOf(record)
  const { plan, history, timeline, writes } = facts
  const { name, title, source, product, seed } = plan
  const { cluster } = plan.watch ?? plan.cluster.guest ?? {}
  const usedBy = ofType(facts.events, 'cluster')[0]?.usedBy
  const servers = ofType(facts.events, 'server')
  const times = ofType(facts.events, 'clock').map(({ utc }) => utc)
  const objectives = [
    ...[...plan.objectives, ...implicitObjectives(facts)].flatMap((objective) =>
      objective.kind === 'application'
        ? judgeApplications(objective, facts)
        : judge(objective, facts),
    ),
    ...judgeRepairs(facts),
    ...judgePostconditions(facts),
    ...judgeSideEffects(facts),
    ...ofType(facts.events, 'check').map(judgeCheck),
    ...ofType(facts.events, 'contents').flatMap(judgeContents),
  ]
  const doubts = doubtsOf(facts)
  const ending = endingOf(facts)
  const notChecked = [...notCheckedIn(facts), ...describeUnproven(facts, objectives)]
  const conclusion = conclude(objectives, doubts, ending, notChecked)
  return {
    format: FORMAT,
    name,
    title,
    source,
    product,
    version: versionsOf(facts) || plan.version,
    ...(cluster !== undefined && { cluster }),
    ...(usedBy && { clusterUsedBy: usedBy }),
    ...dataOf(facts),
    images: distinct(servers.flatMap(({ image }) => image ?? [])),
    seed,
    started: times[0] ?? '',
    ended: times.at(-1) ?? '',
    ...(plan.runbook !== undefined && { procedures: describeProcedures(timeline) }),
    ...substitutionsOf(facts),
    ...conclusion,
    ...(notChecked.length > 0 && { notChecked }),
    objectives,
    timeline,
    numbers: {
      writesAcknowledged: writes.acknowledged.length,
      writesLost: writes.lost.length,
      writesUnread: writes.unread.length,
      requests: history.filter(({ lane }) => lane !== 'read-back').length,
      ...(facts.staleReads && { staleReads: facts.staleReads }),
    },
    ...gameDayOf(facts),
    doubts: distinct(doubts.map(({ because }) => sentence(because))),
    ...(plan.replacements !== undefined && { replacements: plan.replacements }),
    limitations: [
      ...describeUserInputs(plan),
      ...describeUnchecked(facts),
      ...ofType(facts.events, 'unchecked').map(
        ({ what, why }) => `${what} was not checked: ${why}`,
      ),
      ...ofType(facts.events, 'no-further-fault').map(
        ({ why }) => `a stop condition was met during the repair: ${why}`,
      ),
      ...describeChart(facts),
      ...describeListings(facts),
      ...describeProvisioning(facts),
      ...describeSchedule(facts),
      ...describeApplicationLimits(facts),
      ...describeWatchLimits(facts),
    ].map(sentence),
    wasInterrupted:
      conclusion.result !== 'failed' &&
      conclusion.reasons.some((reason) => reason === 'stopped' || reason === 'no-end'),
    runAgainAlone: mayPassAlone(conclusion, ending, facts),
  }
}

/** A gap that only the upgraded server has is named with its release. */
function notCheckedIn(facts: Facts): readonly string[] {
  const { events } = facts
  const [restored, upgraded] = ofType(events, 'contents')
  const gaps = restored ? describeGaps(restored) : []
  const later = upgraded ? describeGaps(upgraded).filter((gap) => !gaps.includes(gap)) : []
  return [
    ...gaps,
    ...later.map((gap) => `on ${upgraded?.upgrade}, ${gap}`),
    ...ofType(events, 'unchecked').map(({ what }) => `${what} not checked`),
    ...describeUnmeasured(facts),
    ...describeWatchEnd(facts),
  ]
}

/** Each one once, in the order of the run. */
function substitutionsOf({ events }: Facts): Pick<Verdict, 'substitutions'> {
  const all = ofType(events, 'step').flatMap(({ substitutions = [] }) => substitutions)
  const byContent = new Map(all.map((each) => [JSON.stringify(each), each]))
  return all.length === 0 ? {} : { substitutions: [...byContent.values()] }
}

function gameDayOf({ events }: Facts): Pick<Verdict, 'gameDay'> {
  const [played] = ofType(events, 'game-day')
  if (played === undefined) return {}
  const { isTerminal, commands, hints, performed } = played
  return { gameDay: { isTerminal, commands, hints, performed } }
}

/** Reasons that a busy host alone can cause in a run that has not failed. */
const SPEED_REASONS: readonly Reason[] = ['busy-host', 'limit-inside']

/** Whether a busy host is the only reason why a run has no clear result. A failure is final. */
function mayPassAlone(
  { result, reasons }: Pick<Verdict, 'result' | 'reasons'>,
  ending: Ending | undefined,
  { plan, host }: Facts,
): boolean {
  // A load runs alone anyway, and an operator should not repeat manual steps.
  if (plan.load !== undefined || plan.isGameDay || plan.attended) return false
  if (plan.cluster.guest !== undefined) return false // each fault there needs a confirmation
  if (result === 'error') return ending?.kind === 'timeout' && wasOftenBusy(host)
  if (ending !== undefined) return false
  return (
    result === 'inconclusive' &&
    (reasons.includes('busy-host') || wasOftenBusy(host)) &&
    reasons.every((reason) => SPEED_REASONS.includes(reason))
  )
}

const distinct = (texts: readonly string[]): readonly string[] => [...new Set(texts)]

/** The plan has only its address, where there may be a newer one tomorrow. */
const describeChart = ({ events }: Facts): readonly string[] =>
  ofType(events, 'cluster').flatMap(({ chart }) =>
    chart === undefined ? [] : [`your chart: the drill installed ${chart}`],
  )

const describeProvisioning = ({ plan, events }: Facts): readonly string[] =>
  plan.site?.provisioningMs === undefined && ofType(events, 'provisioned').length > 0
    ? [
        `the RTO does not include the provisioning of hosts, because ${plan.cluster.guest ? 'the hosts stayed' : 'containers take seconds'}; set site.provisioning-time in the project file`,
      ]
    : []

function describeSchedule({ plan, events }: Facts): readonly string[] {
  const restores = ofType(events, 'restore')
  const hasSchedule = plan.objectives.some(
    (each) => each.kind === 'rpo' && each.backupEveryMs !== undefined,
  )
  if (restores.length === 0 || !hasSchedule) return []
  return restores.every(({ sha256 }) => findOlderBackup(events, sha256))
    ? [
        'this run has measured the age of one backup; "./drill snapshot rpo" measures the gaps between all',
      ]
    : [
        'the RPO assumes the backup schedule of the project file; "./drill snapshot rpo" measures the real one',
      ]
}

/** The user's procedures by their path, and the built-in ones by their name. */
function describeProcedures({ steps }: Timeline): string {
  const proceduresOf = (wanted: Timeline['steps'][number]['origin']) =>
    distinct(steps.filter(({ origin }) => origin === wanted).map(({ procedure }) => procedure))
  const [ofUser, builtIn] = [proceduresOf('user'), proceduresOf('built-in')]
  return [...ofUser, ...(builtIn.length > 0 ? [`${builtIn.join(', ')} (built-in)`] : [])].join('; ')
}

/** The objectives that have one result. */
type Single = Exclude<Objective, { readonly kind: 'application' }>

type Judge<Kind extends Single['kind']> = (objective: ObjectiveOf<Kind>, facts: Facts) => Judgement

const JUDGES: { readonly [Kind in Single['kind']]: Judge<Kind> } = {
  recovery: judgeRecovery,
  repair: judgeRepairTime,
  'no-lost-writes': judgeWrites,
  rpo: judgeWrites,
  consistency: judgeConsistency,
  'shared-writes': judgeConsistency,
  'same-data': judgeCopies,
  'no-outage': judgeNoOutage,
  'no-empty-vault': judgeEmptyVault,
  dns: judgeDns,
  latency: judgeLoad,
  errors: judgeLoad,
  alert: judgeAlert,
  'no-alert': judgeNoAlert,
  restore: judgeRestore,
  'snapshot-age': judgeSnapshotAge,
  'expected-data': judgeExpectedData,
  location: judgeLocation,
}

const judge = (objective: Single, facts: Facts): ObjectiveResult => ({
  id: objective.id,
  kind: objective.kind,
  ...describeObjective(objective),
  source: objective.source,
  isInformational: objective.isInformational ?? false,
  ...(facts.plan.watch
    ? judgeWatched(objective, facts.plan.watch, facts)
    : (JUDGES[objective.kind] as Judge<Single['kind']>)(objective, facts)),
})

/** Every run must meet these, unless the scenario lists them or a weaker objective. */
function implicitObjectives({ plan, dataLosses }: Facts): readonly Objective[] {
  const { clients, objectives } = plan
  const source = 'every run'
  // An informational objective fails no run, so it replaces nothing.
  const isListed = (...kinds: readonly Objective['kind'][]) =>
    objectives.some(({ kind, isInformational }) => !isInformational && kinds.includes(kind))
  const always: Objective[] = []
  if (clients.write > 0 && !isListed('no-lost-writes', 'rpo')) {
    const mayLose = dataLosses.length > 0
    const lostWrites = { id: 'lost-writes', source }
    always.push(
      mayLose
        ? { ...lostWrites, kind: 'rpo', withinMs: Number.POSITIVE_INFINITY }
        : { ...lostWrites, kind: 'no-lost-writes' },
    )
  }
  if (objectives.some(({ kind, isInformational }) => kind === 'consistency' && isInformational)) {
    always.push({ id: 'shared-writes', kind: 'shared-writes', source })
  } else if (clients.register > 0 && !isListed('consistency')) {
    always.push({ id: 'consistency', kind: 'consistency', source })
  }
  // A comparison would copy all of the user's data from their hosts.
  if (clients.write > 0 && !plan.cluster.guest)
    always.push({ id: 'same-data', kind: 'same-data', source })
  return always
}

function judgeCheck(check: EventOf<'check'>): ObjectiveResult {
  const { id = 'check', title, expected, found, holds } = check
  const about = {
    id,
    kind: 'check',
    label: title,
    source: 'the scenario',
    isInformational: false,
  } as const
  if (holds) return { ...about, result: 'met', measured: found }
  // Where a title says all, "yes" is expected.
  const because = `${title}: ${expected === 'yes' ? found : `expected ${expected}, found ${found}`}`
  return { ...about, result: 'missed', reason: 'check', measured: found, because }
}

/**
 * The first group with a finding gives the result. Lost or inconsistent data is a failure whatever
 * else happened. Any other miss counts unless the run was stopped or disturbed, or the harness or the
 * host failed before the data was read back.
 */
function conclude(
  objectives: readonly ObjectiveResult[],
  doubts: readonly Doubt[],
  ending: Ending | undefined,
  notChecked: readonly string[],
): Pick<Verdict, 'result' | 'because' | 'reasons'> {
  const open = objectives.flatMap(({ isInformational, result, reason, because = '' }) =>
    isInformational || reason === undefined ? [] : [{ result, reason, because }],
  )
  const missed = open.filter(({ result }) => result === 'missed')
  const disturbances = doubts.filter(({ about }) => about === 'all')
  const endings = (result: Ending['result']) => (ending?.result === result ? [ending] : [])
  // When an alert does not come, its scenario fails. The missed objective has the reason.
  const causes = missed.filter(
    ({ reason }) => reason === 'late-alert' && ending?.kind === 'timeout',
  )
  // After a command that a stall has broken, the repair is incomplete.
  const isDisturbed = disturbances.length > 0 || ending?.reason === 'busy-host'
  const isStopped = ending?.reason === 'stopped'
  const hasHarnessFailed = ending?.result === 'error' && !ending.isLate
  const unclear = [...disturbances, ...endings('inconclusive'), ...doubts, ...open]
  const groups: readonly (readonly [Verdict['result'], readonly Finding[]])[] = [
    // The sandbox has cut a procedure short, so what followed says nothing about that procedure.
    ['error', ending?.reason === 'wrong-input' ? [ending] : []],
    ['failed', missed.filter(({ reason }) => isAboutData(reason))],
    ['failed', isStopped && !isDisturbed ? missed.filter(isRecoveryMissed) : []],
    ['inconclusive', isStopped ? [ending] : []],
    ['failed', isDisturbed ? [] : endings('failed').flatMap((each) => [...causes, each])],
    ['failed', isDisturbed || hasHarnessFailed ? [] : missed],
    ['error', endings('error')],
    ['inconclusive', [...unclear, ...endings('failed')]],
  ]
  const reasons = [
    ...new Set(groups.flatMap(([, findings]) => findings.map(({ reason }) => reason))),
  ]
  const worst = groups.find(([, findings]) => findings.length > 0)
  if (worst !== undefined) {
    const [result, [first]] = worst
    return { result, because: sentence(first?.because ?? ''), reasons }
  }
  if (objectives.every(({ isInformational }) => isInformational)) {
    const because = 'The scenario has no enforced objective, so it shows nothing.'
    return { result: 'inconclusive', because, reasons: ['no-objective'] }
  }
  const checks = objectives.filter(({ kind }) => kind === 'check').length
  const shown = objectives
    .filter(({ kind, isInformational }) => !isInformational && kind !== 'check')
    .filter(({ kind }) => kind !== 'application')
    .filter(({ kind, target }) => kind !== 'location' || target !== undefined)
    .map(
      (each) =>
        `${each.label}: ${each.target ? `${each.measured}, target ${each.target}` : describeMeasurement(each)}`,
    )
  const because =
    shown.slice(0, objectives.some(({ kind }) => kind === 'expected-data') ? 3 : 2).join('; ') ||
    `all ${checks} checks passed`
  const [slowest] = objectives
    .filter(({ kind, result }) => kind === 'application' && result === 'met')
    .toSorted((a, b) => (b.value ?? 0) - (a.value ?? 0))
    .map(({ measured }) => `slowest application: ${measured}`)
  const parts = [because, ...(slowest ? [slowest] : []), ...notChecked]
  return { result: 'passed', because: sentence(parts.join('; ')), reasons }
}

/** The limit had passed before the run was stopped, so another attempt must not replace this one. */
const isRecoveryMissed = ({ reason }: Finding): boolean =>
  reason === 'slow-recovery' || reason === 'no-recovery'

/** Makes a sentence of the first line. A failed command may have printed many. */
const sentence = (text: string): string => {
  const [line = ''] = text.split('\n')
  // The name of a procedure's file keeps its case.
  const first = /^\S+\.md\b/.test(line) ? line.slice(0, 1) : line.slice(0, 1).toUpperCase()
  return `${first}${line.slice(1)}${/[.!?]$/.test(line) ? '' : '.'}`
}

/** `2.0.1`; `1.21.4 → 2.0.1` when nodes got another version. */
function versionsOf({ events }: Facts): string {
  const nodes = [...Map.groupBy(ofType(events, 'server'), ({ node }) => node).values()]
  const [before, after] = [0, -1].map((i) => {
    return [...new Set(nodes.map((servers) => servers.at(i)?.version))].join(', ')
  })
  return before === after ? (before ?? '') : `${before} → ${after}`
}
