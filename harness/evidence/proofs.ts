import { count } from '../lib/count.ts'
import { formatMs } from '../lib/time.ts'
import type { Project } from '../project/project.ts'
import { isBuiltIn } from '../report/read-run.ts'
import type { Proof, ScenarioRun } from '../report/run-kind.ts'
import { coversSize } from '../spec/amounts.ts'
import { describeBesideLimit } from '../verdict/judge/beside-limit.ts'
import { describeObjective } from '../verdict/judge/describe-objective.ts'
import { exceeds } from '../verdict/judge/judgement.ts'
import { getPlannedId, type Objective } from '../verdict/record/objectives.ts'
import { isNotice, OWN_SETTINGS, type Setup } from '../verdict/record/plan.ts'
import type { Disaster } from '../verdict/record/verdict.ts'

/** Lists the runs of one kind that are possible in a project. */
export type Planner = (project: Project) => readonly Proof[] | Promise<readonly Proof[]>

/**
 * Lists all runs that are possible in a project, with their enforced objectives, in the order of `planners`.
 * @throws {WrongInput} if a scenario or a file that describes the servers cannot be read
 */
export async function listProofs(
  project: Project,
  planners: readonly Planner[],
): Promise<readonly Proof[]> {
  const proofs = await Promise.all(planners.map((plan) => plan(project)))
  return proofs.flat().map((proof) => ({
    ...proof,
    objectives: proof.objectives.filter(({ isInformational }) => !isInformational),
  }))
}

/** Each row asks this of each run, which is millions of times in a quarter of nights. */
const testedByPlan = new WeakMap<ScenarioRun['plan'], ReturnType<typeof describeTested>>()

const describeTested = ({ kind, plan }: ScenarioRun) => ({
  name: plan.name,
  ...kind.describeTested?.(plan),
})

/** Returns what a run has tested, in the terms of a proof. */
function readTested(run: ScenarioRun) {
  const tested = testedByPlan.get(run.plan) ?? describeTested(run)
  testedByPlan.set(run.plan, tested)
  return tested
}

/** Whether a run is of this scenario and cluster. A user's scenario never matches a built-in one. */
export function isRunOf({ name, cluster, isUserScenario }: Proof, run: ScenarioRun): boolean {
  return (
    readTested(run).name === name &&
    run.verdict.cluster === cluster &&
    isBuiltIn(run) === !isUserScenario
  )
}

/**
 * Lists the proofs that a run belongs to. If the project still has the run's sandbox, the run says
 * nothing about the other one. Otherwise, the sandbox is a change of the system.
 * @param all every proof of the project, of which `wanted` is a selection
 */
export function matchProofs(run: ScenarioRun, wanted: readonly Proof[], all: readonly Proof[]) {
  const sandbox = getPart(run.plan.setup ?? [], 'sandbox')
  const isOwn = (proof: Proof) => isRunOf(proof, run) && getPart(proof.setup, 'sandbox') === sandbox
  return all.some(isOwn) ? wanted.filter(isOwn) : wanted.filter((proof) => isRunOf(proof, run))
}

/** Lists how the system that a run tested differs from today's. Only a run without changes counts. */
export function listChanges(run: ScenarioRun, proof: Proof): readonly string[] {
  const { plan } = run
  const tested = readTested(run)
  const { product = plan.product, version = '', rate = 0 } = proof
  // A watched server may name its edition, as in 1.21.4+ent.
  const releases = [plan.version.split('+')[0], tested.upgradeTo]
  const isOtherRelease = /^\d/.test(version) && !releases.includes(version)
  return [
    describeChange('product', plan.product, product),
    isOtherRelease && describeChange('release', plan.version, version),
    ...compareSetups(plan.setup ?? [], proof),
    proof.size &&
      !coversSize(tested.size ?? {}, proof.size) &&
      'it had less data or more bandwidth',
    tested.rate !== undefined && tested.rate < rate && 'it had a lower request rate',
    ...proof.objectives.map((wanted) => compareObjective(run, wanted, proof)),
    proof.notApplicable && `the scenario ${proof.notApplicable}`,
  ].filter((change) => typeof change === 'string')
}

/** Says how a part of the system has changed. Returns `false` if it has not. */
export function describeChange(part: string, was = 'not set', is = 'not set'): string | false {
  if (was === is) return false
  if (isGivenFile(part) && [was, is].includes('not set'))
    return `the ${part} was ${was === 'not set' ? 'added' : 'removed'}`
  const isHashed = [was, is].some((value) => value.startsWith('sha256:'))
  return `the ${part} ${isHashed ? 'has changed' : `was ${was} and is now ${is}`}`
}

function compareSetups(tested: Setup, { setup, objectives }: Proof) {
  if (tested.length === 0 && setup.length > 0) return ['it does not record which system it tested']
  const hasApplications = objectives.some(({ kind }) => kind === 'application')
  const changed = [...new Set([...tested, ...setup].map(({ part }) => part))]
    .filter((part) => !part.startsWith('application ') || (hasApplications && getPart(setup, part)))
    .filter((part) => !isNotice(part) || getPart(setup, part))
    .filter((part) => getPart(tested, part) !== getPart(setup, part))
  // Only the list of files has no bound.
  const omitted = changed.filter(isGivenFile).slice(3)
  const described = changed
    .filter((part) => !omitted.includes(part))
    .map((part) => describeChange(part, getPart(tested, part), getPart(setup, part)))
  return [...described, omitted.length > 0 && `${count(omitted.length, 'more file')} changed`]
}

/** Whether a part of a setup is a file or a folder that the procedures were given. */
export const isGivenFile = (part: string): boolean => /^(file|folder) /.test(part)

export const getPart = (setup: Setup, part: string): string | undefined =>
  setup.find((each) => each.part === part)?.value

/** A stricter limit or a less favourable assumption counts, unless the run missed the objective. */
function compareObjective(run: ScenarioRun, wanted: Objective, proof: Proof): string | false {
  const { label, target } = describeObjective(wanted)
  const judged = run.plan.objectives.find(
    ({ id, kind }) => id === wanted.id && kind === wanted.kind,
  )
  // The test of a damaged snapshot fails before it has any limits.
  if (judged === undefined || judged.isInformational)
    return run.entry.result !== 'failed' && `it did not enforce "${label}"`
  const isMet = run.verdict.objectives.every(
    ({ id, result }) => getPlannedId(id) !== wanted.id || result === 'met',
  )
  const sign = isRetention(wanted) ? -1 : 1
  const slack = sign * (getLimit(judged) - getLimit(wanted))
  // A miss of a stricter limit says nothing about today's limit, unless it exceeds that too.
  const missesBoth = run.verdict.objectives.some(
    (each) => getPlannedId(each.id) === wanted.id && sign > 0 && exceeds(each, getLimit(wanted)),
  )
  if (slack > 0 ? !findExcess(run, [wanted]) : slack < 0 && !isMet && !missesBoth) {
    return describeChange(`limit for "${label}"`, describeObjective(judged).target, target)
  }
  const compare = (part: string, was = 0, is = 0) =>
    (was < is || is === 0 || !isMet) &&
    describeChange(part, ...[was, is].map((ms) => (ms ? formatMs(ms) : undefined)))
  if (wanted.kind === 'rpo' && judged.kind === 'rpo') {
    return compare('backup interval', judged.backupEveryMs, wanted.backupEveryMs)
  }
  const needsHosts =
    wanted.kind === 'repair' || (wanted.kind === 'recovery' && wanted.includesManualSteps)
  return (
    needsHosts && compare('provisioning time', readTested(run).provisioningMs, proof.provisioningMs)
  )
}

/**
 * Finds a measurement beyond today's limit, in a run that had a looser one. Such a run proves
 * nothing, but its miss counts.
 * @returns the measurement, with today's limit as its `target`
 */
export function findExcess(run: ScenarioRun, today: readonly Objective[]) {
  const { plan, verdict } = run
  const { isNewest } = readTested(run)
  for (const wanted of today) {
    // A retention is a minimum, and only the newest snapshot must be young.
    if (isRetention(wanted) || (wanted.kind === 'snapshot-age' && !isNewest)) continue
    const limit = getLimit(wanted)
    const isLooser = plan.objectives.some((each) => each.id === wanted.id && getLimit(each) > limit)
    const found = verdict.objectives.find(
      (each) => getPlannedId(each.id) === wanted.id && exceeds(each, limit),
    )
    if (!isLooser || !found) continue
    const { target } = describeObjective(wanted)
    return { ...found, target, measured: describeBesideLimit(found, limit) }
  }
  return undefined
}

const isRetention = (objective: Objective): boolean =>
  objective.kind === 'location' && objective.measure === 'retention'

/** Returns milliseconds or a share, or infinity if the objective has no limit. */
export const getLimit = (objective: Objective): number =>
  objective.kind === 'no-outage'
    ? objective.ignoreBelowMs
    : (describeObjective(objective).limit ?? Infinity)

/** Names where a run takes place: `Docker`, `Kubernetes`, or one of the user's clusters. */
export const getTarget = ({ cluster, setup }: Pick<Proof, 'cluster' | 'setup'>) =>
  cluster ?? getPart(setup, 'sandbox')

/** Lists the disasters of a run, unless its scenario has cluster settings or data of its own. */
export const listDisasters = ({ plan, verdict }: ScenarioRun): readonly Disaster[] =>
  getPart(plan.setup ?? [], OWN_SETTINGS) ? [] : (verdict.disasters ?? [])
