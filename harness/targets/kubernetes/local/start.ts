import { clusterServes, firstLeader, nodeIs } from '../../../cluster/form-cluster.ts'
import { prepareVault } from '../../../cluster/prepare-vault.ts'
import type { Engine } from '../../../docker/engine.ts'
import type { Image } from '../../../images/images.ts'
import { kmsPluginOf } from '../../../images/programs.ts'
import { allOrNone } from '../../../lib/all-or-none.ts'
import { Secret } from '../../../lib/secret.ts'
import { until } from '../../../lib/until.ts'
import { createNetwork, type StartOptions as DockerOptions, startAws } from '../../docker/start.ts'
import { AUDIT, installVault } from './install-vault.ts'
import { addressesIn, NAMESPACE, NODE_PORTS, startKubernetes } from './kubernetes.ts'
import { LocalCluster } from './local-cluster.ts'
import { publishPodImages } from './pod-images.ts'

export type StartOptions = Omit<DockerOptions, 'images'> & {
  readonly images: DockerOptions['images'] & {
    readonly server: Image
    /** All releases of the run. */
    readonly servers?: readonly Image[] | undefined
    readonly kubernetes?: Image | undefined
  }
  readonly upgradeTo?: string | undefined
}

/**
 * Starts a disposable Kubernetes with three worker hosts, and installs Vault. Returns when three
 * voters are healthy and clients are served.
 */
export async function startKubernetesCluster(
  engine: Engine,
  options: StartOptions,
): Promise<LocalCluster> {
  const { docker } = engine
  const { run, product, version, images, signal } = options
  const { kubernetes: image } = images
  if (image === undefined) throw new Error('there is no image of kubernetes')
  const network = await createNetwork(docker, run)
  const addresses = addressesIn(network.address)
  const [{ awsUrl }, kubernetes] = await allOrNone(signal, [
    (stop) => startAws({ ...options, signal: stop }, network.own),
    (stop) =>
      startKubernetes(engine, { run, network: network.name, addresses, image, signal: stop }),
  ])
  const aws = `drill-${run}-aws`
  const { values = '' } = options.cluster.kubernetes ?? {}
  await publishPodImages(docker, kubernetes.host('worker-1'), { ...options, values, aws })
  const { chart, ca } = await installVault(kubernetes, {
    product,
    version,
    options: options.cluster,
    plugin: await kmsPluginOf(product, version),
    upgradeTo: options.upgradeTo,
    aws,
  })
  const data = {
    run,
    product,
    version,
    options: options.cluster,
    chart,
    images,
    network: network.name,
    addresses,
    namespace: NAMESPACE,
    awsUrl,
    endpoints: await kubernetes.endpoints(product, ca),
    address: `${ca === undefined ? 'http' : 'https'}://${kubernetes.control.name}:${NODE_PORTS.balancer}`,
    rootToken: new Secret(''),
    keys: [],
    clientsToken: new Secret(''),
  }
  const uninitialized = new LocalCluster(docker, data)
  const [first = ''] = uninitialized.nodes
  const initialized = await firstLeader(uninitialized, first, signal)
  const root = uninitialized.vault(first).withToken(initialized.rootToken)
  const { policies } = options.cluster
  const clientsToken = await prepareVault(root, { product, policies, audit: AUDIT }, signal)
  uninitialized.close()
  const cluster = new LocalCluster(docker, { ...data, ...initialized, clientsToken })
  const joining = cluster.nodes.slice(1).map(async (node) => {
    if (options.cluster.config !== undefined) await joinByHand(cluster, node, signal)
    await nodeIs(cluster, node, 'standby', signal)
  })
  await Promise.all(joining)
  await clusterServes(cluster, signal)
  return cluster
}

/**
 * Joins a node as an operator does at the installation. The user's `retry_join` may be missing or
 * wrong; a later fault shows that. For a node that has joined already, the request does nothing.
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
  await until(`${node} joins`, join, { withinMs: 60_000, everyMs: 500, signal })
}
