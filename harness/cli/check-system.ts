/** Finds mistakes in the user's project and files before a cluster starts. */

import { dirname } from 'node:path'
import chalk from 'chalk'
import { NO_MLOCK } from '../cluster/vault/adapt-config.ts'
import { products, type Release } from '../cluster/vault/products.ts'
import {
  describeMissingSealPlugin,
  describeSelfInitialization,
  formatWeaknesses,
  listWeaknesses,
} from '../cluster/vault/weaknesses.ts'
import { inspectScript } from '../drill/load/inspect.ts'
import { computeRampMs } from '../drill/load/options.ts'
import { hashScript } from '../drill/load/script-files.ts'
import { planThresholds } from '../drill/load/thresholds.ts'
import { type Catalogue, readCatalogue } from '../drill/plan/catalogue.ts'
import { chooseScript } from '../drill/plan/plan-load.ts'
import { findSkipReason } from '../drill/plan/skip-reasons.ts'
import {
  type CheckedScript,
  type Overrides,
  resolveSystem,
  type System,
} from '../drill/plan/system.ts'
import type { Plan } from '../drill/record/plan.ts'
import { pickImages, type RunImages } from '../drill/suite/clusters.ts'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { suggestName } from '../lib/nearest.ts'
import { AS_WRITTEN, readUserText } from '../lib/read-file.ts'
import { say } from '../lib/say.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { describeMissingStore, findContradictions, type Project } from '../project/project.ts'
import { findMentionedSetting, findSettings, listListeners } from '../project/user-config.ts'
import { addNamedFiles, readIfFile } from '../runbook/files.ts'
import { resolveFaultyRunbook } from '../runbook/user-runbook.ts'
import { connectEngine, type Engine } from '../sandbox/engine/engine.ts'
import { checkRules, checkServerInput, type Refusal } from '../sandbox/images/check-input.ts'
import { explainRefusal, formatImageRelease } from '../sandbox/images/check-upgrade.ts'
import {
  findLocalImage,
  type Image,
  type ImageRef,
  resolveRelease,
} from '../sandbox/images/images.ts'
import { resolveAmounts } from '../sandbox/synthetic/count.ts'
import type { UserConfig } from '../spec/cluster-options.ts'
import { print } from './print.ts'

/**
 * Resolves the system under test and its data. Warns about settings that a sandbox cannot apply.
 */
export async function readSystem(written: Project, overrides: Overrides): Promise<System> {
  const data = overrides.data ?? resolveAmounts(written)
  const system = resolveSystem(written, overrides, data, resolveFaultyRunbook)
  const { project } = system
  const warnings = findContradictions(project).concat(
    describeMissingStore(project) ?? [],
    checkDefaultTarget(system) ?? [],
  )
  for (const line of warnings) say(`${chalk.yellow('warning')} ${line}`)
  return system
}

/**
 * Returns a warning if the default target leaves out the only file that describes the servers.
 * @throws {WrongInput} if the project's procedures are written for Kubernetes too
 */
function checkDefaultTarget({ project, overrides, runbook }: System): string | undefined {
  const { values } = project.targets.kubernetes
  if (overrides.on !== undefined || values === undefined || project.server.config) return undefined
  const says = `in Docker, ${values} is not tested: add --on kubernetes, or --on docker for our example servers`
  const texts = Object.values(runbook.procedures).flatMap(({ path, run }) =>
    run ? addNamedFiles([run.command], dirname(path)) : (readIfFile(path) ?? []),
  )
  if (!texts.some((text) => /\b(kubectl|helm) |^kind: (Cron)?Job\b/m.test(text))) return says
  throw new WrongInput(`your procedures are for Kubernetes, and ${says}`)
}

/** Returns the release that a plan has if no container engine is asked for its images. */
export function assumeRelease({
  product: asked,
  version,
}: Pick<Overrides, 'product'> & Pick<System, 'version'>): Release {
  const product = asked === 'openbao' ? 'openbao' : 'vault'
  return { product, version: resolveRelease(product, version) }
}

/** Warns of the known weaknesses of the servers' settings, if their scenario applies. */
export async function printWeaknesses(system: System): Promise<void> {
  const { cluster, product, version, target, overrides } = system
  const servers = { ...cluster, product, version, values: target.getValues?.(cluster) }
  const { scenarios } = await readCatalogue([])
  // Missing telemetry or alert entries make a scenario wait for a correction, and hide no warning.
  const lenient = { ...system, cluster: { ...cluster, config: undefined, alerts: undefined } }
  const on = cluster.target ? ` --on ${cluster.target}` : ''
  const secondCluster = cluster.nodes > 1 && describeSelfInitialization(cluster.config)
  for (const text of [secondCluster, describeMissingSealPlugin(servers)]) {
    if (text) print(`${chalk.yellow('warning')} ${text}.`)
  }
  const testable = listWeaknesses(servers).filter(({ scenario: command }) => {
    const [name = ''] = command.split(' ')
    const scenario = scenarios.get(name)
    return scenario !== undefined && !findSkipReason(name, scenario, lenient)
  })
  // An agent on the host can scrape a loopback listener, which the drill's Prometheus cannot reach.
  const hasOpenMetrics =
    cluster.config && listListeners(cluster.config).some((it) => it.showsMetrics)
  const shown = testable
    .filter(
      ({ remedy }) => !(hasOpenMetrics && remedy?.startsWith('unauthenticated_metrics_access')),
    )
    // A quick run replaces the Raft timing, and its caveats state the value that it uses.
    .map((each) =>
      overrides.quick && each.text.startsWith('performance_multiplier')
        ? { ...each, text: `without --quick, ${each.text}` }
        : each,
    )
  for (const line of formatWeaknesses(shown, on)) print(`${chalk.yellow('warning')} ${line}`)
}

/** @throws {WrongInput} if `alerts.scenarios` names an unknown scenario or alert */
export function checkAlertEntries({ project, cluster }: System, scenarios: string[]): void {
  if (cluster.alerts === undefined) return
  const { withinMs } = cluster.alerts
  for (const [scenario, alert] of Object.entries(project.alerts?.scenarios ?? {})) {
    const place = project.citeKey(['alerts', 'scenarios', scenario])
    if (!scenarios.includes(scenario)) {
      const hint = suggestName(scenario, scenarios, '"vault-drill list" shows all')
      throw new WrongInput(`${place}: there is no scenario "${scenario}"; ${hint}`)
    }
    if (!Object.hasOwn(withinMs, alert)) {
      throw new WrongInput(
        `${place}: ${project.alerts?.rules} has no alert "${alert}" that a drill can test. Choose an alert that reads Vault metrics: ${Object.keys(withinMs).join(', ')}`,
      )
    }
  }
}

/** Runs {@link checkFiles} for a dry run, with only the images that this host already has. */
export async function checkFilesOffline(system: System, hasMonitoring: boolean) {
  const { product, version, cluster } = system
  const hasAlerts = hasMonitoring && cluster.alerts !== undefined
  if (!cluster.config && !cluster.policies && !hasAlerts) return
  const engine = await connectEngine().catch(() => undefined)
  const vault = engine && product !== 'openbao' && (await findLocalImage(engine, 'vault', version))
  const server = vault || (engine && (await findLocalImage(engine, 'openbao', version)))
  const monitoring = engine && hasAlerts ? await findLocalImage(engine, 'monitoring') : undefined
  if (engine) await checkFiles(engine, { servers: server ? [server] : [], monitoring }, system)
  const missing = [
    ...(server ? [] : [product === 'openbao' ? product : 'vault']),
    ...(hasAlerts && !monitoring ? ['monitoring'] : []),
  ]
  if (missing.length > 0) {
    print(
      `Not all of your files were checked: images are missing on this host. Get them: vault-drill images get ${missing.join(' ')}`,
    )
  }
}

/**
 * Validates the configuration and policies with the real server, and the rules with Prometheus.
 * @throws {WrongInput} with the line and the program's message
 */
export async function checkFiles(
  engine: Engine,
  images: { readonly servers: readonly Image[]; readonly monitoring?: ImageRef | undefined },
  { target, files, cluster: { alerts, config, policies } }: System,
  signal?: AbortSignal,
): Promise<void> {
  if (alerts && images.monitoring) {
    const says = await checkRules(engine, images.monitoring, alerts.rules)
    if (says !== undefined) throw buildRulesError(says, files.alerts ?? '')
  }
  if (config === undefined && policies === undefined) return
  const input =
    target.completesConfig && config
      ? { config: withMlock(config), policies, isComplete: false }
      : { config, policies }
  for (const product of ['vault', 'openbao'] as const) {
    const image = images.servers.find(({ name }) => name === product)
    const refusal = image && (await checkServerInput(engine, product, image, input, signal))
    if (refusal === undefined) continue
    const what = nameRefused(refusal, config)
    throw new WrongInput(`${products[product].title} refuses ${what}: ${refusal.says}`)
  }
}

function buildRulesError(says: string, file: string): WrongInput {
  const [, alert = ''] = /rule \d+, "([^"]+)"/.exec(says) ?? []
  const lines = readUserText(file).split('\n')
  const line = lines.findIndex((each) => alert !== '' && each.includes(`alert: ${alert}`)) + 1
  return new WrongInput(`Prometheus refuses ${line ? `line ${line} of ` : ''}${file}: ${says}`)
}

/** Adds `disable_mlock` if the configuration lacks it, as the Helm chart does. */
const withMlock = (config: UserConfig): UserConfig =>
  findSettings(config, NO_MLOCK.name).length > 0
    ? config
    : { ...config, settings: [...config.settings, NO_MLOCK] }

/** Names what the server rejected: `line 12 of vault.hcl, max_lease_ttl` or `the policy app`. */
function nameRefused({ policy, says }: Refusal, config: UserConfig | undefined): string {
  if (policy !== undefined || config === undefined) return `the policy ${policy}`
  const setting = findMentionedSetting(config, says)
  return setting?.line ? `line ${setting.line} of ${config.file}, ${setting.name}` : config.file
}

/**
 * Has k6 check the scripts of the scenarios, and returns the system with what their plans need. A
 * dry run may lack the image of k6, and then only says so.
 */
export async function checkScripts(
  system: System,
  chosen: Catalogue['scenarios'],
  signal?: AbortSignal,
): Promise<System> {
  const names = [...chosen.values()].flatMap(({ load }) => chooseScript(load, system.project) ?? [])
  if (names.length === 0) return system
  const engine = await connectEngine().catch(() => undefined)
  const image = engine && (await findLocalImage(engine, 'k6'))
  if (!engine || !image) {
    print('k6 scripts and their thresholds were not checked. Get k6: vault-drill images get k6')
  }
  const scripts = new Map<string, CheckedScript>()
  const refusedScripts = new Map<string, string>()
  for (const name of new Set(names)) {
    try {
      const sha256 = hashScript(name)
      if (!engine || !image) continue
      const options = await inspectScript(engine, image, name, { signal })
      const thresholds = planThresholds(`k6 script ${name}`, options)
      scripts.set(name, { sha256, rampMs: computeRampMs(options), thresholds })
    } catch (error) {
      if (!(error instanceof WrongInput)) throw error
      refusedScripts.set(name, error.message)
    }
  }
  return { ...system, scripts, refusedScripts }
}

/**
 * Validates the user's unmodified configuration with the newer release. The sandbox replaces
 * `disable_mlock` and the seal, so an upgrade could pass there and still fail in production.
 * @throws {WrongInput} with what to change before the upgrade
 */
export async function checkUpgrades(
  engine: Engine,
  images: RunImages,
  plans: readonly Plan[],
  config: string | undefined,
): Promise<void> {
  // Check only if all scenarios are upgrades. The user of a mixed suite may not plan to upgrade.
  if (config === undefined || plans.some(({ upgradeTo }) => upgradeTo === undefined)) return
  const text = readUserText(config, AS_WRITTEN)
  const pairs = new Map(
    plans.map((plan) => [`${plan.product} ${plan.version} ${plan.upgradeTo}`, plan]),
  )
  for (const { product, version, upgradeTo = version } of pairs.values()) {
    const image = pickImages({ product, version }, images).server
    const newer = pickImages({ product, version: upgradeTo }, images).server
    const release = formatImageRelease(newer)
    const refusal = await explainRefusal(engine, image, newer, text).catch((error) => {
      if (isBug(error)) throw error
      // The server may wait for a service that only the user's hosts can reach.
      say(`could not check whether ${release} accepts ${config}: ${getErrorMessage(error)}`)
    })
    if (refusal) throw new WrongInput(`${release} refuses ${config}: ${refusal}`)
  }
}
