import { findMax, findMin } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { duration, type Judgement, pickWorst, unended } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import {
  InstanceName,
  STABLE_MS,
  SYMPTOMS,
  type Symptom,
} from '../../verdict/record/applications.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import type {
  Downtime,
  InstanceOnTimeline,
  ObjectiveResult,
  Outage,
} from '../../verdict/record/verdict.ts'
import { describeSum, findAddedTime, requireStepDurations } from './added-time.ts'
import { applyBestCase, estimateHostDelay } from './busy-host.ts'
import { describeInstance } from './downtimes.ts'
import type { Facts } from './facts.ts'

/** Even a correct health check may miss an outage that is shorter than this. */
const LONG_OUTAGE_MS = 20_000

type Limits = {
  /** The allowed delay after Vault's recovery, or after the procedure's last step. */
  readonly delayMs: number
  readonly rto: ObjectiveOf<'recovery'> | undefined
}

/** Returns one result for each instance of each application. */
export function judgeApplications(
  objective: ObjectiveOf<'application'>,
  facts: Facts,
): readonly ObjectiveResult[] {
  const { plan, timeline } = facts
  const rto = plan.objectives
    .filter((each) => each.kind === 'recovery')
    .find(({ includesManualSteps, isInformational }) => includesManualSteps && !isInformational)
  const limits = { delayMs: objective.withinMs, rto }
  return (plan.applications ?? []).flatMap(({ name }) =>
    listExpectedInstances(facts).map((instance): ObjectiveResult => {
      const found = timeline.instances?.find(
        (each) => each.application === name && each.instance === instance,
      )
      const label = `${name}, ${describeInstance(instance, timeline)}`
      const judged = judgeInstance(found, limits, facts)
      return {
        id: buildResultId(name, instance),
        kind: 'application',
        label: `RTO of ${label}`,
        target: rto ? formatMs(rto.withinMs) : `${formatMs(objective.withinMs)} after Vault`,
        ...(rto && { limit: rto.withinMs }),
        source: (rto ?? objective).source,
        ...judged,
        isInformational: objective.isInformational ?? judged.isInformational ?? false,
        ...(judged.because && { because: `the application ${label}, ${judged.because}` }),
      }
    }),
  )
}

const buildResultId = (application: string, instance: InstanceName): string =>
  `application-${application}-${instance}`

function listExpectedInstances({ events, timeline }: Facts): readonly InstanceName[] {
  const { faults, instances } = timeline
  const [fault] = faults
  if (fault === undefined) return ['first']
  const hasBackup =
    ofType(events, 'snapshot').some(({ to }) => to < fault.issued) ||
    instances?.some(({ instance }) => instance === 'after-backup')
  return InstanceName.options.filter((instance) => instance !== 'after-backup' || hasBackup)
}

const unmeasured = (because: string): Judgement => ({
  result: 'inconclusive',
  reason: 'short-watch',
  measured: 'not measured',
  because,
})

function judgeInstance(
  instance: InstanceOnTimeline | undefined,
  limits: Limits,
  facts: Facts,
): Judgement {
  if (instance === undefined) return unmeasured('did not run')
  const vault = facts.recoveries.at(-1)
  if (vault?.isOver === false)
    return unmeasured('could not recover, because Vault was still down at the end')
  const worst = pickWorst(
    instance.downtimes.map((each) => judgeDowntime(instance, each, limits, facts)),
  )
  if (worst !== undefined && worst.result !== 'met') return worst
  if (instance.to - (vault?.to ?? instance.from) < STABLE_MS) {
    return unmeasured('was not watched for long enough after the recovery of Vault')
  }
  const wasRestored = ofType(facts.events, 'restore').length > 0
  const mustBeNewer = wasRestored && instance.instance === 'after-backup'
  if (mustBeNewer && !isNewerThanRestored(instance, facts)) {
    return unmeasured(
      'is older than the restored snapshot, so the restore did not affect its credentials',
    )
  }
  if (worst !== undefined && isWitnessed(instance, facts)) return worst
  const outage = findLongOutage(facts)
  if (outage === undefined) {
    const measured = 'not proven'
    const detail = 'its health check noticed no outage'
    return { result: 'inconclusive', isInformational: true, measured, detail }
  }
  const because = `has a health check that passed while Vault was down for ${formatMs(outage.to - outage.from)}, so it proves nothing`
  return { result: 'inconclusive', reason: 'check-proves-nothing', measured: 'not proven', because }
}

/** Whether a snapshot that predates the instance was restored while the instance ran. */
const isNewerThanRestored = ({ from }: InstanceOnTimeline, { events }: Facts): boolean =>
  ofType(events, 'restore')
    .filter(({ to }) => to > from)
    .some(({ sha256 }) =>
      ofType(events, 'snapshot').every((each) => each.sha256 !== sha256 || each.to < from),
    )

/** Returns the longest read outage, if it is so long that any health check must notice it. */
const findLongOutage = ({ timeline }: Facts): Outage | undefined =>
  timeline.outages
    .filter(({ lane, from, lastBad = from }) => lane === 'read' && lastBad - from >= LONG_OUTAGE_MS)
    .toSorted((a, b) => b.to - b.from - (a.to - a.from))[0]

/**
 * Whether the health check is shown to depend on Vault. Any new process fails its first checks, so
 * an instance that was healthy before the fault must have noticed the outage too.
 */
function isWitnessed(instance: InstanceOnTimeline, facts: Facts): boolean {
  const earlier = (facts.timeline.instances ?? []).filter(
    (each) => each.application === instance.application && each.instance !== 'in-outage',
  )
  return hasNoticed(instance, facts) && earlier.some((each) => hasNoticed(each, facts))
}

/** Whether the health check failed at the end of a long outage, or soon after a short one. */
function hasNoticed(instance: InstanceOnTimeline, facts: Facts): boolean {
  const { events, timeline, healthChecks = [] } = facts
  const isOwn = (each: Pick<InstanceOnTimeline, 'application' | 'instance'>) =>
    each.application === instance.application && each.instance === instance.instance
  // A stopped container fails any check.
  const [stopped = Infinity] = ofType(events, 'application')
    .filter((each) => isOwn(each) && ['restarted', 'redeployed'].includes(each.change))
    .map(({ at }) => at)
  const outage = findLongOutage(facts)
  if (outage === undefined || instance.from > outage.to) {
    const followsOutage = (at: number) =>
      timeline.outages.some(({ from, to }) => at >= from - 1000 && at <= to + LONG_OUTAGE_MS)
    return instance.downtimes.some(({ from }) => from + 1000 < stopped && followsOutage(from))
  }
  // The drill's clients cache an address for its TTL. Applications may follow DNS at once.
  const moves = ofType(events, 'dns').flatMap(({ at }) => (at > outage.from ? at : []))
  const wasFailingAt = (at: number) => {
    const end = findMin([at, stopped, ...moves])
    return healthChecks.findLast((each) => isOwn(each) && each.to <= end)?.isHealthy === false
  }
  // After a restore, the clients read a lost secret until their next write succeeds. Vault already
  // serves applications in that last moment of the outage.
  const { lastBad = 0 } = outage
  return wasFailingAt(lastBad) || wasFailingAt(lastBad - CLIENT_TIMEOUT_MS)
}

/**
 * The RTO of an instance counts from the fault, as that of Vault does. A manual step counts if a command
 * followed it before the instance recovered: that command may have brought it back.
 */
function judgeDowntime(
  instance: InstanceOnTimeline,
  downtime: Downtime,
  { delayMs, rto }: Limits,
  facts: Facts,
): Judgement {
  const { timeline, recoveries } = facts
  const { to, isOpen } = downtime
  const earlier = recoveries.filter((each) => each.from <= to)
  // A check may begin just before the fault, and fail because of it.
  const cause = earlier.findLast((each) => each.from <= downtime.from + 1000) ?? earlier[0]
  const fault = timeline.faults.findLast(({ issued }) => issued <= downtime.from)
  const from = Math.min(cause?.from ?? fault?.issued ?? downtime.from, downtime.from)
  const vaultBack = earlier.at(-1)?.to ?? from
  const step = timeline.steps.findLast(
    (each) => each.from >= from && each.from < to && ['done', 'failed'].includes(each.outcome),
  )
  const since = Math.max(vaultBack, Math.min(step?.to ?? 0, to))
  const added = findAddedTime(facts, { from, to: Math.max(vaultBack, step?.from ?? 0) })
  const measuredMs = Math.max(to, added.end > vaultBack ? added.end : 0) - from
  const total = measuredMs + added.assumedMs
  const lag = `${formatMs(Math.max(0, to - vaultBack))} after ${cause ? 'Vault' : 'the fault'}`
  const overMs = Math.max(to - since - delayMs, total - (rto?.withinMs ?? Infinity))
  const limit =
    to - since > delayMs
      ? `the limit is ${formatMs(delayMs)}`
      : `the RTO is ${formatMs(rto?.withinMs ?? 0)}`
  if (isOpen) {
    const about = { ...unended(total), detail: `still down ${lag}` }
    const because = `was still down ${lag}; ${explain(instance, facts)}`
    return overMs > 0
      ? { result: 'missed', reason: 'no-recovery', ...about, because }
      : { result: 'inconclusive', reason: 'short-watch', ...about, because }
  }
  const detail = added.assumedMs > 0 ? `${lag}; ${describeSum(measuredMs, added)}` : lag
  const about = { ...duration(total), detail }
  if (overMs <= 0) {
    const met: Judgement = { result: 'met', ...about }
    return rto === undefined ? met : requireStepDurations(met, added)
  }
  const because = `worked again only after ${formatMs(total)}, ${lag}; ${limit}; ${explain(instance, facts)}`
  const missed: Judgement = { result: 'missed', reason: 'slow-recovery', ...about, because }
  return applyBestCase(missed, overMs, estimateHostDelay(facts, { from: since, to }))
}

const REDEPLOY = 'redeploy it with a new secret ID (after-restore, step 3)'

/** Which credentials of an application instance a restore may have invalidated. */
type Losses = { readonly token: boolean; readonly secretId: boolean }

/** The cause of each symptom, and the setting or step that helps. */
const CAUSES: Readonly<Record<Symptom, (lost: Losses, facts: Facts) => string>> = {
  'locked-out': () =>
    'the user lockout of Vault has locked its AppRole, because a client of that role tried an invalid secret ID. Redeploy those clients with a new secret ID, then unlock the role (after-restore, steps 3 and 4). To prevent it: vault auth tune -user-lockout-disable=true approle/',
  'secret-id-refused': ({ secretId }) =>
    `Vault refuses its secret ID, which ${secretId ? 'is newer than the backup' : 'may have expired or be used up'}: ${REDEPLOY}`,
  'secret-id-missing': () =>
    `Vault Agent has deleted its secret ID file, so it cannot log in after a restart. Set remove_secret_id_file_after_reading = false, or ${REDEPLOY}`,
  'login-refused': () => 'Vault refuses its login. Check its role, and sys/locked-users',
  'token-refused': ({ token }, { plan }) =>
    `Vault refuses its token, ${token ? 'which the restore has lost' : 'which may have expired'}. Log in again after a 403. ${AGENT_ADVICE[plan.product]}`,
  exited: () => 'it has exited, and nothing restarts it. Let it retry its login',
  'backing-off': () =>
    'its back-off between logins has grown during the outage. In an Agent or a Proxy, set max_backoff = "5s"',
}

const AGENT_ADVICE = {
  vault: 'Vault Agent does that only for a template or a proxy; otherwise shorten token_ttl',
  openbao: "OpenBao's Agent and Proxy do that only when a renewal fails, so shorten token_ttl",
}

/** Explains an instance's downtime from its symptoms, and quotes its last output. */
function explain(instance: InstanceOnTimeline, facts: Facts): string {
  const { plan, events, timeline } = facts
  const { application } = instance
  const end = ofType(events, 'application-end').find(
    (each) => each.application === application && each.instance === instance.instance,
  )
  const isNewer = instance.instance !== 'first' && isNewerThanRestored(instance, facts)
  const deploy = plan.applications?.find(({ name }) => name === application)?.deploy
  const lost = {
    token: isNewer && instance.instance === 'after-backup',
    secretId: isNewer && !!deploy,
  }
  // If the instance recovered in the end, its retry back-off is the most likely cause.
  const hasRecovered = instance.downtimes.at(-1)?.isOpen === false
  const order = hasRecovered ? ['backing-off' as const, ...SYMPTOMS] : SYMPTOMS
  const symptom = order.find((each) => end?.symptoms.includes(each))
  const first = timeline.instances?.find((each) => each.application === application)
  const guess =
    lost.token && !first?.downtimes.at(-1)?.isOpen
      ? 'the instance from before the backup works, so the restore has probably lost its token. Log in again after a 403'
      : 'the cause is unknown'
  const cause = symptom === undefined ? guess : CAUSES[symptom](lost, facts)
  return end === undefined ? cause : `${cause}. While it is down, ${end.saw}`
}

/** Lists what a run does not show about its applications. */
export function listApplicationCaveats(
  facts: Facts,
  results: readonly ObjectiveResult[],
): Caveat[] {
  const { plan, events, timeline, recoveries } = facts
  const { applications = [], applicationsLeftOut = [] } = plan
  const hasRestore = ofType(events, 'restore').length > 0
  const isUnproven = (name: string) =>
    InstanceName.options
      .flatMap((instance) => results.filter(({ id }) => id === buildResultId(name, instance)))
      .every(({ result, isInformational }) => result === 'inconclusive' && isInformational)
  const caveats = applications
    .filter(({ name }) => isUnproven(name))
    .map(({ name }): Caveat => ({ code: 'application-not-proven', name }))
  if (hasRestore && timeline.instances?.every(({ instance }) => instance !== 'after-backup')) {
    caveats.push({ code: 'no-application-after-backup' })
  }
  for (const each of applicationsLeftOut) caveats.push({ code: 'application-not-run', ...each })
  if (applications.length === 0) return caveats
  const assumedMs = findMax(recoveries.map((each) => findAddedTime(facts, each).assumedMs))
  if (assumedMs > 0) caveats.push({ code: 'outage-shortened', assumedMs })
  const names = applications.filter(({ deploy }) => deploy === undefined).map(({ name }) => name)
  if (hasRestore && names.length > 0) caveats.push({ code: 'old-credentials', names })
  const changes = ofType(events, 'application').map(({ change }) => change)
  if (changes.includes('redeployed') || changes.includes('restarted')) {
    caveats.push({ code: 'deployment-stub' })
  }
  return caveats
}
