import { randomInt } from 'node:crypto'
import { dirname } from 'node:path/posix'
import type Dockerode from 'dockerode'
import { AWS_PORT, buildLocalStackEnvironment, prepareAccount } from '../../cluster/aws/aws.ts'
import { resolveSiteNames, type SandboxData } from '../../cluster/cluster.ts'
import { initializeLeader, waitUntilClusterServes } from '../../cluster/form-cluster.ts'
import { prepareVault } from '../../cluster/prepare-vault.ts'
import { type Authority, createAuthority } from '../../lib/certificates.ts'
import type { File } from '../../lib/files.ts'
import { Secret } from '../../lib/secret.ts'
import type { ClusterOptions, Product } from '../../verdict/record/plan.ts'
import {
  type ContainerSpec,
  createContainer,
  NO_DNS,
  NO_HEALTH_CHECK,
} from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { joinNetwork } from '../engine/own-container.ts'
import { buildRunLabels } from '../engine/sweep.ts'
import {
  BALANCER_CERTIFICATE,
  BALANCER_CONFIG,
  buildBalancerConfig,
  terminatesTls,
} from './balancer.ts'
import { startDatabase } from './database.ts'
import { startDns } from './dns.ts'
import { DockerCluster } from './docker-cluster.ts'
import { fillFirstNode } from './fill.ts'
import { joinLeader } from './join.ts'
import { GATEWAY_PORT, layOutHosts, type NetnsLayout, TOXIPROXY_PORT } from './layout.ts'
import { Links } from './links.ts'
import { startMonitoring } from './monitoring.ts'
import type { DockerClusterData } from './stack.ts'
import { startTransit, storeTransitSecrets } from './transit.ts'

export type StartOptions = {
  /** A unique ID for the names and labels of this stack's resources. */
  readonly run: string
  readonly product: Product
  readonly version: string
  readonly cluster: ClusterOptions
  readonly images: DockerClusterData['images'] & {
    readonly localstack: { readonly reference: string }
  }
  readonly signal?: AbortSignal | undefined
}

/**
 * Starts a stack: a network, LocalStack, the nodes, the load balancer and the operator's network
 * namespace. Returns when all nodes are healthy voters and a write through the load balancer was
 * acknowledged.
 *
 * For speed, it avoids the servers' timers. It restarts each node after its join, because the node
 * would retry unsealing only after 5 s. It asks each standby for the leader, which makes the
 * standby send a heartbeat at once.
 */
export async function startCluster(engine: Engine, options: StartOptions): Promise<DockerCluster> {
  const { docker } = engine
  const { signal } = options
  const { empty, startOthers } = await startStack(engine, options)
  const access = await formCluster(empty, startOthers, signal)
  empty.close()
  const cluster = new DockerCluster(docker, { ...empty.data, ...access })
  if (options.cluster.secondRegion) {
    await Promise.all([startDns(cluster, signal), startBalancer(cluster.secondRegion)])
  }
  await waitUntilClusterServes(cluster, signal)
  if (options.cluster.database) await startDatabase(cluster, signal)
  if (options.cluster.monitoring === undefined) return cluster
  const monitoring = await startMonitoring(engine, cluster, signal)
  return new DockerCluster(docker, { ...cluster.data, monitoring })
}

/**
 * Starts the network, LocalStack and the first node's network namespace. The other namespaces are
 * not needed until that node is the leader, so `startOthers` starts them later.
 */
async function startStack(engine: Engine, options: StartOptions) {
  const { run } = options
  const { secondRegion = false, monitoring } = options.cluster
  const network = await createNetwork(engine.docker, run)
  const aws = startAws(options, network.own)
  const namespaces = layOutHosts({
    address: network.address,
    aws: `drill-${run}-aws:${AWS_PORT}`,
    gateway: monitoring && `drill-${run}-pushgateway:${GATEWAY_PORT}`,
    names: resolveSiteNames(options.cluster),
    hasSecondRegion: secondRegion,
  })
  const addresses: Record<string, { host: string; port: number }> = {}
  const startNetns = async (netns: NetnsLayout) => {
    Object.assign(addresses, await createNetns(engine, options, network.name, netns))
  }
  const [first, ...others] = namespaces as [NetnsLayout, ...NetnsLayout[]]
  const [authority, account, transit] = await Promise.all([
    createAuthority(),
    aws,
    startTransit(options),
    startNetns(first),
  ])
  await storeTransitSecrets(account.awsUrl, transit, options.cluster)
  const empty = new DockerCluster(engine.docker, {
    ...buildInitialClusterData(options, network, namespaces, authority),
    ...account,
    transit,
    addresses, // `startOthers` adds the remaining hosts
    dns: namespaces.find(({ dns }) => dns !== undefined)?.dns,
  })
  return { empty, startOthers: () => Promise.all(others.map(startNetns)) }
}

/** Forms a Raft cluster of empty servers. Returns its tokens and keys. */
async function formCluster(
  cluster: DockerCluster,
  startOthers: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<Pick<SandboxData, 'rootToken' | 'keys' | 'clientsToken'>> {
  const [first = '', ...joiners] = cluster.nodes
  const others = startOthers().then(() =>
    Promise.all([...joiners.map((node) => cluster.provideNode(node)), startBalancer(cluster)]),
  )
  // Avoids an unhandled rejection, which would hide an error of the first node.
  others.catch(() => {})
  await cluster.provideNode(first)
  const initialized = await initializeLeader(cluster, first, signal)
  const root = cluster.vault(first).withToken(initialized.rootToken)
  const { product, version, options } = cluster.data
  const wanted = { product, version, audit: cluster.auditFiles, policies: options.policies }
  const prepared = prepareVault(root, wanted, signal)
  // Fill before the others join, so that they receive the data once and need no restart.
  const fill = () => {
    const single = new DockerCluster(cluster.docker, { ...cluster.data, ...initialized })
    return fillFirstNode(single, first, signal).finally(() => single.close())
  }
  const filled = options.synthetic && prepared.then(fill)
  const joined = Promise.all([others, filled]).then(() =>
    Promise.all(joiners.map((node) => joinLeader(cluster, node, initialized, signal))),
  )
  const [clientsToken] = await Promise.all([prepared, joined])
  return { ...initialized, clientsToken }
}

type Network = {
  readonly name: string
  readonly address: (n: number) => string
  /** The address of this process, when vault-drill runs in a container. */
  readonly own?: string | undefined
}

/** Builds a cluster's data before anything starts. Addresses, tokens and keys are still empty. */
export const buildInitialClusterData = (
  { run, product, version, cluster, images }: StartOptions,
  network: Network,
  namespaces: readonly NetnsLayout[],
  authority: Authority,
): DockerClusterData => ({
  run,
  product,
  version,
  options: cluster,
  images,
  network: network.name,
  gateway: network.own ?? network.address(1),
  namespaces,
  addresses: {},
  awsUrl: '',
  sealKeyId: '',
  authority,
  rootToken: new Secret(''),
  keys: [],
  clientsToken: new Secret(''),
})

/**
 * Picks a random /20 subnet, and returns a function for its n-th address. Avoids ranges that must
 * stay reachable: Google Cloud instances are below 10.228, and most Kubernetes pods in 10.244.
 */
export function pickRandomSubnet(): (n: number) => string {
  const [second, third] = [randomInt(228, 244), randomInt(0, 16) * 16]
  return (n) => `10.${second}.${third + (n >> 8)}.${n & 255}`
}

/** Creates the network for all containers of a run. */
export async function createNetwork(docker: Dockerode, run: string): Promise<Network> {
  const name = `drill-${run}`
  for (let attempt = 1; ; attempt++) {
    const address = pickRandomSubnet()
    const Config = [{ Subnet: `${address(0)}/20`, Gateway: address(1) }]
    try {
      await docker.createNetwork({
        Name: name,
        Labels: { ...buildRunLabels(run) },
        IPAM: { Driver: 'default', Config },
      })
      return { name, address, own: await joinNetwork(docker, name) }
    } catch (error) {
      // Docker rejects overlapping subnets.
      if (attempt === 12 || !/overlap/i.test(String(error))) throw error
    }
  }
}

/**
 * Starts LocalStack in the network of a run.
 * @param own set if this process runs in a container in that network. LocalStack is then reached
 * directly, because published ports may be unreachable, as with Docker Desktop or ufw.
 */
export async function startAws(
  { run, images, cluster, signal }: StartOptions,
  own: string | undefined,
) {
  const { GenericContainer, Wait } = await import('testcontainers')
  signal?.throwIfAborted()
  // Name the registry, or testcontainers would look for a locally built image on a mirror.
  const image = images.localstack.reference.replace(/^(?!localhost\/)[^.:/]+\//, 'docker.io/$&')
  // testcontainers publishes ports on all interfaces, and has no setting for the address.
  class LoopbackContainer extends GenericContainer {
    protected override async beforeContainerCreated(): Promise<void> {
      const bindings: Record<string, { HostIp?: string }[]> = this.hostConfig.PortBindings
      for (const binding of Object.values(bindings).flat()) binding.HostIp = '127.0.0.1'
    }
  }
  const container = await new LoopbackContainer(image)
    .withName(`drill-${run}-aws`)
    .withAutoCleanup(false) // `sweep` replaces testcontainers' reaper
    .withNetworkMode(`drill-${run}`)
    .withLabels({ ...buildRunLabels(run) })
    .withHealthCheck({ test: NO_HEALTH_CHECK.Test } as never)
    .withExposedPorts(...(own === undefined ? [AWS_PORT] : []))
    .withEnvironment(buildLocalStackEnvironment(cluster))
    .withWaitStrategy(Wait.forLogMessage('Ready.'))
    .withStartupTimeout(90_000)
    .start()
  const awsUrl =
    own === undefined
      ? `http://127.0.0.1:${container.getMappedPort(AWS_PORT)}`
      : `http://${container.getIpAddress(`drill-${run}`)}:${AWS_PORT}`
  return {
    awsUrl,
    sealKeyId: await prepareAccount(awsUrl, resolveSiteNames(cluster), cluster.secondRegion),
  }
}

export const buildNetnsSpec = (
  engine: Engine,
  { run, images }: StartOptions,
  network: string,
  { name, ip, port, hosts, dns }: NetnsLayout,
): ContainerSpec => ({
  name: `drill-${run}-${name}-netns`,
  image: images.toxiproxy,
  command: ['-host', '0.0.0.0'],
  // GOMAXPROCS=1, because idle Go threads spin and take CPU time from the servers.
  env: { LOG_LEVEL: 'warn', GOMAXPROCS: '1' },
  hostname: name,
  labels: buildRunLabels(run),
  network: { name: network, ip },
  hosts,
  // Toxiproxy dials upstream serially. After a partition heals, it would wait up to 8 s for the SYN
  // retry of an old connection, and the recovery would look slower than it is.
  sysctls: { 'net.ipv4.tcp_syn_retries': '1' },
  ...((dns !== undefined || name === 'operator') && { dns: dns ?? NO_DNS }),
  ...(!engine.isLocal && { publish: [port, TOXIPROXY_PORT] }),
})

/** Starts a host's network namespace. Returns the addresses at which this process reaches it. */
async function createNetns(
  engine: Engine,
  options: StartOptions,
  network: string,
  netns: NetnsLayout,
): Promise<DockerClusterData['addresses']> {
  const { name, port, links } = netns
  const container = await createContainer(
    engine.docker,
    buildNetnsSpec(engine, options, network, netns),
  )
  await container.start()
  const [api, toxiproxy] = await Promise.all([
    container.endpoint(port),
    container.endpoint(TOXIPROXY_PORT),
  ])
  await new Links(toxiproxy.host, toxiproxy.port).create(links, options.signal)
  return { [`${name}:api`]: api, [`${name}:toxiproxy`]: toxiproxy }
}

async function startBalancer(cluster: DockerCluster) {
  // The configuration is on a volume, so that the load balancer's tools container can edit it.
  const Name = cluster.volume(cluster.region.balancer, 'config')
  await cluster.docker.createVolume({ Name, Labels: buildRunLabels(cluster.data.run) })
  const volumes = { [Name]: dirname(BALANCER_CONFIG) }
  await cluster.create({ ...(await buildBalancerSpec(cluster)), volumes })
  await cluster.balancer.start()
}

export async function buildBalancerSpec(
  cluster: DockerCluster,
): Promise<Omit<ContainerSpec, 'labels'>> {
  const { nodes, names, data } = cluster
  const files: File[] = [
    { path: BALANCER_CONFIG, content: buildBalancerConfig(cluster.ip('balancer'), nodes, names) },
  ]
  if (terminatesTls(names)) {
    const parts = await cluster.issueCertificateFiles(cluster.region.balancer, '')
    files.push({ path: BALANCER_CERTIFICATE, content: parts.map((each) => each.content).join('') })
  }
  return {
    name: cluster.balancer.name,
    image: data.images.haproxy,
    command: ['-W', '-db', '-f', BALANCER_CONFIG],
    network: { of: cluster.netns('balancer').name },
    files,
  }
}
