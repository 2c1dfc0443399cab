import { type Caveat, listReplacementCaveats } from '../../verdict/caveats.ts'
import { judgeChecks } from '../../verdict/judge/checks.ts'
import { addStepName, addStepToLabel } from '../../verdict/judge/describe-objective.ts'
import {
  type Assessment,
  buildVerdict,
  distinct,
  type Judges,
  judgeObjective,
  summarizeResults,
} from '../../verdict/judge/judge.ts'
import { notTested, pickWorst } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { LATER_OUTAGE, type Objective } from '../../verdict/record/objectives.ts'
import type { ObjectiveResult, Timeline, Verdict } from '../../verdict/record/verdict.ts'
import { type DrillRecord, nameSteps } from '../record/plan.ts'
import { judgeAlert, judgeNoAlert } from './alerts.ts'
import { judgeApplications, listApplicationCaveats } from './applications.ts'
import { judgeBackupJob } from './backup-job-risks.ts'
import { judgeConsistency, judgeReplicas } from './consistency.ts'
import { addControls } from './controls.ts'
import { measureDisasters } from './disasters.ts'
import { judgeDns } from './dns.ts'
import { findDoubts } from './doubts.ts'
import { judgeEmptyVault } from './empty-vault.ts'
import { findDrillEnding } from './ending.ts'
import { deriveFacts, type Facts, narrowFacts } from './facts.ts'
import { listHealingCaveats } from './healings.ts'
import { judgeLoad } from './latency.ts'
import { tabulateLatencies } from './latency-table.ts'
import { collectLosses } from './losses.ts'
import { judgeWrites } from './lost-writes.ts'
import { judgeNoOutage, judgeUncoveredOutages } from './no-outage.ts'
import { findStepSpan } from './periods.ts'
import { judgeEarlyRecoveries, judgeProbes } from './probes.ts'
import { listTimingCaveats } from './raft-timing.ts'
import { judgeLaterOutages, judgeRecovery } from './recovery.ts'
import { judgeRepairs, judgeRepairTime, listFailedProcedures, needsNoProcedure } from './repairs.ts'
import { judgeExceptions, listScriptCaveats } from './script-problems.ts'
import { decideSecondAttempt } from './second-attempt.ts'
import { cannotTellStandbys } from './standby-reads.ts'
import { excuseStarvedLeaders } from './starved-leaders.ts'
import { judgeThreshold } from './thresholds.ts'
import { describeData, listInputCaveats } from './user-inputs.ts'

/** Judges a drill in a sandbox. */
export function judgeDrill(record: DrillRecord): Verdict {
  const facts = deriveFacts(record)
  const assessment = addControls(excuseStarvedLeaders(assessDrill(facts), facts), facts)
  const verdict = buildVerdict(record, assessment)
  const again = decideSecondAttempt(verdict, assessment.ending, facts)
  const disasters = measureDisasters(facts, assessment)
  const losses = collectLosses(facts)
  return { ...verdict, data: describeData(record), disasters, ...(losses && { losses }), ...again }
}

function assessDrill(facts: Facts): Assessment {
  const { plan, events, timeline, writes, staleReads } = facts
  const usedBy = ofType(events, 'cluster')[0]?.usedBy
  const [k6] = ofType(events, 'k6')
  const stepNames = nameSteps(plan)
  const stopped = listFailedProcedures(facts)
  const early = judgeEarlyRecoveries(facts.probes, plan, timeline)
  const job = judgeBackupJob(facts)
  const objectives = [
    ...[...plan.objectives, ...listImplicitObjectives(facts)].flatMap((objective) =>
      objective.kind === 'application'
        ? judgeApplications(objective, facts)
        : judgeInScope(addStepName(objective, stepNames), facts),
    ),
    ...judgeExceptions(facts),
    ...judgeUncoveredOutages(facts),
    ...judgeRepairs(facts),
    ...judgeProbes(facts.probes, stepNames),
    ...judgeChecks(
      events,
      facts.host,
      (check) => needsNoProcedure(check, facts),
      stopped.length > 0,
    ),
    ...job.objectives,
  ]
  return {
    timeline,
    objectives,
    writes,
    staleReads,
    ending: findDrillEnding(facts),
    doubts: [...findDoubts(facts), ...early.doubts],
    summary: summarizeDrill(objectives),
    caveats: [
      ...stopped,
      ...listHealingCaveats(facts),
      ...early.caveats,
      ...job.caveats,
      ...listScriptCaveats(facts),
      ...listTimingCaveats(facts),
      ...(cannotTellStandbys(facts)
        ? [{ code: 'older-format', check: 'stale-reads' } as const]
        : []),
      ...listDrillCaveats(facts),
      ...(objectives.some(isByPlatform) ? [{ code: 'no-credit' } as const] : []),
      ...listApplicationCaveats(facts),
      ...listReplacementCaveats(plan.replacements ?? []),
    ],
    details: {
      seed: plan.seed,
      ...(plan.load && { latencies: tabulateLatencies(facts) }),
      ...(usedBy && { clusterUsedBy: usedBy }),
      ...(k6 && { k6Version: k6.version }),
      ...(plan.runbook && { procedures: describeProcedures(timeline) }),
    },
  }
}

/** A postcondition that was met becomes informational only if it did not need its procedure. */
const isByPlatform = ({ kind, result, isInformational }: ObjectiveResult): boolean =>
  isInformational && result === 'met' && kind === 'check'

/** Judges an objective on the facts of its step, or else on those of the whole run. */
function judgeInScope(objective: Objective, facts: Facts): readonly ObjectiveResult[] {
  const { kind, step } = objective
  const span = step === undefined ? undefined : findStepSpan(facts.timeline, step)
  if (step !== undefined && span === undefined) {
    const why = `the run ended before "${nameSteps(facts.plan)[step - 1]}"`
    const unreached = () => notTested(why, 'not reached')
    return [judgeObjective(objective, { [kind]: unreached }, facts)]
  }
  const own = span === undefined ? facts : narrowFacts(facts, span)
  return [judgeObjective(objective, JUDGES, own), ...listLaterOutages(objective, own)]
}

/** A failover has a second result if clients saw another outage in its incident. */
function listLaterOutages(objective: Objective, facts: Facts): readonly ObjectiveResult[] {
  const judged = objective.kind === 'recovery' && judgeLaterOutages(objective, facts)
  if (!judged) return []
  const label = addStepToLabel('Later outage', objective)
  const later = { ...objective, id: LATER_OUTAGE + objective.id }
  return [judgeObjective(later, { recovery: () => ({ ...judged, label }) }, facts)]
}

/** `judgeApplications` judges the first of these objectives. Only backups have the others. */
type JudgedElsewhere = 'application' | 'restore' | 'snapshot-age' | 'expected-data' | 'location'

const JUDGES: Required<Omit<Judges<Facts>, JudgedElsewhere>> = {
  recovery: judgeRecovery,
  repair: judgeRepairTime,
  'no-lost-writes': judgeWrites,
  rpo: judgeWrites,
  consistency: judgeConsistency,
  'shared-writes': judgeConsistency,
  'same-data': judgeReplicas,
  'no-outage': judgeNoOutage,
  'no-empty-vault': judgeEmptyVault,
  dns: judgeDns,
  latency: judgeLoad,
  errors: judgeLoad,
  threshold: judgeThreshold,
  alert: judgeAlert,
  'no-alert': judgeNoAlert,
}

/** Lists the objectives of every drill. A scenario may replace them with its own or weaker ones. */
function listImplicitObjectives({ plan, dataLosses }: Facts): readonly Objective[] {
  const { clients, objectives } = plan
  const source = 'every run'
  // Only an enforced objective of the whole run replaces an implicit one.
  const isListed = (...kinds: readonly Objective['kind'][]) =>
    objectives.some(
      ({ kind, step, isInformational }) => !isInformational && !step && kinds.includes(kind),
    )
  const always: Objective[] = []
  if (clients.write > 0 && !isListed('no-lost-writes', 'rpo')) {
    const id = 'lost-writes'
    if (dataLosses.length === 0) always.push({ id, source, kind: 'no-lost-writes' })
    else always.push({ id, source, kind: 'rpo', withinMs: Number.POSITIVE_INFINITY })
  }
  if (objectives.some(({ kind, isInformational }) => kind === 'consistency' && isInformational)) {
    always.push({ id: 'shared-writes', kind: 'shared-writes', source })
  } else if (clients.register > 0 && !isListed('consistency')) {
    always.push({ id: 'consistency', kind: 'consistency', source })
  }
  if (clients.write > 0) always.push({ id: 'same-data', kind: 'same-data', source })
  return always
}

function summarizeDrill(objectives: readonly ObjectiveResult[]): readonly string[] {
  const worst = pickWorst(
    objectives.filter(({ kind, result }) => kind === 'application' && result === 'met'),
  )
  const slowest = worst ? [`slowest application: ${worst.measured}`] : []
  return [summarizeResults(objectives.filter(({ kind }) => kind !== 'application')), ...slowest]
}

/** Lists what a drill installed and assumed. */
function listDrillCaveats({ plan, events, deletions }: Facts): readonly Caveat[] {
  const caveats = listInputCaveats(plan, events)
  // The plan has only the chart's address, which may serve a newer version tomorrow.
  for (const { chart } of ofType(events, 'cluster')) {
    if (chart !== undefined) caveats.push({ code: 'chart', chart })
  }
  if (plan.site?.provisioningMs === undefined && ofType(events, 'provisioned').length > 0) {
    caveats.push({ code: 'no-provisioning-time' })
  }
  for (const { claims } of ofType(events, 'backups-lost')) {
    caveats.push({ code: 'backups-lost', claims })
  }
  const usesBackup =
    ofType(events, 'restore').length > 0 || deletions.some((each) => each.recoveryPoint)
  const hasSchedule = plan.objectives.some(
    (each) => each.kind === 'rpo' && each.backupEveryMs !== undefined,
  )
  if (usesBackup && hasSchedule) caveats.push({ code: 'rpo-assumed' })
  if (usesBackup && !plan.cluster.synthetic) caveats.push({ code: 'little-data' })
  return caveats
}

/** Names the procedures that ran: the user's by path, and the built-in ones by name. */
function describeProcedures({ steps }: Timeline): string {
  const listByOrigin = (wanted: Timeline['steps'][number]['origin']) =>
    distinct(steps.filter(({ origin }) => origin === wanted).map(({ procedure }) => procedure))
  const [ofUser, builtIn] = [listByOrigin('user'), listByOrigin('built-in')]
  return [...ofUser, ...(builtIn.length > 0 ? [`${builtIn.join(', ')} (built-in)`] : [])].join('; ')
}
