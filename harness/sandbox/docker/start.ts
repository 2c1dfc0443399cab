import { dirname } from 'node:path/posix'
import {
  AWS_PORT,
  buildLocalStackEnvironment,
  listS3Hosts,
  prepareAccount,
  REQUEST_LOG_HOOK,
  waitForAws,
} from '../../cluster/aws/aws.ts'
import { addReplicationRule, REPLICATION_HOOK } from '../../cluster/aws/replication.ts'
import { type ClusterData, resolveSiteNames } from '../../cluster/cluster.ts'
import {
  completeJoin,
  initializeLeader,
  requestJoin,
  waitForNodeHealth,
  waitUntilClusterServes,
  waitUntilLeaderIsKnown,
} from '../../cluster/form-cluster.ts'
import { chooseFirstLeader, handOver } from '../../cluster/hand-over.ts'
import { prepareVault } from '../../cluster/prepare-vault.ts'
import { endTripledTimeouts, reloadRaft } from '../../cluster/raft-timing.ts'
import { explainStoppedServers } from '../../cluster/stopped-servers.ts'
import type { Initialized } from '../../cluster/vault/api.ts'
import { planFounder } from '../../cluster/vault/fast-raft.ts'
import { allOrNone } from '../../lib/all-or-none.ts'
import { type Authority, createAuthority, issueCertificate } from '../../lib/certificates.ts'
import type { File } from '../../lib/files.ts'
import type { Endpoint } from '../../lib/http.ts'
import { NotYet, pause, until } from '../../lib/until.ts'
import { type ClusterOptions, DEFAULT_HEALTH_CHECK } from '../../spec/cluster-options.ts'
import {
  type ContainerSpec,
  createContainer,
  NO_DNS,
  NO_HEALTH_CHECK,
} from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { createNetwork } from '../engine/network.ts'
import { buildRunLabels } from '../engine/sweep.ts'
import { buildStackData, type SandboxOptions } from '../stack.ts'
import {
  BALANCER_CERTIFICATE,
  BALANCER_CONFIG,
  buildBalancerConfig,
  terminatesTls,
} from './balancer.ts'
import { startDatabase } from './database.ts'
import { startDns } from './dns.ts'
import { DockerCluster } from './docker-cluster.ts'
import { fillFounder } from './fill.ts'
import { GATEWAY_PORT, layOutHosts, type NetnsLayout, TOXIPROXY_PORT } from './layout.ts'
import { Links } from './links.ts'
import { startMonitoring } from './monitoring.ts'
import { startTransit, storeTransitSecrets } from './transit.ts'

/**
 * Starts a stack: a network, LocalStack, the nodes, the load balancer and the operator's network
 * namespace. Returns when all nodes are healthy voters and a write through the load balancer was
 * acknowledged.
 *
 * For speed, it avoids the servers' timers. One node, the founder, forms the cluster with fast timing,
 * and is then restarted with the project's configuration. The others never have that timing. Each of
 * them is restarted after its join, because it would retry unsealing only after 5 s.
 */
export async function startCluster(
  engine: Engine,
  options: SandboxOptions,
): Promise<DockerCluster> {
  const { docker } = engine
  const { signal } = options
  const fast = planFounder(options.cluster)
  // A founder with fast timing hands the leadership over. Any other keeps it.
  const { hosts } = resolveSiteNames(options.cluster)
  const name = fast ? (hosts[0] ?? '') : chooseFirstLeader(hosts)
  const { empty, startOthers } = await startStack(engine, options, name)
  const access = await formCluster(empty, { name, fast }, startOthers, signal)
  const [dnsEndpoint] = options.cluster.secondRegion
    ? await Promise.all([startDns(engine, empty, signal), startBalancer(empty.secondRegion)])
    : []
  empty.close()
  const formed = new DockerCluster(docker, { ...empty.data, ...access, dnsEndpoint })
  if (fast) await retireFounder(formed, name, signal)
  const [settlesAt] = await allOrNone(signal, [
    (stop) => endTripledTimeouts(formed, stop),
    (stop) => waitUntilClusterServes(formed, stop),
    (stop) => (fast ? startCheckedBalancer(formed, stop) : Promise.resolve()),
  ])
  if (options.cluster.database) await startDatabase(formed, signal)
  const monitoring = options.cluster.monitoring && (await startMonitoring(engine, formed, signal))
  formed.close()
  return new DockerCluster(docker, { ...formed.data, settlesAt, ...(monitoring && { monitoring }) })
}

/** The node that forms a cluster, and its options if they are faster than the project's. */
type Founder = { readonly name: string; readonly fast: ClusterOptions | undefined }

/** Gives the founder the project's timing, and another node the leadership. */
async function retireFounder(
  cluster: DockerCluster,
  founder: string,
  signal: AbortSignal | undefined,
) {
  // The reloads of the standbys must be seconds apart. This one counts while the founder restarts.
  const last = cluster.nodes.at(-1) ?? ''
  await Promise.all([cluster.restoreConfig(founder), reloadRaft(cluster, last, signal)])
  await handOver(cluster, founder, (node) => cluster.server(node).restart(), signal)
}

/**
 * Starts the load balancer of a running cluster. HAProxy routes to each node until its first health
 * check, and spreads those checks over one interval. That is sooner than a node could `rise`.
 */
async function startCheckedBalancer(cluster: DockerCluster, signal: AbortSignal): Promise<void> {
  await startBalancer(cluster)
  await pause((cluster.data.options.healthCheck ?? DEFAULT_HEALTH_CHECK).intervalMs, signal)
}

/**
 * Starts the network, LocalStack and the founder's network namespace. The other namespaces are
 * not needed until that node is the leader, so `startOthers` starts them later.
 */
async function startStack(engine: Engine, options: SandboxOptions, founder: string) {
  const { run } = options
  const { secondRegion = false, monitoring } = options.cluster
  const network = await createNetwork(engine.docker, run)
  const issuer = createAuthority()
  const aws = startAws(options, network.own, issuer)
  const namespaces = layOutHosts({
    address: network.address,
    aws: `drill-${run}-aws:${AWS_PORT}`,
    gateway: monitoring && `drill-${run}-pushgateway:${GATEWAY_PORT}`,
    names: resolveSiteNames(options.cluster),
    hasSecondRegion: secondRegion,
  })
  const addresses: Record<string, Endpoint> = {}
  const startNetns = async (netns: NetnsLayout) => {
    const container = await createContainer(engine.docker, buildNetnsSpec(engine, options, netns))
    await container.start()
    const toxiproxy = await container.endpoint(TOXIPROXY_PORT)
    addresses[`${netns.name}:toxiproxy`] = toxiproxy
    addresses[`${netns.name}:api`] = await container.endpoint(netns.port)
    await new Links(toxiproxy).create(netns.links, options.signal)
  }
  const others = namespaces.filter(({ name }) => name !== founder)
  const [authority, account, transit] = await Promise.all([
    issuer,
    aws,
    startTransit(options),
    ...namespaces.filter(({ name }) => name === founder).map(startNetns),
  ])
  const empty = new DockerCluster(engine.docker, {
    ...buildStackData(options),
    ...account,
    gateway: network.own ?? network.address(1),
    namespaces,
    authority,
    transit,
    addresses, // `startOthers` adds the remaining hosts
    dns: namespaces.find(({ dns }) => dns !== undefined)?.dns,
  })
  await storeTransitSecrets(empty.data)
  return { empty, startOthers: () => Promise.all(others.map(startNetns)) }
}

/** Forms a Raft cluster of empty servers. Returns its tokens and keys. */
async function formCluster(
  cluster: DockerCluster,
  { name: founder, fast }: Founder,
  startOthers: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<Pick<ClusterData, 'rootToken' | 'keys' | 'harnessToken' | 'clientsToken'>> {
  const joiners = cluster.nodes.filter((node) => node !== founder)
  // The handover can freeze only two of four followers, so the next leader must join before the others.
  const late = fast && joiners.length > 2 ? joiners.splice(1) : []
  const others = startOthers().then(() =>
    Promise.all([
      ...joiners.map((node) => cluster.createNode(node)),
      fast || startBalancer(cluster),
    ]),
  )
  // Avoids an unhandled rejection, which would hide an error of the founder.
  others.catch(() => {})
  await cluster.createNode(founder, fast)
  const initialized = await initializeLeader(cluster, founder, signal)
  const root = cluster.vault(founder).withToken(initialized.rootToken)
  const prepared = prepareVault(root, cluster.data, cluster.auditFiles, signal)
  // Fill before the others join, so that they receive the data once and need no restart.
  const fill = (tokens: Awaited<typeof prepared>) => {
    const single = new DockerCluster(cluster.docker, { ...cluster.data, ...initialized, ...tokens })
    return fillFounder(single, founder, signal).finally(() => single.close())
  }
  const filled = cluster.data.options.synthetic && prepared.then(fill)
  const joined = Promise.all([others, filled]).then(() =>
    Promise.all(joiners.map((node) => joinLeader(cluster, node, founder, initialized, signal))),
  )
  const [tokens] = await Promise.all([prepared, joined])
  const joinLate = async (node: string) => {
    await cluster.createNode(node)
    await joinLeader(cluster, node, founder, initialized, signal)
  }
  await Promise.all(late.map(joinLate))
  return { ...initialized, ...tokens }
}

/** Joins a running, empty node to the leader. Waits until it is a standby that knows the leader. */
async function joinLeader(
  cluster: DockerCluster,
  node: string,
  leader: string,
  { keys }: Initialized,
  signal: AbortSignal | undefined,
): Promise<void> {
  const api = cluster.vault(node)
  const isShamir = cluster.data.options.seal === 'shamir'
  // A restart skips the 5 s until the next auto-unseal retry, but would abort a large transfer.
  const isRestarted = !isShamir && cluster.loadMs === 0
  const join = async () => {
    await requestJoin(cluster, node, leader, signal)
    if (!isRestarted) return
    // A node that restarts before it has the seal configuration can never join.
    const { n = 0 } = await api.call<{ n?: number }>('GET', 'sys/seal-status', { signal })
    if (n === 0) throw new NotYet('the node has no seal configuration yet')
  }
  const findObstacle = () => explainStoppedServers(cluster, { all: [node] })
  await until(`${node} joins`, join, { withinMs: 30_000, everyMs: 20, signal, findObstacle })
  if (isShamir) await completeJoin(cluster, node, keys, signal)
  if (isRestarted) await cluster.server(node).restart()
  await waitForNodeHealth(cluster, node, 'standby', signal)
  await waitUntilLeaderIsKnown(cluster, node, signal)
}

/**
 * Starts LocalStack in the network of a run.
 * @param own set if this process runs in a container in that network. LocalStack is then reached
 * directly, because published ports may be unreachable, as with Docker Desktop or ufw.
 * @param issuer signs the certificate for the site's S3 addresses
 * @param s3Port a second port, for hosts that reach those addresses without a proxy
 */
export async function startAws(
  { run, images, cluster, signal }: SandboxOptions,
  own: string | undefined,
  issuer: Promise<Authority>,
  s3Port?: number,
) {
  const { GenericContainer, Wait } = await import('testcontainers')
  signal?.throwIfAborted()
  const [host, ...others] = listS3Hosts(resolveSiteNames(cluster))
  const tls = host && (await issueCertificate(await issuer, { names: [host, ...others], ips: [] }))
  const files = tls ? [{ target: S3_CERTIFICATE, content: tls.key.reveal() + tls.cert }] : []
  class LoopbackContainer extends GenericContainer {
    // The engine has the image under exactly this name. testcontainers would add its mirror.
    constructor(reference: string) {
      super(reference)
      Object.assign(this.imageName, { string: reference })
      this.createOpts.Image = reference
    }

    // testcontainers publishes ports on all interfaces, and has no setting for the address.
    protected override async beforeContainerCreated(): Promise<void> {
      const bindings: Record<string, { HostIp?: string }[]> = this.hostConfig.PortBindings
      for (const binding of Object.values(bindings).flat()) binding.HostIp = '127.0.0.1'
    }
  }
  const container = await new LoopbackContainer(images.localstack.reference)
    .withName(`drill-${run}-aws`)
    .withAutoCleanup(false) // `sweep` replaces testcontainers' reaper
    .withNetworkMode(`drill-${run}`)
    .withLabels({ ...buildRunLabels(run) })
    .withHealthCheck({ test: NO_HEALTH_CHECK.Test } as never)
    .withExposedPorts(...(own === undefined ? [AWS_PORT] : []))
    .withEnvironment(buildLocalStackEnvironment(cluster, s3Port))
    .withEnvironment(tls ? { CUSTOM_SSL_CERT_PATH: S3_CERTIFICATE } : {})
    .withCopyContentToContainer(files)
    .withCopyFilesToContainer([
      REQUEST_LOG_HOOK,
      ...(cluster.secondRegion ? [REPLICATION_HOOK] : []),
    ])
    .withWaitStrategy(Wait.forLogMessage('Ready.'))
    .withStartupTimeout(90_000)
    .start()
  const awsUrl =
    own === undefined
      ? `http://127.0.0.1:${container.getMappedPort(AWS_PORT)}`
      : `http://${container.getIpAddress(`drill-${run}`)}:${AWS_PORT}`
  // The log shows that LocalStack has started, but not that this host can reach it.
  await waitForAws(awsUrl, signal)
  const sealKeyId = await prepareAccount(awsUrl, resolveSiteNames(cluster), cluster.secondRegion)
  if (cluster.secondRegion) await addReplicationRule(awsUrl, resolveSiteNames(cluster))
  return { awsUrl, sealKeyId }
}

const S3_CERTIFICATE = '/etc/localstack/s3.pem'

/** Removes the default route, and then runs its arguments. */
const CONFINE = `while ip route | grep -q ^default; do ip route del default; done; exec "$0" "$@"`

const buildNetnsSpec = (
  engine: Engine,
  { run, images }: SandboxOptions,
  { name, ip, port, hosts, dns }: NetnsLayout,
): ContainerSpec => ({
  name: `drill-${run}-${name}-netns`,
  image: images.toxiproxy,
  command: ['-host', '0.0.0.0'],
  // Idle Go threads spin, and with its small heap Toxiproxy would collect garbage all the time.
  env: { LOG_LEVEL: 'warn', GOMAXPROCS: '1', GOGC: '400' },
  // A procedure must never reach the real AWS, or anything else outside the stack.
  ...(name === 'operator' && {
    entrypoint: ['sh', '-ec', CONFINE, ...images.toxiproxy.entrypoint],
    capabilities: ['NET_ADMIN'],
  }),
  hostname: name,
  labels: buildRunLabels(run),
  network: { name: `drill-${run}`, ip },
  hosts,
  // Toxiproxy dials upstream serially. After a partition heals, it would wait up to 8 s for the SYN
  // retry of an old connection, and the recovery would look slower than it is.
  sysctls: { 'net.ipv4.tcp_syn_retries': '1' },
  ...((dns !== undefined || name === 'operator') && { dns: dns ?? NO_DNS }),
  ...(!engine.isLocal && { publish: [port, TOXIPROXY_PORT] }),
})

async function startBalancer(cluster: DockerCluster) {
  const { nodes, names, data, region } = cluster
  // The configuration is on a volume, so that the load balancer's tools container can edit it.
  const Name = cluster.volume(region.balancer, 'config')
  await cluster.docker.createVolume({ Name, Labels: buildRunLabels(data.run) })
  const config = buildBalancerConfig(cluster.ip('balancer'), nodes, names, data.options.healthCheck)
  const files: File[] = [{ path: BALANCER_CONFIG, content: config }]
  if (terminatesTls(names)) {
    const parts = await cluster.issueCertificateFiles(region.balancer, '')
    files.push({ path: BALANCER_CERTIFICATE, content: parts.map((each) => each.content).join('') })
  }
  await cluster.launch(region.balancer, {
    image: data.images.base,
    entrypoint: ['haproxy'],
    command: ['-W', '-db', '-f', BALANCER_CONFIG],
    network: { of: cluster.netns('balancer').name },
    volumes: { [Name]: dirname(BALANCER_CONFIG) },
    files,
  })
}
