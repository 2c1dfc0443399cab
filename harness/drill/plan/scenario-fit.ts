/** Whether a scenario applies to a project and a target. One that does not is never run or passed. */

import { disablesStandbyReads, hasMetrics, multiplierOf } from '../../cluster/vault/user-config.ts'
import { nearest } from '../../lib/nearest.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { whyNoTls } from '../../project/network.ts'
import { type Project, siteNamesOf } from '../../project/project.ts'
import { runbookOf } from '../../runbook/user-runbook.ts'
import { TARGETS, targetOf } from '../../sandbox/targets.ts'
import type { Product, UserAlerts, UserConfig } from '../../verdict/record/plan.ts'
import { describeNotApplicable } from '../../verdict/record/run-header.ts'
import type { Scenario } from '../scenario.ts'
import { minNodesOf, nodeCountOf } from './cluster-size.ts'
import { misfitOfGuest } from './guest-fit.ts'
import { missingOn } from './needs.ts'
import { applicationsIn, judgesApplications } from './plan-applications.ts'
import { whySealDoesNotFit, withSealOf } from './seal.ts'
import type { UserInputs } from './user-inputs.ts'

/** What a scenario would run on. */
export type Subject = UserInputs & {
  readonly project: Project
  /** Missing: they are not chosen yet. */
  readonly products?: readonly Product[]
}

export type Misfit = {
  /** The end of a sentence that begins with the scenario's name. */
  readonly why: string
  /** The option with which it would run. */
  readonly wayOut?: string | undefined
}

/**
 * Why a scenario does not apply to the target, product, size, seal, site, configuration or alerts.
 * `undefined`: it applies. Nothing is added to the user's files to make it fit.
 */
export function findMisfit(name: string, scenario: Scenario, subject: Subject): Misfit | undefined {
  const { config, alerts, project } = subject
  const why =
    whySealDoesNotFit(scenario, withSealOf(config, project)) ??
    (config && whyConfigDoesNotFit(scenario, config)) ??
    (alerts && whyAlertsDoNotFit(name, scenario, project, alerts))
  return (
    misfitOfGuest(scenario, targetOf(subject.ofTarget ?? {}), project) ??
    misfitOfTarget(scenario, subject) ??
    misfitOfProduct(scenario, subject) ??
    misfitOfSize(scenario, subject) ??
    misfitOfSite(scenario, project) ??
    misfitOfService(scenario, subject) ??
    misfitOfApplications(name, scenario, project) ??
    (why === undefined ? undefined : { why })
  )
}

/** The error for scenarios that were asked for by name. */
export function explainMisfit(scenarios: readonly string[], { why, wayOut }: Misfit): string {
  return `${describeNotApplicable({ scenarios, why })}. ${wayOut ?? './drill list shows which scenarios apply'}`
}

function misfitOfTarget(scenario: Scenario, { ofTarget, project }: Subject): Misfit | undefined {
  const target = targetOf(ofTarget ?? {})
  const runbook = runbookOf(project)
  const missing = missingOn(target, scenario, runbook)
  if (missing === undefined) return undefined
  const other = TARGETS.find((each) => !missingOn(each, scenario, runbook))
  const wayOut = other && `Run it with --on ${other.name}`
  return { why: `needs what ${target.title} lacks: ${missing}`, wayOut }
}

function misfitOfProduct({ product }: Scenario, { products }: Subject): Misfit | undefined {
  if (product === undefined || products === undefined || products.includes(product))
    return undefined
  return { why: `runs only on ${product}`, wayOut: `Run it with --product ${product}` }
}

/** A cluster of three grows for a scenario about five. A single node would become another system. */
function misfitOfSize(scenario: Scenario, subject: Subject): Misfit | undefined {
  if (nodeCountOf(subject.project, subject) > 1) return undefined
  const needed = minNodesOf(scenario)
  return needed > 1 ? { why: `needs at least ${needed} nodes, and your cluster has 1` } : undefined
}

function misfitOfSite({ needsTls }: Scenario, project: Project): Misfit | undefined {
  const lacking = needsTls && whyNoTls(siteNamesOf(project))
  return lacking ? { why: `needs TLS, and ${lacking}` } : undefined
}

function misfitOfService({ needsService }: Scenario, subject: Subject): Misfit | undefined {
  if (needsService === undefined) return undefined
  const { service } = targetOf(subject.ofTarget ?? {}).namesOf(siteNamesOf(subject.project))
  const { restart, restartSec, startLimitBurst, startLimitIntervalSec } = service
  if (restart === 'no') return { why: 'needs automatic restarts, and site.service.restart is no' }
  // A server takes about 2 s to fail.
  const hitsLimit =
    startLimitBurst > 0 && startLimitBurst * (restartSec + 2) < startLimitIntervalSec
  if (needsService === 'restart' || hitsLimit) return undefined
  return { why: 'needs a server that hits its start limit, and with site.service none does' }
}

function misfitOfApplications(name: string, scenario: Scenario, project: Project) {
  if (!judgesApplications(scenario) || applicationsIn(name, scenario, project).applications) {
    return undefined
  }
  const wayOut = 'Add one below "applications" in the project file: see docs/applications.md'
  return { why: 'needs an application of the project', wayOut }
}

function whyConfigDoesNotFit(
  { cluster = {}, readsAtStandbys }: Scenario,
  config: UserConfig,
): string | undefined {
  const { settings, raftMultiplier, monitoring } = cluster
  if (settings !== undefined) {
    return `tests a server configuration of its own, not ${config.file}. Run it in a project without server.config`
  }
  if (readsAtStandbys && disablesStandbyReads(config)) {
    return `needs standbys that serve reads, and ${config.file} has disable_standby_reads = true`
  }
  if (raftMultiplier !== undefined && raftMultiplier !== multiplierOf(config)) {
    return `needs performance_multiplier = ${raftMultiplier}, and ${config.file} has ${multiplierOf(config)}`
  }
  if (monitoring !== undefined && !hasMetrics(config)) {
    return `needs metrics for Prometheus, and ${config.file} has none. Add to it: telemetry { prometheus_retention_time = "24h" }`
  }
  return undefined
}

function whyAlertsDoNotFit(
  name: string,
  { cluster, objectives, fault = [], metrics = [] }: Scenario,
  project: Project,
  { withinMs, rules }: UserAlerts,
): string | undefined {
  if (cluster?.monitoring === undefined) return undefined
  if (cluster.alerts !== undefined) return 'tests alert rules of its own, not those of alerts.rules'
  const unread = [fault]
    .flat()
    .flatMap(({ kind, settings }) => kind.metricOf?.(settings) ?? [])
    .concat(metrics)
    .find((metric) => !rules.includes(metric))
  if (unread !== undefined) return `changes the metric ${unread}, which none of your rules reads`
  const wanted = objectives.flatMap((each) => (each.kind === 'alert' ? each.alert : []))
  const hasEntry = Object.hasOwn(project.alerts?.scenarios ?? {}, name)
  if (hasEntry && new Set(wanted).size > 1) {
    return 'names several alerts itself; remove its entry from alerts.scenarios'
  }
  if (hasEntry || wanted.every((alert) => Object.hasOwn(withinMs, alert))) return undefined
  return `needs to know which of your alerts has to fire. Add to alerts.scenarios in ${project.file}: "${name}": ALERT, with one of ${Object.keys(withinMs).join(', ')}`
}

/**
 * @param scenarios the names of all scenarios
 * @throws {WrongInput} for an entry of `alerts.scenarios` with an unknown scenario or alert
 */
export function checkAlertEntries(
  project: Project,
  scenarios: readonly string[],
  { withinMs }: UserAlerts,
): void {
  for (const [scenario, alert] of Object.entries(project.alerts?.scenarios ?? {})) {
    const place = project.placeOf(['alerts', 'scenarios', scenario])
    if (!scenarios.includes(scenario)) {
      const [near] = nearest(scenario, scenarios)
      const wayOut = near ? `did you mean "${near}"?` : '"./drill list" shows all'
      throw new WrongInput(`${place}: there is no scenario "${scenario}"; ${wayOut}`)
    }
    if (!Object.hasOwn(withinMs, alert)) {
      throw new WrongInput(
        `${place}: ${project.alerts?.rules} has no alert "${alert}" that reads metrics of Vault; choose one of ${Object.keys(withinMs).join(', ')}`,
      )
    }
  }
}
