import { findS3Port, listS3Hosts } from '../../../cluster/aws/aws.ts'
import { resolveSiteNames } from '../../../cluster/cluster.ts'
import {
  completeJoin,
  initializeLeader,
  requestJoin,
  restartNode,
  waitForNodeHealth,
  waitUntilClusterServes,
  withLastLines,
} from '../../../cluster/form-cluster.ts'
import { chooseFirstLeader, handOver, stepDown } from '../../../cluster/hand-over.ts'
import { prepareVault } from '../../../cluster/prepare-vault.ts'
import { endTripledTimeouts } from '../../../cluster/raft-timing.ts'
import { readAutopilot, type VaultApi } from '../../../cluster/vault/api.ts'
import { promotesEarly } from '../../../cluster/vault/fast-raft.ts'
import { allOrNone } from '../../../lib/all-or-none.ts'
import { createAuthority } from '../../../lib/certificates.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { startAws } from '../../docker/start.ts'
import { startTransit, storeTransitSecrets } from '../../docker/transit.ts'
import type { Engine } from '../../engine/engine.ts'
import { createNetwork } from '../../engine/network.ts'
import { buildStackData, requireImage, type SandboxOptions } from '../../stack.ts'
import { fillCluster } from '../../synthetic/fill.ts'
import { nameRelease } from '../nodes.ts'
import { AUDIT, installVault } from './install-vault.ts'
import { type Inventory, takeInventory } from './inventory.ts'
import { type Addresses, assignAddresses, NODE_PORTS, startKubernetes } from './kubernetes.ts'
import { LocalCluster, type Origin } from './local-cluster.ts'
import { publishPodImages } from './pod-images.ts'
import { emptyKubernetes, removeContainers } from './reset.ts'

/**
 * Starts a disposable Kubernetes with a worker for each pod, and installs Vault. Returns when all
 * voters are healthy and clients are served.
 */
export async function startKubernetesCluster(
  engine: Engine,
  options: SandboxOptions,
): Promise<LocalCluster> {
  const { docker } = engine
  const { run } = options
  const image = requireImage(options, 'kubernetes')
  const { name: network, address, own } = await createNetwork(docker, run)
  const addresses = assignAddresses(address, options.cluster.nodes)
  const { namespace } = nameRelease(options.product, options.cluster)
  const place = { docker, addresses, own, issuer: await createAuthority() }
  return createCluster(place, options, async (signal) =>
    takeInventory(
      await startKubernetes(engine, { run, network, addresses, namespace, image, signal }),
    ),
  )
}

/**
 * Empties the Kubernetes of a used cluster, and installs Vault again, with a new LocalStack.
 * @throws {Error} if Kubernetes cannot be emptied, or Vault does not start
 */
export async function reinstallVault(
  used: LocalCluster,
  options: SandboxOptions,
): Promise<LocalCluster> {
  const { docker, origin, data } = used
  if (origin === undefined) throw new Error('cannot reuse a cluster of another process')
  if ((options.cluster.nodes ?? 3) > data.addresses.workers.length)
    throw new Error('it is too small')
  const { own, issuer, empty } = origin
  await removeContainers(used)
  return createCluster({ docker, addresses: data.addresses, own, issuer }, options, async () => {
    await emptyKubernetes(used, empty)
    used.close()
    return empty
  })
}

type Place = Pick<LocalCluster, 'docker'> &
  Pick<Origin, 'own' | 'issuer'> & { readonly addresses: Addresses }

/** @param provideKubernetes provides an empty Kubernetes, and returns its objects */
async function createCluster(
  { docker, addresses, own, issuer }: Place,
  options: SandboxOptions,
  provideKubernetes: (signal: AbortSignal) => Promise<Inventory>,
): Promise<LocalCluster> {
  const s3Port = findS3Port(resolveSiteNames(options.cluster))
  const [{ awsUrl }, transit, empty] = await allOrNone(options.signal, [
    (signal) => startAws({ ...options, signal }, own, Promise.resolve(issuer), s3Port),
    (signal) => startTransit({ ...options, signal }),
    provideKubernetes,
  ])
  const known = { ...buildStackData(options), addresses, awsUrl, transit, s3Ca: issuer.ca }
  const withoutVault = new LocalCluster(docker, { ...known, endpoints: {}, address: '' })
  const uninitialized = await install(withoutVault, options)
  const founder = await chooseFounder(uninitialized)
  const access = await formCluster(uninitialized, founder, options.signal)
  const installed = await takeInventory(uninitialized.kubernetes)
  uninitialized.close()
  const data = { ...uninitialized.data, ...access }
  const origin = { own, issuer, empty, installed }
  const formed = new LocalCluster(docker, data, origin)
  await handOver(formed, founder, (node) => stepDown(formed, node, options.signal), options.signal)
  if (options.cluster.synthetic) await fill(formed, options.signal)
  const [settlesAt] = await allOrNone(options.signal, [
    (stop) => endTripledTimeouts(formed, stop),
    (stop) => waitUntilClusterServes(formed, stop),
  ])
  formed.close()
  return new LocalCluster(docker, { ...data, settlesAt }, origin)
}

/**
 * Returns the pod that forms the cluster. It has the project's timing, because all pods share one
 * configuration. With `OrderedReady`, only the first pod exists until it is unsealed.
 */
async function chooseFounder(cluster: LocalCluster): Promise<string> {
  type Set = { readonly spec: { readonly podManagementPolicy?: string } }
  const { kubernetes, namespace, helm, nodes } = cluster
  const set = await kubernetes.get<Set>(
    `/apis/apps/v1/namespaces/${namespace}/statefulsets/${helm.fullName}`,
  )
  return set?.spec.podManagementPolicy === 'Parallel' ? chooseFirstLeader(nodes) : (nodes[0] ?? '')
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
}

/** Installs the chart. The result has no tokens or keys yet. */
async function install(cluster: LocalCluster, options: SandboxOptions): Promise<LocalCluster> {
  const { docker, kubernetes, data } = cluster
  await storeTransitSecrets(data)
  await publishPodImages(cluster)
  await publishS3Hosts(cluster)
  const { chart, authority } = await installVault(cluster, options.upgradeTo)
  const ca = authority?.ca
  const endpoints = await kubernetes.endpoints(cluster.nodes, ca)
  const address = `${ca ? 'https' : 'http'}://${kubernetes.control.name}:${NODE_PORTS.balancer}`
  return new LocalCluster(docker, { ...data, chart, authority, endpoints, address })
}

/** Lets the DNS of the pods resolve the site's S3 addresses to LocalStack. See control.sh. */
async function publishS3Hosts(cluster: LocalCluster): Promise<void> {
  const ip = await cluster.findAwsIp()
  const lines = listS3Hosts(cluster.names).map((host) => `${ip} ${host}\n`)
  await cluster.kubernetes.control.put([{ path: '/shared/hosts', content: lines.join('') }])
}

/** Forms a Raft cluster of the empty servers. Returns its tokens and keys. */
async function formCluster(
  cluster: LocalCluster,
  founder: string,
  signal: AbortSignal | undefined,
) {
  const { options } = cluster.data
  const joiners = cluster.nodes.filter((node) => node !== founder)
  const initialized = await initializeLeader(cluster, founder, signal)
  const root = cluster.vault(founder).withToken(initialized.rootToken)
  const join = async (node: string) => {
    await joinByHand(cluster, node, founder, signal)
    if (options.seal === 'shamir') await completeJoin(cluster, node, initialized.keys, signal)
    await waitForNodeHealth(cluster, node, 'standby', signal)
  }
  const prepared = prepareVault(root, cluster.data, AUDIT, signal)
  // Requests fail while the audit device is being enabled.
  const promote = () => prepared.then(() => promoteAtFirstTick(root, cluster.nodes.length, signal))
  const [tokens] = await Promise.all([
    prepared,
    ...joiners.map(join),
    joiners.length > 0 && !promotesEarly(options) && promote(),
  ])
  return { ...initialized, ...tokens }
}

const AUTOPILOT = 'sys/storage/raft/autopilot/configuration'

/**
 * Waits until the joining nodes are voters. Autopilot acts every 10 s, and would find them too
 * young the first time. So it demands almost no stabilization until it has promoted them.
 */
async function promoteAtFirstTick(
  root: VaultApi,
  voterCount: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  type Settings = { readonly data: { readonly server_stabilization_time: string } }
  const { data } = await root.call<Settings>('GET', AUTOPILOT, { signal })
  const stabilizeFor = (time: string) =>
    root.call('POST', AUTOPILOT, { body: { server_stabilization_time: time }, signal })
  await stabilizeFor('1s')
  const arePromoted = async () => {
    const { voters } = await readAutopilot(root, { signal })
    if (voters.length < voterCount) throw new NotYet(`there are ${voters.length}`)
  }
  await until(`${voterCount} voters`, arePromoted, { withinMs: 120_000, everyMs: 250, signal })
  await stabilizeFor(data.server_stabilization_time)
}

/**
 * Joins a node explicitly, because the user's `retry_join` may be missing or wrong. The request is
 * retried, because with `OrderedReady` a pod is created only after the earlier pods are unsealed.
 */
async function joinByHand(
  cluster: LocalCluster,
  node: string,
  founder: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const join = () => requestJoin(cluster, node, founder, signal)
  const wait = { withinMs: 120_000, everyMs: 250, signal }
  await withLastLines(cluster, node, signal, () => until(`${node} joins`, join, wait))
}
