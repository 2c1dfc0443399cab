import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { parseDocument } from 'yaml'
import { readAlerts } from '../cluster/user-alerts.ts'
import type { Engine } from '../docker/engine.ts'
import { checkRules, checkServerInput, type Refusal } from '../images/check-input.ts'
import type { Image, ImageRef } from '../images/images.ts'
import { seconds } from '../lib/time.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Project } from '../project/project.ts'
import type {
  KubernetesOptions,
  Product,
  Replacement,
  UserAlerts,
  UserConfig,
} from '../record/plan.ts'
import { adaptValues, builtInValues, isAddress, TARGETS } from '../targets/index.ts'
import { NO_MLOCK } from '../vault/adapt-config.ts'
import { products } from '../vault/products.ts'
import { readUserConfig, settingIn, settingsAt } from '../vault/user-config.ts'

/** The user's files that a run uses. */
export type UserPaths = {
  readonly config?: string | undefined
  readonly policies?: string | undefined
  readonly alerts?: string | undefined
  /** `alerts.labels` of the project. */
  readonly labels?: UserAlerts['labels'] | undefined
  readonly on?: string | undefined
  readonly values?: string | undefined
  readonly chart?: string | undefined
  /** `auto`: the user has chosen none. */
  readonly product?: string | undefined
}

/** The contents of the user's files. */
export type UserInputs = {
  /** Missing: the default target. */
  readonly target?: string | undefined
  readonly config?: UserConfig | undefined
  /** By name. */
  readonly policies?: Readonly<Record<string, string>> | undefined
  readonly alerts?: UserAlerts | undefined
  readonly kubernetes?: KubernetesOptions | undefined
  /** What was changed in reading them. A configuration changes only when its cluster is known. */
  readonly replacements?: Readonly<Record<'values' | 'alerts', readonly Replacement[] | undefined>>
}

/** What a project chooses for one command, with the options that override the file. */
export type Setup = UserPaths & {
  readonly product: Product | 'both' | 'auto'
  readonly version: string | undefined
}

/** `server.config` is for Docker. In Kubernetes, the Helm values hold the configuration. */
export function setupOf(
  { server, alerts, targets }: Project,
  options: {
    readonly product?: Setup['product'] | undefined
    readonly vaultVersion?: string | undefined
    readonly on?: string | undefined
  },
): Setup {
  const { product: asked = 'auto', vaultVersion } = options
  const on = options.on === TARGETS[0].name ? undefined : options.on
  const product = asked === 'auto' ? (server.product ?? asked) : asked
  // The products number their releases independently.
  const isSameProduct = product === (server.product ?? product)
  return {
    product,
    version: vaultVersion ?? (isSameProduct ? server.version : undefined),
    policies: server.policies,
    ...(on === undefined
      ? { config: server.config, alerts: alerts?.rules, labels: alerts?.labels }
      : { on, values: targets.kubernetes.values, chart: targets.kubernetes.chart }),
  }
}

/** @throws {WrongInput} when a file is not there, or has nothing that the drill can use. */
export function readUserInputs(paths: UserPaths): UserInputs {
  const { config, policies, alerts, on, values, chart, product } = paths
  for (const path of [config, policies, alerts, values]) {
    if (path !== undefined && !existsSync(path)) throw new WrongInput(`there is no ${path}`)
  }
  // Without a choice, they would be tested on Vault.
  const ofOpenbao = [config, values, alerts].find(
    (path) => path !== undefined && /^[^#\n]*openbao/im.test(readFile(path, String)),
  )
  if (product === 'auto' && ofOpenbao !== undefined) {
    throw new WrongInput(`${ofOpenbao} names OpenBao: set server.product to openbao or vault`)
  }
  if (/^https?:\/\/[^/]*@/.test(chart ?? '')) {
    throw new WrongInput(
      'the address in targets.kubernetes.chart has a password, and each run would keep it; name a folder: helm pull --untar',
    )
  }
  if (chart !== undefined && !isAddress(chart)) checkChart(chart, product)
  const adapted = on && values ? readFile(values, adaptValues) : undefined
  const rules = alerts
    ? readFile(alerts, (text) => readAlerts(text, alerts, paths.labels))
    : undefined
  return {
    ...(on && {
      target: on,
      kubernetes: { values: builtInValues(), ...adapted?.kubernetes, chart },
    }),
    config: config ? readFile(config, readUserConfig) : adapted?.config,
    policies: policies === undefined ? undefined : readPolicies(policies),
    alerts: rules?.alerts,
    replacements: { values: adapted?.replacements, alerts: rules?.replacements },
  }
}

/**
 * In Kubernetes, all names follow from the names of the chart and of the product.
 * @throws {WrongInput} unless the folder has the official chart of this product
 */
function checkChart(folder: string, product: string | undefined): void {
  const file = `${folder}/Chart.yaml`
  const name = existsSync(file)
    ? readFile(file, (text) => parseDocument(text).get('name'))
    : undefined
  if (!Object.keys(products).some((each) => each === name)) {
    throw new WrongInput(
      `${folder} is no folder with the official chart of Vault or OpenBao. This makes one: helm pull hashicorp/vault --untar`,
    )
  }
  if (name !== product) {
    throw new WrongInput(`${folder} has the chart of ${name}; set server.product to ${name}`)
  }
}

/** @throws {WrongInput} unless the repository of a chart responds, and has one for each product */
export async function checkRepository(
  address: string,
  wanted: readonly { readonly product: Product }[],
): Promise<void> {
  const index = `${address.replace(/\/$/, '')}/index.yaml`
  const text = await fetch(index, { signal: AbortSignal.timeout(seconds(30)) })
    .then((response) => response.text())
    .catch((error) => {
      throw new WrongInput(`${index} is unreachable: ${messageOf(error.cause ?? error)}`)
    })
  const missing = wanted.find(({ product }) => !new RegExp(`^ *"?${product}"?:`, 'm').test(text))
  if (missing === undefined) return
  throw new WrongInput(
    `${index} has no chart "${missing.product}"; change targets.kubernetes.chart or server.product`,
  )
}

function readFile<T>(path: string, read: (text: string, path: string) => T): T {
  if (!existsSync(path)) throw new WrongInput(`there is no ${path}`)
  if (statSync(path).isDirectory()) throw new WrongInput(`${path} is a folder; name a file`)
  try {
    return read(readFileSync(path, 'utf8'), path)
  } catch (error) {
    if (isBug(error)) throw error
    throw new WrongInput(`${path}: ${messageOf(error)}`)
  }
}

function readPolicies(path: string): Readonly<Record<string, string>> {
  const files = statSync(path).isDirectory()
    ? readdirSync(path, { recursive: true, encoding: 'utf8' }).map((file) => join(path, file))
    : [path]
  const policies = files
    // Terraform keeps its own files in hidden folders.
    .filter((file) => file.endsWith('.hcl') && !/(^|\/)\./.test(relative(path, file)))
    .map((file) => {
      const name = (relative(path, file) || basename(file)).slice(0, -'.hcl'.length)
      return [name.replaceAll('/', '-'), readFile(file, String)] as const
    })
  if (policies.length === 0) throw new WrongInput(`${path} has no policy: a file NAME.hcl for each`)
  return Object.fromEntries(policies)
}

/**
 * Lets the programs that will read them check configuration, policies and alerts, before a cluster
 * starts.
 * @throws {WrongInput} with the line and the program's message.
 */
export async function checkUserInputs(
  engine: Engine,
  images: { readonly servers: readonly Image[]; readonly monitoring?: ImageRef | undefined },
  inputs: UserInputs,
  paths: UserPaths,
  signal?: AbortSignal,
): Promise<void> {
  if (inputs.alerts && images.monitoring) {
    const says = await checkRules(engine, images.monitoring, inputs.alerts.rules)
    if (says !== undefined) throw refusedAlerts(says, paths.alerts ?? '')
  }
  if (inputs.config === undefined && inputs.policies === undefined) return
  for (const product of ['vault', 'openbao'] as const) {
    const image = images.servers.find(({ name }) => name === product)
    if (image === undefined) continue
    const { config, policies, kubernetes } = inputs
    const input =
      kubernetes && config
        ? { config: asInChart(config), policies, isComplete: false }
        : { config, policies }
    const refusal = await checkServerInput(engine, product, image, input, signal)
    if (refusal !== undefined) {
      const what = nameRefused(refusal, config)
      throw new WrongInput(`${products[product].title} refuses ${what}: ${refusal.says}`)
    }
  }
}

function refusedAlerts(says: string, file: string): WrongInput {
  const [, alert = ''] = /rule \d+, "([^"]+)"/.exec(says) ?? []
  const lines = readFileSync(file, 'utf8').split('\n')
  const line = lines.findIndex((each) => alert !== '' && each.includes(`alert: ${alert}`)) + 1
  return new WrongInput(`Prometheus refuses ${line ? `line ${line} of ` : ''}${file}: ${says}`)
}

/** The charts add `disable_mlock` to a configuration that lacks it. */
const asInChart = (config: UserConfig): UserConfig =>
  settingsAt(config, NO_MLOCK.name).length > 0
    ? config
    : { ...config, settings: [...config.settings, NO_MLOCK] }

/** `line 12 of vault.hcl, max_lease_ttl`, or `the policy trading`. */
function nameRefused({ policy, says }: Refusal, config: UserConfig | undefined): string {
  if (policy !== undefined || config === undefined) return `the policy ${policy}`
  const setting = settingIn(config, says)
  return setting?.line ? `line ${setting.line} of ${config.file}, ${setting.name}` : config.file
}
