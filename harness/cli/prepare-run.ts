import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Command } from 'commander'
import { explainRefusal, titleOf } from '../backup/upgrade.ts'
import { chooseProduct, imagesOf, type RunImages, resolveClusterImages } from '../drill/clusters.ts'
import { DRILL } from '../drill/kind.ts'
import { rememberPlans, requireOwnPlans } from '../drill/own-runs.ts'
import { type Catalogue, readCatalogue } from '../drill/plan/catalogue.ts'
import { nodeCountOf } from '../drill/plan/cluster-size.ts'
import { applicationFilesOf, getApplicationImages } from '../drill/plan/plan-applications.ts'
import { scenariosRunning } from '../drill/plan/procedures.ts'
import { planScenarios } from '../drill/plan/resolve-plan.ts'
import { checkUserInputs, type Setup } from '../drill/plan/user-inputs.ts'
import { hostOf, type Job } from '../drill/run.ts'
import { RunFolder } from '../drill/run-folder.ts'
import type { Scenario } from '../drill/scenario.ts'
import { formatBytes } from '../lib/bytes.ts'
import {
  codeVersion,
  findChanged,
  hashInput,
  IMAGES,
  OURS,
  PROCEDURES,
} from '../lib/code-version.ts'
import { say } from '../lib/say.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { runbookOf } from '../runbook/user-runbook.ts'
import { connectEngine, type Engine, EngineMissing } from '../sandbox/engine/engine.ts'
import { sweep } from '../sandbox/engine/sweep.ts'
import { type ImageName, localImage, releaseOf } from '../sandbox/images/images.ts'
import { checkCapacity, resourcesOf, whyTooLarge } from '../sandbox/synthetic/capacity.ts'
import { targetNamed } from '../sandbox/targets.ts'
import { type Amounts, formatAmounts } from '../verdict/record/amounts.ts'
import type { Plan, Product } from '../verdict/record/plan.ts'
import { settingsOf } from '../verdict/record/run-header.ts'
import { checkTerminal } from './attend.ts'
import { filesIn, forProducts, readWanted, type Wanted } from './choose-scenarios.ts'
import { KINDS } from './kinds.ts'
import { print } from './print.ts'
import { listNotApplicable } from './print-verdict.ts'
import type { Options } from './run-options.ts'

/** All that a run needs before its first scenario starts. */
export type Work = {
  readonly engine: Engine
  readonly images: RunImages
  readonly folder: RunFolder
  readonly jobs: readonly Job[]
}

/** Plans a new run. @throws {WrongInput} before anything is pulled or started */
export async function prepareRun(
  names: readonly string[],
  options: Options,
  signal: AbortSignal,
): Promise<Work> {
  const { attended, shard } = options
  if (attended) checkTerminal()
  const asked = await readWanted(names, options)
  const engine = await openEngine()
  const { catalogue, setup } = asked
  const { version } = setup
  const products = await chooseProducts(engine, { ...options, ...setup }, signal)
  const applicable = forProducts(
    asked,
    products.map(({ product }) => product),
    names,
  )
  const wanted = { ...applicable, chosen: onThisEngine(engine, applicable) }
  const leftOut = applicable.chosen.filter((name) => !wanted.chosen.includes(name))
  await targetNamed(setup.on).checkOnline?.(setup, products)
  const seed = options.seed ?? randomBytes(4).toString('hex')
  const plans = planAll(wanted, products, seed, options)
  for (const { cluster } of plans) checkCapacity(cluster, resourcesOf(engine))
  const images = await resolveClusterImages(engine, plans, { ...options, version, signal })
  await getApplicationImages(engine, plans, { ...options, signal })
  await checkUserInputs(engine, images, wanted.userInputs, setup, signal)
  await checkUpgrades(engine, images, plans, setup.config)
  const header = {
    ...describeWhole(wanted, products, names, options),
    ...(shard[1] > 1 && { shard: { index: shard[0], count: shard[1] } }),
    ...(leftOut.length > 0 && { leftOut }),
    options: process.argv.slice(2),
    seed,
    host: hostOf(engine),
  }
  const name = options.sizes ? 'scale' : (header.suite ?? folderNameOf(plans))
  const folder = RunFolder.create(DRILL, options.out, name, header, plans)
  rememberPlans(folder.plans)
  return { engine, images, folder, jobs: jobsOf(folder.plans, catalogue) }
}

/** The name of the one scenario, or of the one file of all, or else `run`. */
export function folderNameOf(plans: readonly Plan[]): string {
  const about = new Set(plans.map(({ name }) => (plans.length > 1 ? name.split(':')[0] : name)))
  const [name = 'run'] = about.size === 1 ? about : []
  return name
}

/** The part of a header that is the same in all shards of a run. */
export function describeWhole(
  { project, setup, catalogue, suite, all, notApplicable, userInputs }: Wanted,
  servers: readonly Pick<Plan, 'product' | 'version'>[],
  names: readonly string[],
  options: Options,
) {
  const { config, policies, alerts, values, chart, version } = setup
  const { folder: runbook, procedures } = runbookOf(project)
  const { upgradeTo, repeat, attended } = options
  const { target } = userInputs.ofTarget ?? {}
  const files = { project: project.file, config, policies, runbook, alerts, values, chart }
  // A procedure may be outside the runbook's folder.
  const procedurePaths = Object.values(procedures).map(({ path }) => path)
  // The project's own folder also holds what changes during a run, such as the log of this command.
  const isProjectFolder = (path: string) => resolve(path) === resolve(dirname(project.file ?? '/'))
  const paths = [
    ...Object.values(files),
    ...procedurePaths,
    ...applicationFilesOf(project),
  ].flatMap((path) => (path && existsSync(path) && !isProjectFolder(path) ? path : []))
  const inputs = [OURS, PROCEDURES, IMAGES, ...project.scenarios, ...filesIn(names), ...paths]
  const limit = Object.entries(options.limit).sort().join(' ')
  return {
    // The same suite has other scenarios and times on another target.
    ...(suite !== undefined && { suite: target === undefined ? suite : `${suite}-${target}` }),
    selection: { scenarios: all, servers },
    ...(notApplicable.length > 0 && { notApplicable }),
    userScenarios: catalogue.userScenarios,
    ...(options.operator !== undefined && { operator: options.operator }),
    settings: settingsOf({
      ...files,
      version,
      upgradeTo,
      nodes: project.server.nodes,
      on: target,
      repeat,
      attended,
      limit,
      data: (options.sizes ?? [options.data]).map((each) => each && formatAmounts(each)).join(' '),
      bandwidth: options.bandwidth,
    }),
    code: codeVersion(),
    inputs: Object.fromEntries(inputs.map((name) => [name, hashInput(name) ?? ''])),
  }
}

/** Names the scenarios that this engine cannot run, and leaves them out. */
function onThisEngine(engine: Engine, wanted: Wanted): readonly string[] {
  const { catalogue, chosen, setup, project, userInputs } = wanted
  const free = resourcesOf(engine)
  const byObstacle = Map.groupBy(chosen, (name) => {
    const { cluster = {} } = catalogue.scenarios.get(name) ?? {}
    const nodes = cluster.secondRegion ? 3 : nodeCountOf(project, userInputs)
    return (
      targetNamed(setup.on).obstacle(engine, cluster) ?? whyTooLarge({ nodes, ...cluster }, free)
    )
  })
  const here = byObstacle.get(undefined) ?? []
  for (const [obstacle, names] of byObstacle) {
    if (obstacle === undefined) continue
    if (here.length === 0) throw new EngineMissing(obstacle)
    print(`Left out: ${names.join(', ')}. Why: ${obstacle}`)
  }
  return here
}

/**
 * Lets the newer release read the user's whole file. The drill has its own `disable_mlock` and
 * seal, so an upgrade could pass here, and stop every server in production.
 * @throws {WrongInput} with what to do before the upgrade
 */
async function checkUpgrades(
  engine: Engine,
  images: RunImages,
  plans: readonly Plan[],
  config: string | undefined,
): Promise<void> {
  // A mixed suite is no request for an upgrade.
  if (config === undefined || plans.some(({ upgradeTo }) => upgradeTo === undefined)) return
  const text = readFileSync(config, 'utf8')
  const pairs = new Map(
    plans.map((plan) => [`${plan.product} ${plan.version} ${plan.upgradeTo}`, plan]),
  )
  for (const { product, version, upgradeTo = version } of pairs.values()) {
    const image = imagesOf({ product, version }, images).server
    const newer = imagesOf({ product, version: upgradeTo }, images).server
    const refusal = await explainRefusal(engine, { version, image }, newer, text).catch((error) => {
      if (isBug(error)) throw error
      // It may wait for what only the user's hosts have.
      say(`could not check whether ${titleOf(newer)} accepts ${config}: ${messageOf(error)}`)
    })
    if (refusal) {
      throw new WrongInput(`${titleOf(newer)} refuses ${config}: ${refusal}`)
    }
  }
}

/** What a new run would do. Nothing is pulled, built or started. */
export async function planDry(names: readonly string[], options: Options): Promise<readonly Job[]> {
  const asked = await readWanted(names, options)
  const product = asked.setup.product === 'openbao' ? 'openbao' : 'vault'
  const wanted = forProducts(asked, [product], names)
  print(...listNotApplicable(wanted.notApplicable))
  await checkWithoutRun(wanted)
  nameUntested(wanted)
  const version = releaseOf(product, wanted.setup.version)
  const plans = planAll(wanted, [{ product, version }], 'any', { ...options, repeat: 1 })
  return jobsOf(plans, wanted.catalogue)
}

/** A dry run checks only the procedures of its scenarios, so it names the user's other ones. */
function nameUntested({ project, catalogue: { scenarios }, all }: Wanted): void {
  const untested = Object.keys(runbookOf(project).procedures).flatMap((procedure) => {
    const running = scenariosRunning(procedure, scenarios)
    if (running.length === 0 || running.some((name) => all.includes(name))) return []
    return `${procedure} (in ${running[0]})`
  })
  if (untested.length === 0) return
  say(
    `no chosen scenario runs these procedures of yours, so they are not checked: ${untested.join(', ')}`,
  )
}

/** Options that may be given with --resume, because they change no result. */
const WITH_RESUME = [
  'resume',
  'parallel',
  'failFast',
  'offline',
  'operator',
  'keep',
  'notify',
  'json',
]

/**
 * Opens a run that was stopped or killed. Scenarios, products, limits and all else that decides a
 * result come from its folder.
 * @throws {WrongInput} when something has changed since, or other options are given
 */
export async function reopenRun(
  path: string,
  names: readonly string[],
  options: Options,
  command: Command,
  signal: AbortSignal,
): Promise<Work> {
  const other = command.options.find((option) => {
    const key = option.attributeName()
    return command.getOptionValueSource(key) === 'cli' && !WITH_RESUME.includes(key)
  })
  const surplus = names[0] ?? other?.long
  if (surplus !== undefined) {
    throw new WrongInput(
      `${path} has its own scenarios and options; leave out ${surplus}: ./drill run --resume ${path}`,
    )
  }
  const folder = await RunFolder.resume(path, KINDS)
  requireOwnPlans(path, folder.plans)
  const [first] = folder.plans as [Plan]
  const { inputs = {} } = first.run ?? {}
  if (folder.plans.some(({ attended }) => attended)) checkTerminal()
  const changed = findChanged(inputs)
  if (changed !== undefined && hashInput(changed) === undefined) {
    throw new WrongInput(`there is no ${changed}; go to the folder in which the run was started`)
  }
  if (changed !== undefined) {
    throw new WrongInput(`${changed} has changed since ${path} was started; start a new run`)
  }
  const catalogue = await readCatalogue(filesIn(Object.keys(inputs)))
  const jobs = jobsOf(folder.plans, catalogue)
  const engine = await openEngine()
  for (const { cluster } of folder.plans) checkCapacity(cluster, resourcesOf(engine))
  const images = await resolveClusterImages(engine, folder.plans, { ...options, signal })
  await getApplicationImages(engine, folder.plans, { ...options, signal })
  return { engine, images, folder, jobs }
}

/** The products of a run, each with the release for all scenarios that do not choose one. */
export async function chooseProducts(
  engine: Engine,
  options: Pick<Setup, 'product' | 'version'> & Pick<Options, 'offline'>,
  signal: AbortSignal,
): Promise<readonly Pick<Plan, 'product' | 'version'>[]> {
  const { product: asked, version } = options
  const chosen = asked === 'auto' ? await chooseProduct(engine, { ...options, signal }) : asked
  const products: readonly Product[] = chosen === 'both' ? ['openbao', 'vault'] : [chosen]
  return products.map((product) => ({ product, version: releaseOf(product, version) }))
}

async function openEngine(): Promise<Engine> {
  const engine = await connectEngine()
  await sweep(engine.docker)
  return engine
}

/** Plans each scenario on each product and at each size, as often as wanted. */
export function planAll(
  { project, setup, catalogue: { scenarios }, chosen, userInputs, amounts }: Wanted,
  products: Parameters<typeof planScenarios>[2],
  seed: string,
  options: Options,
): readonly Plan[] {
  const { bandwidth, sizes } = options
  const planOnce = (each: string, synthetic: Amounts | undefined) =>
    planScenarios(scenarios, chosen, products, {
      seed: each,
      isVersionChosen: setup.version !== undefined,
      upgradeTo: options.upgradeTo,
      limits: options.limit,
      project,
      amounts: synthetic ?? amounts,
      bandwidth,
      attended: options.attended,
      userOptions: Object.entries({
        project: options.project,
        on: options.on,
        data: synthetic && formatAmounts(synthetic),
        bandwidth: bandwidth && `${bandwidth / 1000}kbit/s`,
      }).flatMap(([name, value]) => (value === undefined ? [] : `--${name} ${value}`)),
      ...userInputs,
    })
  // Each time makes other random choices.
  const seeds = Array.from({ length: options.repeat }, (_, i) =>
    i === 0 ? seed : `${seed}-${i + 1}`,
  )
  if (sizes === undefined) return seeds.flatMap((each) => planOnce(each, options.data))
  return sizes
    .flatMap((size) => seeds.flatMap((each) => planOnce(each, size)))
    .map((plan) => ({ ...plan, projectBytes: amounts?.bytes }))
}

/** Puts plans and the code of their scenarios together. */
export function jobsOf(plans: readonly Plan[], { scenarios }: Catalogue): readonly Job[] {
  const hasBoth = new Set(plans.map(({ product }) => product)).size > 1
  const sizeOf = ({ name, cluster: { synthetic } }: Plan) => {
    const isOther = (other: Plan) => other.cluster.synthetic?.bytes !== synthetic?.bytes
    const hasSizes = plans.some((other) => other.name === name && isOther(other))
    return hasSizes && formatBytes(synthetic?.bytes ?? 0)
  }
  return plans.map((plan) => ({
    plan,
    label: [plan.name, hasBoth && plan.product, sizeOf(plan)].filter(Boolean).join(' '),
    scenario: scenarios.get(plan.name) as Scenario,
  }))
}

/** For `--dry-run`: checks with the images that are on this host. */
async function checkWithoutRun({ userInputs, setup }: Wanted): Promise<void> {
  if (!userInputs.config && !userInputs.policies && !userInputs.alerts) return
  const engine = await connectEngine().catch(() => undefined)
  const find = (name: ImageName, version?: string) =>
    engine ? localImage(engine, name, version) : undefined
  const { product, version } = setup
  const vault = product === 'openbao' ? undefined : await find('vault', version)
  const server = vault ?? (await find('openbao', version))
  const monitoring = userInputs.alerts && (await find('monitoring'))
  const servers = server ? [server] : []
  if (engine) await checkUserInputs(engine, { servers, monitoring }, userInputs, setup)
  const missing = [
    ...(server ? [] : [product === 'openbao' ? product : 'vault']),
    ...(userInputs.alerts && !monitoring ? ['monitoring'] : []),
  ]
  if (missing.length > 0) {
    print(
      `Not all of your files were checked: images are missing on this host. Get them: ./drill images get ${missing.join(' ')}`,
    )
  }
}
