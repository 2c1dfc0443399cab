import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import type { ServerFiles, Servers } from '../../cluster/target.ts'
import { readAlerts } from '../../cluster/user-alerts.ts'
import { NO_MLOCK } from '../../cluster/vault/adapt-config.ts'
import { products } from '../../cluster/vault/products.ts'
import { settingIn, settingsAt } from '../../cluster/vault/user-config.ts'
import { readFile } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import type { Project } from '../../project/project.ts'
import type { Engine } from '../../sandbox/engine/engine.ts'
import { checkRules, checkServerInput, type Refusal } from '../../sandbox/images/check-input.ts'
import type { Image, ImageRef } from '../../sandbox/images/images.ts'
import { TARGETS, targetNamed } from '../../sandbox/targets.ts'
import type {
  ClusterOptions,
  Product,
  Replacement,
  UserAlerts,
  UserConfig,
} from '../../verdict/record/plan.ts'

/** The user's files that a run uses. */
export type UserPaths = ServerFiles & {
  readonly policies?: string | undefined
  /** Missing: the default target. */
  readonly on?: string | undefined
  /** `auto`: the user has chosen none. */
  readonly product?: string | undefined
}

/** The contents of the user's files. */
export type UserInputs = {
  /** The target, and what it has read of the files. Missing: the default target. */
  readonly ofTarget?: Servers['options'] & Pick<ClusterOptions, 'target'>
  readonly config?: UserConfig | undefined
  /** By name. */
  readonly policies?: Readonly<Record<string, string>> | undefined
  readonly alerts?: UserAlerts | undefined
  /** What was changed in reading them. A configuration changes only when its cluster is known. */
  readonly replacements?: Readonly<Record<'values' | 'alerts', readonly Replacement[] | undefined>>
}

/** What a project chooses for one command, with the options that override the file. */
export type Setup = UserPaths & {
  readonly product: Product | 'both' | 'auto'
  readonly version: string | undefined
}

/** The target chooses which of the project's files describe the servers. */
export function setupOf(
  project: Project,
  options: {
    readonly product?: Setup['product'] | undefined
    readonly vaultVersion?: string | undefined
    readonly on?: string | undefined
  },
): Setup {
  const { product: asked = 'auto', vaultVersion, on } = options
  const { server } = project
  const product = asked === 'auto' ? (server.product ?? asked) : asked
  // The products number their releases independently.
  const isSameProduct = product === (server.product ?? product)
  return {
    product,
    version: vaultVersion ?? (isSameProduct ? server.version : undefined),
    policies: server.policies,
    on,
    ...targetNamed(on).filesOf(project),
  }
}

/** @throws {WrongInput} when a file is not there, or has nothing that the drill can use. */
export function readUserInputs(paths: UserPaths): UserInputs {
  const { config, policies, alerts, on, values, product } = paths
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
  const target = targetNamed(on)
  const servers = target.read(paths, product)
  const rules = alerts
    ? readFile(alerts, (text) => readAlerts(text, alerts, paths.labels))
    : undefined
  return {
    ofTarget: { ...(target !== TARGETS[0] && { target: target.name }), ...servers.options },
    config: servers.config,
    policies: policies === undefined ? undefined : readPolicies(policies),
    alerts: rules?.alerts,
    replacements: { values: servers.replacements, alerts: rules?.replacements },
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
    const { config, policies } = inputs
    const input =
      targetNamed(paths.on).completesConfig && config
        ? { config: withMlock(config), policies, isComplete: false }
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

/** Such a target adds `disable_mlock` to a configuration that lacks it. */
const withMlock = (config: UserConfig): UserConfig =>
  settingsAt(config, NO_MLOCK.name).length > 0
    ? config
    : { ...config, settings: [...config.settings, NO_MLOCK] }

/** `line 12 of vault.hcl, max_lease_ttl`, or `the policy trading`. */
function nameRefused({ policy, says }: Refusal, config: UserConfig | undefined): string {
  if (policy !== undefined || config === undefined) return `the policy ${policy}`
  const setting = settingIn(config, says)
  return setting?.line ? `line ${setting.line} of ${config.file}, ${setting.name}` : config.file
}
