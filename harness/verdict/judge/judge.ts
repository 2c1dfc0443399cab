import { judgeContents, listContentCaveats } from '../../backup/judge/contents.ts'
import { judgeExpectedData } from '../../backup/judge/expected-data.ts'
import { judgeLocation, listLocationCaveats } from '../../backup/judge/location.ts'
import { judgeRestore } from '../../backup/judge/restore.ts'
import { judgeSnapshotAge } from '../../backup/judge/snapshot-age.ts'
import { judgeAlert, judgeNoAlert } from '../../drill/judge/alerts.ts'
import { judgeApplications, listApplicationCaveats } from '../../drill/judge/applications.ts'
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
import { judgePostconditions, listPostconditionCaveats } from '../../drill/judge/postconditions.ts'
import { judgeRecovery } from '../../drill/judge/recovery.ts'
import { judgeRepairs, judgeRepairTime } from '../../drill/judge/repairs.ts'
import { judgeSideEffects } from '../../drill/judge/side-effects.ts'
import { listInputCaveats } from '../../drill/judge/user-inputs.ts'
import { toSentence } from '../../lib/sentence.ts'
import { judgeWatched, listEndCaveats, listWatchCaveats } from '../../live/judge/watch.ts'
import { type Caveat, dedupeCaveats, listHeadlinePhrases } from '../caveats.ts'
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
  const caveats = dedupeCaveats([
    ...doubts.map(({ reason, because }): Caveat => ({ code: 'doubt', reason, text: because })),
    ...listContentCaveats(ofType(facts.events, 'contents')),
    ...ofType(facts.events, 'unchecked').map(
      ({ what, why }): Caveat => ({ code: 'not-checked', what, why }),
    ),
    ...listPostconditionCaveats(facts),
    ...listDrillCaveats(facts),
    ...listLocationCaveats(facts),
    ...listEndCaveats(facts),
    ...listApplicationCaveats(facts, objectives),
    ...listWatchCaveats(facts),
    ...ofType(facts.events, 'step')
      .flatMap(({ substitutions = [] }) => substitutions)
      .map((each): Caveat => ({ code: 'substitution', ...each })),
    ...(plan.replacements ?? []).map((each): Caveat => ({ code: 'replacement', ...each })),
  ])
  const conclusion = conclude(objectives, doubts, ending, listHeadlinePhrases(caveats))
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
    ...conclusion,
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
    caveats,
    wasInterrupted:
      conclusion.result !== 'failed' &&
      conclusion.reasons.some((reason) => reason === 'stopped' || reason === 'no-end'),
    runAgainAlone: mayPassAlone(conclusion, ending, facts),
  }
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

/** Lists what a drill installed and assumed, and the stop conditions that it met. */
function listDrillCaveats({ plan, events }: Facts): readonly Caveat[] {
  const caveats = listInputCaveats(plan)
  for (const { why } of ofType(events, 'no-further-fault')) {
    caveats.push({ code: 'stop-condition', why })
  }
  // The plan has only the chart's address, which may serve a newer version tomorrow.
  for (const { chart } of ofType(events, 'cluster')) {
    if (chart !== undefined) caveats.push({ code: 'chart', chart })
  }
  if (plan.site?.provisioningMs === undefined && ofType(events, 'provisioned').length > 0) {
    caveats.push({ code: 'no-provisioning-time', keptHosts: plan.cluster.guest !== undefined })
  }
  const restores = ofType(events, 'restore')
  const hasSchedule = plan.objectives.some(
    (each) => each.kind === 'rpo' && each.backupEveryMs !== undefined,
  )
  if (restores.length > 0 && hasSchedule) {
    const isMeasured = restores.every(({ sha256 }) => findOlderBackup(events, sha256))
    caveats.push({ code: isMeasured ? 'rpo-from-one-backup' : 'rpo-assumed' })
  }
  return caveats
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
    return { result, because: toSentence(first?.because ?? ''), reasons }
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
  return { result: 'passed', because: toSentence(parts.join('; ')), reasons }
}

/** The limit had passed before the run was stopped, so another attempt must not replace this one. */
const isRecoveryMissed = ({ reason }: Finding): boolean =>
  reason === 'slow-recovery' || reason === 'no-recovery'

/** `2.0.1`; `1.21.4 → 2.0.1` when nodes got another version. */
function versionsOf({ events }: Facts): string {
  const nodes = [...Map.groupBy(ofType(events, 'server'), ({ node }) => node).values()]
  const [before, after] = [0, -1].map((i) => {
    return [...new Set(nodes.map((servers) => servers.at(i)?.version))].join(', ')
  })
  return before === after ? (before ?? '') : `${before} → ${after}`
}
