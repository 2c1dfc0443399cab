import { availableParallelism } from 'node:os'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'
import type { Release } from '../../cluster/vault/products.ts'
import { allOrNone } from '../../lib/all-or-none.ts'
import { say } from '../../lib/say.ts'
import type { Secret } from '../../lib/secret.ts'
import { hours } from '../../lib/time.ts'
import { type Engine, EngineMissing, getAvailableMemory } from '../../sandbox/engine/engine.ts'
import { removeRun } from '../../sandbox/engine/sweep.ts'
import { addTools } from '../../sandbox/images/assemble.ts'
import {
  type Image,
  ImageMissing,
  type ImageName,
  type ImageOptions,
  listPrograms,
  resolveImages,
} from '../../sandbox/images/images.ts'
import { resolveServerImage } from '../../sandbox/images/servers.ts'
import { getTarget, isReplaceable, replaceCluster, startAnyCluster } from '../../sandbox/targets.ts'
import type { Product } from '../../spec/product.ts'
import type { Program } from '../../verdict/record/record.ts'
import type { ScenarioState } from '../../verdict/record/run-file.ts'
import type { Verdict } from '../../verdict/record/verdict.ts'
import { resolveServer } from '../plan/releases.ts'
import type { System } from '../plan/system.ts'
import type { Plan } from '../record/plan.ts'
import type { Taken } from '../session/run-scenario.ts'

/** The images that every cluster needs besides the server image. */
export const STACK_IMAGES = ['localstack', 'toxiproxy', 'base', 'operator'] as const

export type RunImages = Readonly<Record<(typeof STACK_IMAGES)[number], Image>> &
  Readonly<Partial<Record<ImageName, Image>>> & {
    /** One image for each product and release, in the order of the plans. */
    readonly servers: readonly Image[]
    /** The operator's image for each list of `tools`, by the joined list. */
    readonly operators: Readonly<Record<string, Image>>
  }

/** Gets all images that these clusters need. */
export async function resolveClusterImages(
  engine: Engine,
  plans: readonly ClusterPlan[],
  options: ImageOptions,
): Promise<RunImages> {
  const clusters = plans.map(({ cluster }) => cluster)
  const parts: Readonly<Partial<Record<ImageName, boolean>>> = {
    awskms: plans.some(({ product }) => product === 'openbao'),
    k6: plans.some(({ load }) => load !== undefined),
    monitoring: clusters.some(({ monitoring }) => monitoring !== undefined),
    dns: clusters.some(({ secondRegion }) => secondRegion),
    database: clusters.some(({ database }) => database),
  }
  const ofTargets = clusters.flatMap(({ target }) => getTarget(target).images as ImageName[])
  const ofParts = (Object.keys(parts) as ImageName[]).filter((name) => parts[name])
  const wanted = [...STACK_IMAGES, ...ofParts, ...new Set(ofTargets)]
  const releases = plans.flatMap(({ product, version, upgradeTo = version }) => [
    { product, version },
    { product, version: upgradeTo },
  ])
  const different = new Map(releases.map((each) => [`${each.product} ${each.version}`, each]))
  const getServers = [...different.values()].map(
    ({ product, version }) =>
      (signal: AbortSignal) =>
        resolveServerImage(engine, product, { ...options, version, signal }),
  )
  const [images, ...servers] = await allOrNone(options.signal, [
    (signal) => resolveImages<ImageName>(engine, wanted, { ...options, signal }),
    ...getServers,
  ])
  const operators: Record<string, Image> = {}
  for (const { tools = [] } of clusters) {
    operators[tools.join()] ??= await addTools(engine, images.operator, tools, options.signal)
  }
  return { ...images, servers, operators }
}

/** Returns the images for a cluster that runs this release, and has these tools. */
export function pickImages(
  { product, version, cluster }: Release & Partial<Pick<Plan, 'cluster'>>,
  all: RunImages,
) {
  const server = all.servers.find((image) => image.name === product && image.version === version)
  if (server === undefined) throw new Error(`there is no image of ${product} ${version}`)
  const tools = cluster?.tools?.join()
  const operator = tools ? all.operators[tools] : all.operator
  if (operator === undefined) throw new Error(`there is no image with ${tools}`)
  return { ...all, server, operator }
}

/** Lists the binaries whose source can change the result of a scenario: its servers, and k6. */
export function listScenarioPrograms(plan: ClusterPlan, all: RunImages): readonly Program[] {
  const versions = [plan.version, plan.upgradeTo].filter((each) => each !== undefined)
  const servers = versions.map((version) => pickImages({ ...plan, version }, all).server)
  return listPrograms([...servers, plan.load && all.k6])
}

/**
 * Returns the products of a run, each with its default release.
 * @throws {EngineMissing} before any image is built, if the engine cannot run the target
 * @throws {WrongInput} before its image is pulled, if a release is not supported
 */
export async function chooseServers(
  engine: Engine,
  system: System,
  options: ImageOptions,
): Promise<readonly Release[]> {
  const { product: asked, target } = system
  const obstacle = target.obstacle?.(engine)
  if (obstacle !== undefined) throw new EngineMissing(obstacle)
  const chosen = asked === 'auto' ? await chooseProduct(engine, system, options) : asked
  const products: readonly Product[] = chosen === 'both' ? ['openbao', 'vault'] : [chosen]
  return products.map((product) => resolveServer(system, product))
}

/** Returns Vault if its image is available, and otherwise OpenBao. */
async function chooseProduct(
  engine: Engine,
  system: System,
  options: ImageOptions,
): Promise<Product> {
  const { version } = resolveServer(system, 'vault')
  try {
    // Get the other images in parallel, because each takes a minute on a new host.
    await resolveImages(engine, ['vault', ...STACK_IMAGES], { ...options, version })
    return 'vault'
  } catch (error) {
    if (!(error instanceof ImageMissing && error.image === 'vault')) throw error
    say(error.message)
    say(
      'vault-drill uses OpenBao instead. To require Vault, set server.product, or add --product vault.',
    )
    return 'openbao'
  }
}

/**
 * The cluster pool of a run. A cluster that is healthy after a scenario is reused. On a target that
 * is slow to start, a damaged cluster is reinstalled instead of removed.
 */
export class Clusters {
  readonly #engine: Engine
  readonly #run = `${process.pid.toString(36)}${Date.now().toString(36).slice(-5)}`
  readonly #images: RunImages
  readonly #signal: AbortSignal
  readonly #free: { readonly key: string; readonly cluster: Cluster }[] = []
  /** Damaged clusters whose infrastructure can host a new installation. */
  readonly #spoiled: Cluster[] = []
  readonly #names = new Set<string>()
  /** The pool key and the start time of each cluster. */
  readonly #started = new Map<Cluster, { readonly key: string; readonly from: number }>()
  /** The scenarios that each cluster has served, in their order. */
  readonly #usedBy = new Map<Cluster, readonly string[]>()
  readonly #starts: Promise<unknown>[] = []
  readonly #removals: Promise<void>[] = []
  /** The clusters that were started before their scenario asked for them. */
  readonly #early = new Map<ClusterPlan, Promise<Taken>>()
  /** The starts of clusters that age for a later scenario. No scenario begins before they have ended. */
  readonly #aging: Promise<unknown>[] = []

  /** How many scenarios have yet to ask for a cluster of each key. */
  readonly #wanted = new Map<string, number>()

  constructor(engine: Engine, images: RunImages, signal: AbortSignal) {
    this.#engine = engine
    this.#images = images
    this.#signal = signal
  }

  /** Registers upcoming scenarios. A returned cluster that none of them needs is removed. */
  expect(plans: readonly ClusterPlan[]): void {
    for (const plan of plans) this.#count(buildPoolKey(plan), 1)
  }

  /** Tokens and keys of all clusters of this run. None of them may appear in its files. */
  get secrets(): readonly Secret[] {
    return [...this.#started.keys()].flatMap(({ secrets }) => secrets)
  }

  #count(key: string, by: number): void {
    this.#wanted.set(key, (this.#wanted.get(key) ?? 0) + by)
  }

  /**
   * Starts the cluster of the next scenario while another one ends, unless that scenario can expect
   * a used cluster. Idempotent. {@link take} returns the cluster, or throws its error.
   * @param ending the cluster that will be returned next
   */
  startEarly(plan: ClusterPlan, ending: Cluster): void {
    const used = [...this.#free.map(({ cluster }) => cluster), ending]
    const mayReuse = used.some(
      (each) => each.isReusable && this.#started.get(each)?.key === buildPoolKey(plan),
    )
    if (this.#early.has(plan) || (mayReuse && !measuresFailover(plan))) return
    // Reinstalling a used cluster is faster than a start. Much data would take both cores.
    if (isReplaceable(ending) || plan.cluster.synthetic) return
    this.#early.set(plan, this.#begin(plan))
  }

  /**
   * Starts a new cluster that ages while another scenario runs. Call it only while no scenario
   * measures. Idempotent. {@link take} returns the cluster, or throws its error.
   */
  startAging(plan: ClusterPlan): void {
    // A target that reinstalls its clusters is too large to run twice.
    if (this.#early.has(plan) || isReplaceable({ target: getTarget(plan.cluster.target) })) return
    const start = this.#begin(plan)
    this.#early.set(plan, start)
    this.#aging.push(start.catch(() => {}))
  }

  /** Returns a cluster for a scenario: a used one if that is allowed, and otherwise a new one. */
  async take(plan: ClusterPlan, state: ScenarioState): Promise<Taken> {
    const taken = await this.#choose(plan, state)
    // A start takes the CPU time that the scenario's measurements need.
    await Promise.all(this.#aging)
    return taken
  }

  async #choose(plan: ClusterPlan, state: ScenarioState): Promise<Taken> {
    const key = buildPoolKey(plan)
    this.#count(key, -1)
    const index = this.#free.findIndex((free) => free.key === key)
    const [known] = index < 0 ? [] : this.#free.splice(index, 1)
    const early = this.#early.get(plan)
    this.#early.delete(plan)
    const isReused = early === undefined && mayReuseCluster(plan, state)
    if (early !== undefined && known !== undefined) this.#discard(known.cluster)
    // A scenario must not share the host with the removal of an earlier cluster.
    await Promise.all(this.#removals)
    if (known === undefined || !isReused) return early ?? this.#begin(plan, known?.cluster)
    return { cluster: known.cluster, bootMs: 0, usedBy: this.#usedBy.get(known.cluster) }
  }

  /** Starts a new cluster in place of one that a scenario has finished with, and removes that one. */
  renew(plan: ClusterPlan, used: Cluster): Promise<Taken> {
    if (isReplaceable(used)) return this.#begin(plan, used)
    this.#discard(used)
    const early = this.#early.get(plan)
    this.#early.delete(plan)
    return early ?? this.#begin(plan)
  }

  /** Removes the cluster that was started early for a plan, if nothing has taken it. */
  cancelEarly(plan: ClusterPlan): void {
    const early = this.#early.get(plan)
    this.#early.delete(plan)
    // `close` removes what a failed start has left.
    const removal = early?.then(
      ({ cluster }) => this.#remove(cluster.data.run),
      () => {},
    )
    if (removal) this.#removals.push(removal)
  }

  #begin(plan: ClusterPlan, retired?: Cluster): Promise<Taken> {
    const start = this.#start(plan, this.#starts.length + 1, retired)
    this.#starts.push(start.catch(() => {}))
    return start
  }

  /** @param retired a used cluster that the new cluster replaces */
  async #start(plan: ClusterPlan, number: number, retired?: Cluster) {
    this.#signal.throwIfAborted()
    const from = performance.now()
    const options = { ...plan, images: pickImages(plan, this.#images), signal: this.#signal }
    const used = retired ?? this.#takeReplaceable()
    let cluster = used && isReplaceable(used) ? await replaceCluster(used, options) : undefined
    if (cluster === undefined) {
      if (used !== undefined) await this.#remove(used.data.run)
      this.#signal.throwIfAborted()
      const run = `${this.#run}-${number}`
      this.#names.add(run)
      cluster = await startAnyCluster(this.#engine, { ...options, run })
    }
    // Latency depends on a cluster's data and history, so each load gets a new cluster.
    if (plan.load !== undefined) cluster.isReusable = false
    this.#started.set(cluster, { key: buildPoolKey(plan), from })
    return { cluster, bootMs: Math.round(performance.now() - from) }
  }

  /** Takes a damaged cluster, or else an idle one, which would only consume CPU time. */
  #takeReplaceable(): Cluster | undefined {
    const index = this.#free.findIndex(({ cluster }) => isReplaceable(cluster))
    return this.#spoiled.pop() ?? (index < 0 ? undefined : this.#free.splice(index, 1)[0]?.cluster)
  }

  /** Returns a cluster to the pool, or removes it if it cannot be reused. */
  async giveBack(cluster: Cluster, verdict: Verdict): Promise<void> {
    this.#usedBy.set(cluster, [...(this.#usedBy.get(cluster) ?? []), verdict.name])
    const { key = '', from = 0 } = this.#started.get(cluster) ?? {}
    const isUsable = verdict.result === 'passed'
    const isTidy =
      isUsable &&
      cluster.isReusable &&
      this.#isFit(key, from) &&
      (await cluster.reset()) &&
      (await hasRootToken(cluster))
    const waiting = [...this.#wanted.values()].reduce((sum, count) => sum + count, 0)
    const isNeeded = this.#spoiled.length < waiting && !this.#signal.aborted
    // Check again that the cluster is needed, because demand may have changed during the reset.
    if (isTidy && this.#isFit(key, from)) this.#free.push({ key, cluster })
    else if (isNeeded && isReplaceable(cluster)) this.#spoiled.push(cluster)
    else this.#discard(cluster)
  }

  #isFit(key: string, from: number): boolean {
    // Retire old clusters, because their accumulated data slows the read-back down.
    const isYoung = performance.now() - from < hours(1)
    // Even an idle cluster takes CPU time from the others.
    const isWanted =
      this.#free.filter((free) => free.key === key).length < (this.#wanted.get(key) ?? 0)
    return isYoung && isWanted && !this.#signal.aborted
  }

  /** Exempts a cluster from `close`, because the user wants to keep it. */
  forget(cluster: Cluster): void {
    this.#names.delete(cluster.data.run)
  }

  /** Removes a cluster while the next one starts. */
  #discard({ data }: Cluster): void {
    this.#removals.push(this.#remove(data.run))
  }

  async #remove(run: string): Promise<void> {
    await removeRun(this.#engine.docker, run)
    this.#names.delete(run)
  }

  /** Removes all clusters, including those in use. */
  async close(): Promise<void> {
    // In this order, because `take` begins a start only after the removals.
    await Promise.all(this.#removals)
    await Promise.all(this.#starts)
    await Promise.all([...this.#names].map((run) => this.#remove(run)))
  }
}

/** A second attempt needs a new cluster, because an earlier scenario may have caused the first miss. */
export const mayReuseCluster = (
  plan: Pick<ClusterPlan, 'objectives'>,
  state: ScenarioState,
): boolean => state !== 'again-alone' && !measuresFailover(plan)

/**
 * Whether a scenario measures a failover, and so needs a new cluster. A server keeps up to three
 * stale Raft connections to a peer that was restarted, and each costs it one election round.
 */
export const measuresFailover = ({ objectives = [] }: Pick<ClusterPlan, 'objectives'>): boolean =>
  objectives.some(
    (each) =>
      (each.kind === 'recovery' && each.isFailover) ||
      (each.kind === 'no-outage' && each.ignoreBelowMs > 0),
  )

type ClusterPlan = Partial<Pick<Plan, 'objectives'>> &
  Pick<Plan, 'product' | 'version' | 'upgradeTo' | 'cluster' | 'load'>

/** Returns the pool key. Scenarios with the same key can share a cluster. */
export const buildPoolKey = ({ product, version, upgradeTo, cluster, load }: ClusterPlan): string =>
  JSON.stringify([product, version, upgradeTo, cluster, load])

/** Returns how many clusters fit into the available memory. Each needs 0.75 GiB. */
export const countClustersInMemory = (engine: Engine): number =>
  Math.floor(getAvailableMemory(engine) / (0.75 * 2 ** 30))

/** Returns how many scenarios can have two cores each. With one core, a restore took twice as long. */
export const countPairsOfCores = ({ cores }: Pick<Engine, 'cores'>): number =>
  Math.floor(Math.min(availableParallelism(), cores) / 2)

/** Returns how many scenarios run in parallel by default. A larger target also needs more memory. */
export function chooseParallelism(engine: Engine, target: Target): number {
  const inMemory = Math.floor(countClustersInMemory(engine) / target.cores)
  return Math.max(1, Math.min(12, countPairsOfCores(engine), inMemory))
}

/** A procedure may have revoked the root token, which the next scenario needs. */
async function hasRootToken(cluster: Cluster): Promise<boolean> {
  const lookUp = async () => {
    const api = cluster.vault(await cluster.waitForLeader()).withToken(cluster.rootToken)
    await api.call('GET', 'auth/token/lookup-self')
  }
  return lookUp().then(
    () => true,
    () => false,
  )
}
