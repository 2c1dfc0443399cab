import type { SandboxData } from '../../../cluster/cluster.ts'
import {
  initializeLeader,
  restartNode,
  unsealJoined,
  waitForNodeHealth,
  waitUntilClusterServes,
  withLastLines,
} from '../../../cluster/form-cluster.ts'
import { prepareVault } from '../../../cluster/prepare-vault.ts'
import { allOrNone } from '../../../lib/all-or-none.ts'
import { Secret } from '../../../lib/secret.ts'
import { until } from '../../../lib/until.ts'
import { createNetwork, type StartOptions as DockerOptions, startAws } from '../../docker/start.ts'
import { startTransit, storeTransitSecrets } from '../../docker/transit.ts'
import type { Engine } from '../../engine/engine.ts'
import type { Image } from '../../images/images.ts'
import { loadKmsPlugin } from '../../images/programs.ts'
import { fillCluster } from '../../synthetic/fill.ts'
import { AUDIT, installVault } from './install-vault.ts'
import type { LocalClusterData } from './installation.ts'
import { takeInventory } from './inventory.ts'
import {
  assignAddresses,
  Kubernetes,
  NAMESPACE,
  NODE_PORTS,
  startKubernetes,
} from './kubernetes.ts'
import { LocalCluster, type Origin } from './local-cluster.ts'
import { publishPodImages } from './pod-images.ts'
import { emptyKubernetes, removeContainers } from './reset.ts'

export type StartOptions = Omit<DockerOptions, 'images'> & {
  readonly images: DockerOptions['images'] & {
    readonly server: Image
    /** The images of all server releases that the run uses. */
    readonly servers?: readonly Image[] | undefined
    readonly kubernetes?: Image | undefined
  }
  readonly upgradeTo?: string | undefined
}

/**
 * Starts a disposable Kubernetes with three worker hosts, and installs Vault. Returns when all
 * voters are healthy and clients are served.
 */
export async function startKubernetesCluster(
  engine: Engine,
  options: StartOptions,
): Promise<LocalCluster> {
  const { docker } = engine
  const { run, images, signal } = options
  const { kubernetes: image } = images
  if (image === undefined) throw new Error('this run has no Kubernetes image')
  const { name: network, address, own } = await createNetwork(docker, run)
  const addresses = assignAddresses(address)
  const [{ awsUrl }, transit, empty] = await allOrNone(signal, [
    (stop) => startAws({ ...options, signal: stop }, own),
    (stop) => startTransit({ ...options, signal: stop }),
    async (stop) =>
      takeInventory(
        await startKubernetes(engine, { run, network, addresses, image, signal: stop }),
      ),
  ])
  return createCluster({ docker, network, addresses, own, awsUrl, transit, empty }, options)
}

/**
 * Empties the Kubernetes of a used cluster, and installs Vault again, with a new LocalStack.
 * @throws {Error} if Kubernetes cannot be emptied, or Vault does not start
 */
export async function reinstallVault(
  used: LocalCluster,
  options: StartOptions,
): Promise<LocalCluster> {
  const { docker, origin, data } = used
  if (origin === undefined) throw new Error('cannot reuse a cluster of another process')
  const { own, empty } = origin
  await removeContainers(used)
  const [{ awsUrl }, transit] = await allOrNone(options.signal, [
    (stop) => startAws({ ...options, signal: stop }, own),
    (stop) => startTransit({ ...options, signal: stop }),
    () => emptyKubernetes(used, empty),
  ])
  used.close()
  const { network, addresses } = data
  return createCluster({ docker, network, addresses, own, awsUrl, transit, empty }, options)
}

/** An empty Kubernetes, and LocalStack beside it. */
type EmptyKubernetes = Pick<LocalCluster, 'docker'> &
  Pick<LocalClusterData, 'network' | 'addresses' | 'awsUrl' | 'transit'> &
  Pick<Origin, 'own' | 'empty'>

async function createCluster(place: EmptyKubernetes, options: StartOptions): Promise<LocalCluster> {
  const { docker, own, empty } = place
  const uninitialized = new LocalCluster(docker, await install(place, options))
  const access = await formCluster(uninitialized, options.signal)
  const installed = await takeInventory(uninitialized.kubernetes)
  uninitialized.close()
  const data = { ...uninitialized.data, ...access }
  const cluster = new LocalCluster(docker, data, { own, empty, installed })
  await waitUntilClusterServes(cluster, options.signal)
  if (options.cluster.synthetic) await fill(cluster, options.signal)
  return cluster
}

/** Loads the synthetic data into the whole cluster, since `retry_join` joins the pods at once. */
async function fill(cluster: LocalCluster, signal: AbortSignal | undefined): Promise<void> {
  await fillCluster(cluster.data, cluster.vault(await cluster.waitForLeader(signal)), signal)
  await cluster.waitUntilHealthy({ signal })
  // After a restore, the standbys of OpenBao return errors until they are restarted.
  for (const node of await cluster.standbys()) {
    await restartNode(cluster, node, { withinMs: 120_000, everyMs: 250, signal })
    await cluster.waitUntilHealthy({ signal })
  }
  await waitUntilClusterServes(cluster, signal)
}

/** Installs the chart. The result has no tokens or keys yet. */
async function install(place: EmptyKubernetes, options: StartOptions): Promise<LocalClusterData> {
  const { docker, network, addresses, awsUrl, transit } = place
  const { run, product, version, images } = options
  const kubernetes = new Kubernetes(docker, run)
  const aws = `drill-${run}-aws`
  const { values = '' } = options.cluster.kubernetes ?? {}
  await storeTransitSecrets(awsUrl, transit, options.cluster)
  await publishPodImages(docker, kubernetes.host('worker-1'), { ...options, values, aws })
  const { chart, ca } = await installVault(kubernetes, {
    product,
    version,
    options: options.cluster,
    plugin: await loadKmsPlugin(product, version),
    upgradeTo: options.upgradeTo,
    aws,
    transit,
    controlIp: addresses.control,
  })
  return {
    run,
    product,
    version,
    options: options.cluster,
    chart,
    images,
    network,
    addresses,
    namespace: NAMESPACE,
    awsUrl,
    transit,
    endpoints: await kubernetes.endpoints(product, ca),
    address: `${ca === undefined ? 'http' : 'https'}://${kubernetes.control.name}:${NODE_PORTS.balancer}`,
    rootToken: new Secret(''),
    keys: [],
    clientsToken: new Secret(''),
  }
}

/** Forms a Raft cluster of the empty servers. Returns its tokens and keys. */
async function formCluster(
  cluster: LocalCluster,
  signal: AbortSignal | undefined,
): Promise<Pick<SandboxData, 'rootToken' | 'keys' | 'clientsToken'>> {
  const { product, version, options } = cluster.data
  const [first = '', ...joiners] = cluster.nodes
  const initialized = await initializeLeader(cluster, first, signal)
  const root = cluster.vault(first).withToken(initialized.rootToken)
  const join = async (node: string) => {
    await joinByHand(cluster, node, signal)
    if (options.seal === 'shamir') await unsealJoined(cluster, node, initialized.keys, signal)
    await waitForNodeHealth(cluster, node, 'standby', signal)
  }
  const [clientsToken] = await Promise.all([
    prepareVault(root, { product, version, policies: options.policies, audit: AUDIT }, signal),
    ...joiners.map(join),
  ])
  return { ...initialized, clientsToken }
}

/**
 * Joins a node explicitly, as an operator would, because the user's `retry_join` may be missing or
 * wrong. A later fault reveals that. The request is idempotent. It is retried, because with
 * `OrderedReady` a pod is created only after the earlier pods are unsealed.
 */
async function joinByHand(
  cluster: LocalCluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { ca } = cluster.endpoint(node)
  const leader = `${cluster.nodes[0]}.${cluster.product}-internal:8200`
  const body = { leader_api_addr: `${ca ? 'https' : 'http'}://${leader}`, leader_ca_cert: ca }
  const join = () => cluster.vault(node).call('POST', 'sys/storage/raft/join', { body, signal })
  const wait = { withinMs: 120_000, everyMs: 250, signal }
  await withLastLines(cluster, node, signal, () => until(`${node} joins`, join, wait))
}
