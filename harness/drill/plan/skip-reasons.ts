/** Decides whether a scenario applies to a system. A skipped scenario never counts as passed. */

import type { Target } from '../../cluster/target.ts'
import { findRate } from '../../project/limits.ts'
import { whyNoTls } from '../../project/network.ts'
import {
  disablesStandbyReads,
  findAutoUnseal,
  findSettingValue,
  hasMetrics,
} from '../../project/user-config.ts'
import { explainMissingBucket } from '../../runbook/backup-volume.ts'
import { findScope } from '../../runbook/built-in.ts'
import { isBuiltInFormat, readMarkdown } from '../../runbook/procedure.ts'
import { getProcedureByRole, PROCEDURES } from '../../runbook/procedure-table.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { FEATURES, type MissingFeatures } from '../../sandbox/try-engine.ts'
import type { Product } from '../../spec/product.ts'
import { describeNotApplicable } from '../../verdict/record/run-header.ts'
import { listFaults, listObjectives, type Scenario } from '../scenario/scenario.ts'
import {
  countRequiredNodes,
  findRequiredProduct,
  findUnmetNeed,
  listEngineFeatures,
} from './needs.ts'
import { chooseApplications, judgesApplications } from './plan-applications.ts'
import { collectProcedures, listBuiltInProcedures } from './procedures.ts'
import { judgesProcedureLatency } from './scope-objectives.ts'
import { SEAL_TITLES, type SkipReason, type System } from './system.ts'

/** What a run learns only from the container engine. */
export type Available = {
  readonly servers?: readonly { readonly product: Product }[]
  readonly lacks?: MissingFeatures
  readonly cores?: number
}

/**
 * Returns why a scenario does not apply to the system, or `undefined` if it applies.
 */
export function findSkipReason(
  name: string,
  scenario: Scenario,
  system: System,
  { servers, lacks = {}, cores }: Available = {},
): SkipReason | undefined {
  const reason =
    checkTarget(scenario, system) ??
    checkProduct(scenario, servers) ??
    checkEngine(scenario, system, lacks) ??
    checkCores(name, scenario, system, cores) ??
    checkSize(scenario, system) ??
    checkSite(scenario, system) ??
    checkBackupLocation(scenario, system) ??
    checkBackupVolume(scenario, system) ??
    checkHasApplication(name, scenario, system) ??
    checkHasProcedures(scenario, system) ??
    checkSeal(scenario, system) ??
    checkConfig(scenario, system) ??
    checkAlerts(name, scenario, system)
  return typeof reason === 'string' ? { why: reason } : reason
}

/** Returns the error message for skipped scenarios that the user asked for by name. */
export function explainSkip(scenarios: readonly string[], { why, hint }: SkipReason): string {
  return `${describeNotApplicable({ scenarios, why })}. ${hint ?? 'vault-drill list shows which scenarios apply'}`
}

function checkTarget(scenario: Scenario, { target, runbook }: System) {
  const missing = findUnmetNeed(target, scenario, runbook)
  if (missing === undefined) return undefined
  const other = TARGETS.find((each) => !findUnmetNeed(each, scenario, runbook))
  const hint = other && `Run it with --on ${other.name}`
  return { why: `needs what ${target.title} lacks: ${missing}`, hint }
}

function checkEngine(scenario: Scenario, { target }: System, lacks: MissingFeatures) {
  const missing = listEngineFeatures(scenario, target).find(
    (feature) => lacks[feature] !== undefined,
  )
  const hint = 'Run "vault-drill doctor" to see the error from the container engine'
  return missing && { why: `needs a container engine that can ${FEATURES[missing].title}`, hint }
}

/** 90 requests a second took a third of a core, for k6, the load balancer and the servers together. */
const REQUESTS_PER_CORE = 250

/**
 * Returns the cores that a load test needs: for the idle cluster, the requests, and a procedure
 * during which the SLO applies. Any other scenario needs none, because it tolerates a slow host.
 * @param rate the project's requests per second, if it sets them
 */
export function countRequiredCores(scenario: Scenario, target: Target, rate?: number): number {
  const { load } = scenario
  if (load === undefined) return 0
  // A doubling load keeps its own rates, and only the first is judged.
  // The rate of a script is unknown, and counts as one core.
  const perSecond = (load.doublings || load.script ? undefined : rate) ?? load.perSecond ?? 1
  const ofProcedures = judgesProcedureLatency(scenario) ? 1 : 0
  return target.cores + Math.ceil(perSecond / REQUESTS_PER_CORE) + ofProcedures
}

function checkCores(name: string, scenario: Scenario, system: System, cores = Infinity) {
  const needed = countRequiredCores(scenario, system.target, findRate(name, system.project))
  if (cores >= needed) return undefined
  const why = `needs ${needed} cores to measure latency, and this host has ${cores}`
  return { why, hint: 'Run it on a larger host: see docs/guides/load.md' }
}

function checkProduct(scenario: Scenario, servers: Available['servers']) {
  const product = findRequiredProduct(scenario)
  if (!product || !servers || servers.some((each) => each.product === product)) return undefined
  return { why: `runs only on ${product}`, hint: `Run it with --product ${product}` }
}

/** Checks the node count. A scenario may add nodes to a cluster, but not to a single-node setup. */
function checkSize(scenario: Scenario, { cluster }: System) {
  const needed = countRequiredNodes(scenario)
  if (cluster.nodes > 1 || needed === 1) return undefined
  return `needs at least ${needed} nodes, and your cluster has 1`
}

function checkSite({ requires = [] }: Scenario, { cluster: { names } }: System) {
  const noTls = requires.includes('tls') && whyNoTls(names)
  if (noTls) return `needs TLS, and ${noTls}`
  if (!requires.includes('autoRestart') && !requires.includes('startLimit')) return undefined
  const { restart, restartSec, startLimitBurst, startLimitIntervalSec } = names.service
  if (restart === 'no') return 'needs automatic restarts, and site.service.restart is no'
  // Each restart cycle takes `restartSec`, plus about 2 s until the server crashes again.
  const hitsLimit =
    startLimitBurst > 0 && startLimitBurst * (restartSec + 2) < startLimitIntervalSec
  if (!requires.includes('startLimit') || hitsLimit) return undefined
  return 'needs a server that hits its start limit, but the limit of site.service is never reached'
}

/** The built-in backup job uses a bucket at any location. The user's job may leave that bucket empty. */
function checkBackupLocation(scenario: Scenario, { cluster: { names }, runbook, project }: System) {
  const needsBucket = listFaults(scenario).some(({ kind }) => kind.affects.includes('backups'))
  const hasOwnJob = runbook.procedures[getProcedureByRole('backup')] !== undefined
  if (!needsBucket || !hasOwnJob || names.backupFolder === undefined) return undefined
  return `needs backups in a bucket, and your job stores them in a folder (${project.citeKey(['backups', 'location'])})`
}

function checkBackupVolume(scenario: Scenario, { runbook, target }: System) {
  for (const name of listBuiltInProcedures(scenario, runbook)) {
    const why = explainMissingBucket(name, runbook, target.operator)
    if (why === undefined) continue
    const hint = `Add your own procedure to runbook.procedures: "${name}: FILE.md"`
    return { why: `runs the built-in procedure ${name}, which ${why}`, hint }
  }
  return undefined
}

function checkHasApplication(name: string, scenario: Scenario, { project }: System) {
  const { applications } = chooseApplications(name, scenario, project)
  if (applications || !judgesApplications(scenario)) return undefined
  const hint =
    'Add your application below "applications" in the project file: see docs/guides/applications.md'
  return { why: 'needs one of your applications', hint }
}

function checkHasProcedures(scenario: Scenario, { runbook, project }: System) {
  const hasOwn = Object.keys(collectProcedures(scenario)).some((name) => runbook.procedures[name])
  if (scenario.cluster?.database && hasOwn && !project.site.database) {
    const hint = `If your Vault uses that engine, set site.database in ${project.file}`
    return {
      why: 'needs site.database to test your procedures with the database secrets engine',
      hint,
    }
  }
  const missing = listBuiltInProcedures(scenario, runbook).find(
    (name) => PROCEDURES.get(name)?.isUsersOnly,
  )
  const hint =
    'Add the procedure to runbook.procedures, or verify your backups with "vault-drill snapshot test"'
  return missing && { why: `needs your own procedure ${missing}`, hint }
}

function checkSeal(scenario: Scenario, { project, runbook, cluster: { seal } }: System) {
  const needed = scenario.cluster?.seal ?? seal ?? 'awskms'
  const own = Object.keys(collectProcedures(scenario)).flatMap(
    (name) => runbook.procedures[name] ?? [],
  )
  if (seal === undefined) {
    // The user's procedure must not pass on a seal that was chosen to suit it.
    if (needed === 'awskms' || own.length === 0) return undefined
    const hint = `Set server.seal or server.config in ${project.file}`
    return { why: 'needs to know the seal of your servers', hint }
  }
  // A procedure that claims to unseal after the loss of the KMS key is drilled on the real seal.
  const unseal = own.find((each) => each === runbook.procedures[getProcedureByRole('unseal')])
  const text = seal === 'awskms' && unseal ? readMarkdown(unseal.path) : ''
  if (/(operator |sys\/)unseal|kms enable-key/.test(text) && !isBuiltInFormat(text))
    return undefined
  const yours = `your servers have ${SEAL_TITLES[seal]} (${project.citeKey(['server', 'seal'])})`
  if (needed !== seal) return `needs ${SEAL_TITLES[needed]}, and ${yours}`
  const unfit = listBuiltInProcedures(scenario, runbook).find(
    (name) => !findScope(name).seals.includes(seal),
  )
  if (unfit === undefined) return undefined
  const fitting = findScope(unfit)
    .seals.map((each) => SEAL_TITLES[each])
    .join(' or ')
  return `runs the built-in procedure ${unfit}, which needs ${fitting}, and ${yours}. Add your own to runbook.procedures: "${unfit}: FILE.md"`
}

function checkConfig(scenario: Scenario, system: System) {
  const { cluster = {}, requires } = scenario
  const { config, raftMultiplier: configured } = system.cluster
  if (config === undefined) return undefined
  const { settings, raftMultiplier, monitoring } = cluster
  if (settings !== undefined) {
    return `tests a server configuration of its own, not ${config.file}. Run it in a project without server.config`
  }
  if (requires?.includes('standbyReads') && disablesStandbyReads(config)) {
    return `needs standbys that serve reads, and ${config.file} has disable_standby_reads = true`
  }
  if (raftMultiplier !== undefined && raftMultiplier !== configured) {
    return `needs performance_multiplier = ${raftMultiplier}, and ${config.file} has ${configured}`
  }
  const keyId = findSettingValue(findAutoUnseal(config), 'kms_key_id') ?? ''
  // The sandbox always gives its servers an alias.
  const movesAlias = listBuiltInProcedures(scenario, system.runbook).includes('rotate-kms-key')
  if (movesAlias && /:key\/|^(mrk-)?[\da-f-]{32,36}$/.test(keyId)) {
    return `runs the built-in procedure rotate-kms-key, which points an alias at a new key, and ${config.file} names its KMS key by the ID. Name the key by an alias`
  }
  // The ID of a multi-Region key begins with `mrk-`. An alias does not show what it points to.
  if (cluster.secondRegion && /:key\/(?!mrk-)|^[\da-f-]{36}$/.test(keyId)) {
    return `needs a multi-Region KMS key, and the key in ${config.file} exists in one region only, so no server in another region can open a backup`
  }
  if (monitoring !== undefined && !hasMetrics(config)) {
    return `needs metrics for Prometheus, and ${config.file} has none. Add to it: telemetry { prometheus_retention_time = "24h" }`
  }
  return undefined
}

function checkAlerts(name: string, scenario: Scenario, { project, cluster: { alerts } }: System) {
  const { cluster } = scenario
  if (alerts === undefined || cluster?.monitoring === undefined) return undefined
  const { withinMs, rules } = alerts
  if (cluster.alerts !== undefined) return 'tests alert rules of its own, not those of alerts.rules'
  const unread = listFaults(scenario)
    .flatMap(({ kind, settings }) => kind.getMetric?.(settings) ?? [])
    .find((metric) => !rules.includes(metric))
  if (unread !== undefined) return `changes the metric ${unread}, which none of your rules reads`
  const wanted = listObjectives(scenario).flatMap((each) =>
    each.kind === 'alert' ? each.alert : [],
  )
  const hasEntry = Object.hasOwn(project.alerts?.scenarios ?? {}, name)
  if (hasEntry && new Set(wanted).size > 1) {
    return 'names several alerts itself; remove its entry from alerts.scenarios'
  }
  if (hasEntry || wanted.every((alert) => Object.hasOwn(withinMs, alert))) return undefined
  return `needs to know which of your alerts has to fire. Add to alerts.scenarios in ${project.file}: "${name}": ALERT, with one of ${Object.keys(withinMs).join(', ')}`
}
