import { describeBackups, resolveBackupRpo } from '../backup/expectations.ts'
import { buildLocationObjectives } from '../backup/measure-rpo.ts'
import { readCatalogue } from '../drill/plan/catalogue.ts'
import { findUnmetNeed } from '../drill/plan/needs.ts'
import { planObjectives } from '../drill/plan/plan-objectives.ts'
import { planCluster } from '../drill/plan/resolve-plan.ts'
import { describeSetup, describeWatch } from '../drill/plan/setup.ts'
import { findSkipReason } from '../drill/plan/skip-reasons.ts'
import { resolveSystem, type System } from '../drill/plan/system.ts'
import type { Plan } from '../drill/record/plan.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { findRate } from '../project/objectives.ts'
import type { Project } from '../project/project.ts'
import { isBuiltIn } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { resolveAmounts } from '../sandbox/synthetic/count.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { describeObjective } from '../verdict/judge/describe-objective.ts'
import { coversSize, type Size } from '../verdict/record/amounts.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { Setup } from '../verdict/record/plan.ts'
import { listWatchObjectives } from '../watch/preflight.ts'
import type { WatchPlan } from '../watch/record/plan.ts'

/** A run that could serve as evidence, as today's project would plan it. */
export type Proof = {
  /** A scenario, `watch`, `watch:failover`, `watch:restore`, `snapshot-test` or `snapshot-rpo`. */
  readonly name: string
  /** The user's cluster. Unset for a sandbox and for backups. */
  readonly cluster?: string | undefined
  readonly isUserScenario?: boolean
  readonly objectives: readonly Objective[]
  readonly setup: Setup
  /** Unset if the project accepts any. Only a sandbox has a version, a size and a request rate. */
  readonly product?: string | undefined
  readonly version?: string | undefined
  readonly size?: Size
  readonly rate?: number | undefined
  readonly provisioningMs?: number | undefined
  /** Why the scenario does not apply to the project. */
  readonly notApplicable?: string | undefined
}

/**
 * Lists all runs that are possible in a project, the sandbox first.
 * @throws {WrongInput} if a scenario or a file that describes the servers cannot be read
 */
export async function listProofs(project: Project): Promise<readonly Proof[]> {
  const { scenarios, userScenarios, broken } = await readCatalogue([], project)
  if (broken.length > 0) {
    throw new WrongInput(broken.map(({ file, why }) => `${file}: ${why}`).join('\n'))
  }
  const amounts = await resolveAmounts(project)
  const sandboxes = TARGETS.map(({ name }) => resolveSystem(project, { on: name }, amounts))
  const isConfigured = ({ files }: System) => (files.config ?? files.values) !== undefined
  const { nodes } = (sandboxes.find(isConfigured) ?? (sandboxes[0] as System)).cluster
  const { product, version } = project.server
  const clusters = Object.keys(project.clusters)
  const drills = [...scenarios].flatMap(([name, scenario]) => {
    const plan = (system: System): Proof => {
      const options = planCluster(name, scenario, system)
      const size = { synthetic: options.synthetic, bandwidth: options.bandwidth }
      return {
        name,
        isUserScenario: userScenarios.includes(name),
        objectives: planObjectives(name, scenario, system),
        setup: describeSetup(name, scenario, system, options),
        product,
        version,
        size,
        rate: findRate(name, system.project),
        provisioningMs: project.site['provisioning-time'],
        notApplicable: findSkipReason(name, scenario, system)?.why,
      }
    }
    // A sandbox without the user's configuration or size counts only if no other can run the scenario.
    const able = prefer(sandboxes, (each) => !findUnmetNeed(each.target, scenario, each.runbook))
    const best = prefer(prefer(able, isConfigured), ({ cluster }) => cluster.nodes === nodes)
    return best.map(plan)
  })
  const watches = clusters.flatMap((cluster) =>
    ([undefined, 'failover', 'restore'] as const).map((expects) => ({
      name: nameWatch(expects),
      cluster,
      product,
      objectives: listWatchObjectives(cluster, project, expects),
      setup: describeWatch(cluster, project, expects),
    })),
  )
  const maxAgeMs = resolveBackupRpo(project).limit
  const age = { id: 'snapshot-age', kind: 'snapshot-age', maxAgeMs } as const
  const gaps = buildLocationObjectives({ project, periodMs: undefined }, project.backups, 0)
  const backups = [
    {
      name: 'snapshot-test',
      objectives: [{ id: 'recovery', kind: 'restore' } as const, age],
      setup: describeBackups(project),
      product,
    },
    { name: 'snapshot-rpo', objectives: gaps, setup: describeBackups(project) },
  ]
  return [...drills, ...watches, ...backups].map((proof) => ({
    ...proof,
    objectives: (proof as Proof).objectives.filter(({ isInformational }) => !isInformational),
  }))
}

/** Returns the preferred items, or all items if there are none. */
export const prefer = <Item>(all: readonly Item[], isPreferred: (item: Item) => boolean) =>
  all.some(isPreferred) ? all.filter(isPreferred) : all

const nameWatch = (expects?: string): string => (expects ? `watch:${expects}` : 'watch')

type PlanOfAnyKind = Partial<Plan & Pick<WatchPlan, 'watch'>>

/** Whether a run is of this scenario and cluster. A user's scenario never matches a built-in one. */
export function isRunOf({ name, cluster, isUserScenario }: Proof, run: ScenarioRun): boolean {
  const plan: PlanOfAnyKind = run.plan
  const ran = plan.watch ? nameWatch(plan.watch.expects) : plan.name
  return ran === name && run.verdict.cluster === cluster && isBuiltIn(run) === !isUserScenario
}

/** Lists how the system that a run tested differs from today's. Only a run without changes counts. */
export function listChanges(run: ScenarioRun, proof: Proof): readonly string[] {
  const plan: PlanOfAnyKind = run.plan
  const { product = plan.product, version = '', rate = 0 } = proof
  const isOtherRelease = /^\d/.test(version) && ![plan.version, plan.upgradeTo].includes(version)
  return [
    describeChange('product', plan.product, product),
    isOtherRelease && describeChange('release', plan.version, version),
    ...compareSetups(plan.setup ?? [], proof),
    proof.size &&
      !coversSize(plan.cluster ?? {}, proof.size) &&
      'it had less data or more bandwidth',
    plan.load &&
      !plan.load.doublings &&
      plan.load.perSecond < rate &&
      'it had a lower request rate',
    ...proof.objectives.map((wanted) => compareObjective(run, wanted, proof)),
    proof.notApplicable && `the scenario ${proof.notApplicable}`,
  ].filter((change) => typeof change === 'string')
}

function describeChange(part: string, was = 'not set', is = 'not set'): string | false {
  if (was === is) return false
  const isHashed = [was, is].some((value) => value.startsWith('sha256:'))
  return `the ${part} ${isHashed ? 'has changed' : `was ${was} and is now ${is}`}`
}

function compareSetups(tested: Setup, { setup, objectives }: Proof) {
  if (tested.length === 0 && setup.length > 0) return ['it does not record which system it tested']
  const hasApplications = objectives.some(({ kind }) => kind === 'application')
  return [...new Set([...tested, ...setup].map(({ part }) => part))]
    .filter((part) => !part.startsWith('application ') || (hasApplications && getPart(setup, part)))
    .map((part) => describeChange(part, getPart(tested, part), getPart(setup, part)))
}

export const getPart = (setup: Setup, part: string): string | undefined =>
  setup.find((each) => each.part === part)?.value

/** A stricter limit or a less favourable assumption counts, unless the run missed the objective. */
function compareObjective(run: ScenarioRun, wanted: Objective, proof: Proof): string | false {
  const plan: PlanOfAnyKind = run.plan
  const { label, target } = describeObjective(wanted)
  const judged = run.plan.objectives.find(
    ({ id, kind }) => id === wanted.id && kind === wanted.kind,
  )
  // The test of a damaged snapshot fails before it has any limits.
  if (judged === undefined || judged.isInformational)
    return run.entry.result !== 'failed' && `it did not enforce "${label}"`
  const isMet = run.verdict.objectives.every(
    ({ id, result }) => id !== wanted.id || result === 'met',
  )
  const sign = wanted.kind === 'location' && wanted.measure === 'retention' ? -1 : 1
  const slack = sign * (getLimit(judged) - getLimit(wanted))
  if (slack > 0 || (slack < 0 && !isMet)) {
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
  return needsHosts && compare('provisioning time', plan.site?.provisioningMs, proof.provisioningMs)
}

/** Returns milliseconds or a share, or infinity if the objective has no limit. */
export const getLimit = (objective: Objective): number =>
  objective.kind === 'no-outage'
    ? objective.ignoreBelowMs
    : (describeObjective(objective).limit ?? Infinity)
