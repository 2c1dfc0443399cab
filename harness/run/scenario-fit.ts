import { nearest } from '../lib/nearest.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Project } from '../project/project.ts'
import type { UserAlerts, UserConfig } from '../record/plan.ts'
import { hasMetrics, multiplierOf } from '../vault/user-config.ts'
import type { Scenario } from './scenario.ts'
import { whySealDoesNotFit, withSealOf } from './seal.ts'
import type { UserInputs } from './user-inputs.ts'

/**
 * Why a scenario cannot run with the user's seal, configuration or alerts, as the end of a sentence that
 * begins with its name. `undefined`: it can. Nothing is added to their files to make it fit.
 */
export const whyScenarioDoesNotFit = (
  name: string,
  scenario: Scenario,
  project: Project,
  { config, alerts }: UserInputs,
): string | undefined =>
  whySealDoesNotFit(scenario, withSealOf(config, project)) ??
  (config && whyConfigDoesNotFit(scenario, config)) ??
  (alerts && whyAlertsDoNotFit(name, scenario, project, alerts))

function whyConfigDoesNotFit({ cluster = {} }: Scenario, config: UserConfig): string | undefined {
  const { settings, raftMultiplier, monitoring } = cluster
  if (settings !== undefined) {
    return `tests a server configuration of its own, not ${config.file}. Run it in a project without server.config`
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
  { cluster, objectives, fault = [] }: Scenario,
  project: Project,
  { withinMs, rules }: UserAlerts,
): string | undefined {
  if (cluster?.monitoring === undefined) return undefined
  if (cluster.alerts !== undefined) return 'tests alert rules of its own, not those of alerts.rules'
  const unread = [fault]
    .flat()
    .flatMap(({ kind, settings }) => kind.metricOf?.(settings) ?? [])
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
