import { namesOf } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'
import { compareVersions, hasFeature } from '../../cluster/vault/products.ts'
import { disablesStandbyReads, multiplierOf } from '../../cluster/vault/user-config.ts'
import { versionOf } from '../../lib/packages/recipe.ts'
import { minutes, seconds } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findRate } from '../../project/objectives.ts'
import {
  DEFAULT_PROJECT,
  type Project,
  seededSecretsOf,
  siteNamesOf,
} from '../../project/project.ts'
import { findProcedure } from '../../runbook/find-procedure.ts'
import { planRunbook, runbookOf } from '../../runbook/user-runbook.ts'
import { targetOf } from '../../sandbox/targets.ts'
import { type Amounts, timeToLoad } from '../../verdict/record/amounts.ts'
import { FORMAT, validate } from '../../verdict/record/files.ts'
import { type ClusterOptions, Plan, type Product } from '../../verdict/record/plan.ts'
import { FEW_CLIENTS, USUAL_CLIENTS, WITH_STANDBY_CLIENTS } from '../../verdict/record/rates.ts'
import { checkSelector } from '../faults/fault.ts'
import { longestFor } from '../judge/set-aside.ts'
import type { Scenario } from '../scenario.ts'
import { nodeCountOf } from './cluster-size.ts'
import { applicationsIn, checkApplications } from './plan-applications.ts'
import { planLoad } from './plan-load.ts'
import {
  checkLimits,
  checkObjectives,
  hasUserAlertLimit,
  type Limits,
  limitNameOf,
  planObjectives,
} from './plan-objectives.ts'
import { proceduresOf, readProcedures } from './procedures.ts'
import { replacementsOf } from './replacements.ts'
import { explainMisfit, findMisfit } from './scenario-fit.ts'
import { sealOptionsOf, withSealOf } from './seal.ts'
import type { UserInputs } from './user-inputs.ts'

type PlanOptions = {
  readonly name: string
  readonly product: Product
  readonly version: string
  /** The release to which the scenario upgrades nodes. */
  readonly upgradeTo?: string | undefined
  readonly seed: string
  /** Missing: the defaults. */
  readonly project?: Project
  readonly limits: Limits
  /** The run stops at each manual step. */
  readonly attended?: boolean | undefined
  /** Options that the command to reproduce the run needs: `--project dr`, `--on TARGET`. */
  readonly userOptions?: readonly string[]
  /** `--data`, or else `data` of the project. A scenario's own data replaces it. */
  readonly amounts?: Amounts | undefined
  /** `--bandwidth`, in bits a second. */
  readonly bandwidth?: number | undefined
} & UserInputs

/**
 * Resolves a scenario, the project and the options of the command line into the plan of one run.
 * A limit for an objective that the scenario does not have changes nothing.
 * @throws {WrongInput} when a procedure cannot run, the fault would end before the repair, or an
 *   objective cannot be met
 */
export function resolvePlan(scenario: Scenario, options: PlanOptions): Plan {
  const { name, product, version, upgradeTo, seed } = options
  const project = withSealOf(options.config, options.project ?? DEFAULT_PROJECT)
  checkEnd(name, scenario)
  const misfit = findMisfit(name, scenario, { ...options, project })
  if (misfit !== undefined) throw new WrongInput(explainMisfit([name], misfit))
  const { limits, alerts } = options
  const runbook = runbookOf(project)
  const { repair } = scenario
  const isSlower = needsRealTime(scenario, { ...options, project })
  const cluster = clusterOf(scenario, { ...options, project }, isSlower)
  const sized = { ...project, server: { ...project.server, nodes: cluster.nodes } }
  const clients = applicationsIn(name, scenario, project)
  const objectives = planObjectives(scenario, { name, project: sized, limits, alerts, isSlower })
  const fit = { rate: findRate(name, project), hasFault: changesCluster(scenario) }
  const load = scenario.load && planLoad(scenario.load, objectives, fit)
  const limited = new Set(objectives.flatMap((each) => limitNameOf(each, limits) ?? []))
  const target = targetOf(options.ofTarget ?? {})
  readProcedures(scenario, runbook, target.operator, cluster.seal)
  checkSelectors(scenario, cluster, product)
  const replacements = [
    ...replacementsOf(cluster, { product, version }, options),
    ...checkApplications(clients.applications),
  ]
  const plan: Plan = {
    format: FORMAT,
    kind: 'drill',
    name,
    title: scenario.title,
    source: scenario.source,
    product,
    version,
    ...(upgradeTo !== undefined && { upgradeTo }),
    seed,
    objectives,
    clients: clientsOf(scenario),
    load,
    ...clients,
    steadyMs: seconds(2),
    holdMs: scenario.holdMs ?? seconds(3),
    deadlineMs:
      deadlineOf(scenario, objectives) + timeForData(cluster) + longestFor(load?.lengthMs ?? 0),
    cluster,
    ...standbyReadsOf(options, target),
    ...(scenario.isGameDay && { isGameDay: true as const }),
    ...(options.attended && { attended: true as const }),
    ...(scenario.isSequence && { isSequence: true as const }),
    runbook: planRunbook(runbook, Object.keys(proceduresOf(scenario))),
    sideEffects: project.runbook['side-effects'],
    site: rolesOf(project),
    changes: [
      ...[...limited].map((id) => `--limit ${id}=${limits[id]}`),
      ...(options.userOptions ?? []),
    ],
    ...(replacements.length > 0 && { replacements }),
    ...(cluster.alerts && { alert: project.alerts?.scenarios[name] }),
  }
  // Node strips the types of a user's scenario without checking them.
  const valid = validate(plan, Plan, `scenario ${name}`)
  // In an attended run, the time of manual steps is measured.
  const procedure = options.attended ? undefined : repair?.procedure
  const repairing =
    procedure === undefined
      ? undefined
      : findProcedure(procedure, {
          runbook,
          values: repair?.values,
          operator: target.operator,
          seal: cluster.seal,
        })
  checkObjectives(valid, scenario, repairing)
  return valid
}

const changesCluster = ({ fault, repair, body }: Scenario): boolean =>
  (fault ?? repair ?? body) !== undefined

function clientsOf(scenario: Scenario): Plan['clients'] {
  if (scenario.readsAtStandbys) return WITH_STANDBY_CLIENTS
  return scenario.load && !changesCluster(scenario) ? FEW_CLIENTS : USUAL_CLIENTS
}

function standbyReadsOf(
  { product, version, upgradeTo = version, config }: PlanOptions,
  { dropsStandbyWithinMs: reachableMs }: Target,
): Pick<Plan, 'standbyReads'> {
  const isDefault = hasFeature({ product, version: upgradeTo }, 'standbyReads')
  if (!isDefault || (config && disablesStandbyReads(config))) return {}
  return { standbyReads: reachableMs === undefined ? {} : { reachableMs } }
}

/**
 * `quick` monitoring shortens only some times of the built-in rules. The user's rules, telemetry and
 * limits need real time.
 */
function needsRealTime(
  scenario: Scenario,
  options: PlanOptions & { readonly project: Project },
): boolean {
  const hasOwn = (options.alerts ?? options.config) !== undefined
  return (
    scenario.cluster?.monitoring === 'quick' && (hasOwn || hasUserAlertLimit(scenario, options))
  )
}

/** The deadline must not end a run that can still meet its objectives. An RPO is no waiting time. */
function deadlineOf({ deadlineMs = minutes(5) }: Scenario, objectives: Plan['objectives']): number {
  const waits = objectives.map((each) =>
    'withinMs' in each && each.kind !== 'rpo' ? each.withinMs : 0,
  )
  return deadlineMs + Math.max(0, ...waits)
}

/** A scenario may save, upload, download and restore its data several times. */
const timeForData = ({ synthetic, bandwidth = Number.POSITIVE_INFINITY }: ClusterOptions): number =>
  Math.round(8 * (timeToLoad(synthetic) + (8000 * (synthetic?.bytes ?? 1e6)) / bandwidth))

const rolesOf = ({ site }: Project): Plan['site'] => ({
  provisioningMs: site['provisioning-time'],
  commander: site['incident-commander'],
  operator: site.operator,
})

/** @throws {WrongInput} when the drill itself would end a fault before its repair, or never inject it */
function checkEnd(name: string, scenario: Scenario): void {
  const { body, fault, lastsMs, aloneMs, repair } = scenario
  const refuse = (why: string): never => {
    throw new WrongInput(`${name}: ${why}`)
  }
  if (body && (fault ?? lastsMs ?? aloneMs ?? repair) !== undefined) {
    refuse('body replaces fault and repair, so write all of it there')
  }
  if (repair && lastsMs !== undefined) {
    refuse('the fault is over after lastsMs, so repair has nothing to do: leave out one of them')
  }
}

/** @throws {WrongInput} when the scenario selects a node that the site does not have */
function checkSelectors(scenario: Scenario, cluster: ClusterOptions, product: Product): void {
  const names = namesOf(cluster)
  const hosts = targetOf(cluster).nodesOf(product, cluster)
  const ofFaults = [scenario.fault ?? []].flat().map(({ selector }) => selector)
  for (const selector of [...ofFaults, ...(scenario.selectors ?? [])]) {
    checkSelector(selector, { ...names, hosts })
  }
}

/** The cluster that the scenario asks for, with the settings of the project. */
function clusterOf(scenario: Scenario, options: PlanOptions, isSlower: boolean): ClusterOptions {
  const { nodes: fixed, seal, synthetic: _, ...wanted } = scenario.cluster ?? {}
  const { config, policies, alerts, ofTarget = {}, project = DEFAULT_PROJECT } = options
  const target = targetOf(ofTarget)
  const nodes = fixed ?? (wanted.secondRegion ? 3 : nodeCountOf(project, options))
  return {
    ...ofTarget,
    ...(nodes !== 3 && { nodes }),
    ...wanted,
    ...(ofTarget.live === undefined && sizeOf(scenario, options)),
    ...sealOptionsOf(project, seal),
    ...seededSecretsOf(project),
    names: target.namesOf(siteNamesOf(project)),
    ...(isSlower && { monitoring: 'real-time' }),
    ...(alerts && wanted.monitoring && { alerts }),
    ...(config && { config }),
    ...(policies && { policies }),
    raftMultiplier: config
      ? multiplierOf(config)
      : (ofTarget.raftMultiplier ?? wanted.raftMultiplier ?? 1),
  }
}

function sizeOf(
  { cluster = {} }: Scenario,
  { amounts, project, ...options }: PlanOptions,
): Pick<ClusterOptions, 'synthetic' | 'bandwidth'> {
  const synthetic = cluster.synthetic ?? amounts
  const bandwidth = cluster.bandwidth ?? options.bandwidth ?? project?.backups.bandwidth
  return { ...(synthetic?.bytes && { synthetic }), ...(bandwidth && { bandwidth }) }
}

/**
 * Plans several scenarios on one or both products.
 * @param products with the version for all scenarios that do not choose one
 * @param options `isVersionChosen`: the user chose the version, so all scenarios use it.
 *   `upgradeTo`: another release than the current one for scenarios that upgrade
 * @throws {WrongInput} as `resolvePlan` does, and when a limit or `upgradeTo` has no effect
 */
export function planScenarios(
  scenarios: ReadonlyMap<string, Scenario>,
  names: readonly string[],
  products: readonly Pick<PlanOptions, 'product' | 'version'>[],
  {
    isVersionChosen,
    upgradeTo,
    ...options
  }: Omit<PlanOptions, 'name' | 'product' | 'version'> & { readonly isVersionChosen: boolean },
): readonly Plan[] {
  const all = names.flatMap((name) => ({ name, scenario: scenarios.get(name) as Scenario }))
  const plans = products.flatMap(({ product, version }) =>
    all
      .filter(({ scenario }) => (scenario.product ?? product) === product)
      .map(({ name, scenario }) => {
        const fixed = isVersionChosen ? undefined : scenario.version
        const releases: Pick<Plan, 'version' | 'upgradeTo'> = scenario.upgradeTo
          ? releasesOfUpgrade(scenario, product, isVersionChosen ? version : undefined, upgradeTo)
          : { version: fixed === undefined ? version : versionOf(product, fixed) }
        const isChosen = isVersionChosen || upgradeTo !== undefined
        const userOptions = [
          ...(isChosen ? [`--vault-version ${releases.version}`] : []),
          ...(isChosen && releases.upgradeTo ? [`--upgrade-to ${releases.upgradeTo}`] : []),
          ...(options.userOptions ?? []),
        ]
        return resolvePlan(scenario, { ...options, name, product, ...releases, userOptions })
      }),
  )
  if (upgradeTo !== undefined && !all.some(({ scenario }) => scenario.upgradeTo)) {
    throw new WrongInput('--upgrade-to needs a scenario that upgrades, such as upgrade:rolling')
  }
  checkLimits(plans, options.limits)
  return plans
}

/**
 * From an older release to a newer one. `--vault-version` alone names the first, unless it is as new as
 * the last: a whole suite may run on the current release, and its upgrades end there.
 */
function releasesOfUpgrade(
  { version: from = 'previous', upgradeTo: to }: Scenario,
  product: Product,
  chosen?: string,
  wanted?: string,
) {
  const last = versionOf(product, wanted ?? to)
  const isLast = chosen !== undefined && !wanted && compareVersions(chosen, last) >= 0
  const [version, upgradeTo] = isLast
    ? [versionOf(product, from), chosen]
    : [chosen ?? versionOf(product, from), last]
  if (compareVersions(version, upgradeTo) < 0) return { version, upgradeTo }
  throw new WrongInput(
    `${upgradeTo} is not newer than ${version}: name both, --vault-version OLD --upgrade-to NEW`,
  )
}
