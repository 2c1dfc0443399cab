import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { emptyBucket } from '../../cluster/aws/aws.ts'
import type { Capabilities } from '../../cluster/cluster.ts'
import type { Controls } from '../../cluster/controls.ts'
import { getDataDisk } from '../../cluster/disks.ts'
import { relieveFirstNode } from '../../cluster/hand-over.ts'
import { createIptablesPartitions } from '../../cluster/iptables.ts'
import { endTripledTimeouts } from '../../cluster/raft-timing.ts'
import { listRegions, nameRegion, REGIONS, SECOND_REGION } from '../../cluster/regions.ts'
import { readHcl } from '../../lib/hcl.ts'
import { Secret } from '../../lib/secret.ts'
import { seconds } from '../../lib/time.ts'
import { ignoreTimeout, NotYet, until } from '../../lib/until.ts'
import { formatPublicAddress } from '../../project/network.ts'
import { findSettingValue } from '../../project/user-config.ts'
import { DEFAULT_HEALTH_CHECK } from '../../spec/cluster-options.ts'
import { ignore } from '../engine/containers.ts'
import { FEATURES } from '../try-engine.ts'
import { listRoutes, SHOW_SERVERS } from './balancer.ts'
import { connectDatabase } from './database.ts'
import { findServingRegion, serveZone } from './dns.ts'
import { buildDockerAwsLink, buildShaping } from './link-faults.ts'
import { receiveAlerts } from './monitoring.ts'
import { buildApplications } from './pod.ts'
import { delaySyncs, getTracer, whyDelayIsLost, whyNotDelayed } from './slow-syncs.ts'
import { DockerStack } from './stack.ts'
import { logIn } from './stubs/login.ts'
import { DOCKER } from './target.ts'
import { buildTransitCapability } from './transit.ts'

export class DockerCluster extends DockerStack {
  readonly target = DOCKER
  readonly process = buildProcess(this)
  readonly machine = buildMachine(this)
  readonly firewall: Controls['firewall'] = {
    shell: (host) => this.rootShell(host),
    ip: async (host) => this.ip(host),
    observerIp: this.data.gateway,
  }
  readonly awsLink = buildDockerAwsLink(this)
  readonly release: Controls['release'] = {
    install: (node, version) => this.install(node, version),
  }

  get partitions(): Controls['partitions'] {
    return createIptablesPartitions(this.firewall, this.names)
  }

  get load(): Controls['load'] {
    return buildLoad(this)
  }

  get applications(): Controls['applications'] {
    return buildApplications(this, {
      url: formatPublicAddress(this.names),
      balancerIps: listRegions(this.data.options.secondRegion).map(({ balancer }) =>
        this.ip(balancer),
      ),
      dns: this.data.dns,
      authority: this.data.authority,
    })
  }

  get can(): Partial<Capabilities> {
    return buildDockerCapabilities(this)
  }

  get secondRegion(): DockerCluster {
    return new DockerCluster(this.docker, this.data, SECOND_REGION)
  }

  override async waitForRouting(signal: AbortSignal): Promise<void> {
    const { standbys, intervalMs, fall } = this.data.options.healthCheck ?? DEFAULT_HEALTH_CHECK
    if (standbys || !(await this.balancer.state())?.running) return
    const routesToLeader = async () => {
      const { output } = await this.balancer.exec(['bash', '-c', SHOW_SERVERS], {
        withinMs: 10_000,
      })
      const healths = await this.healths()
      const standby = listRoutes(output).find((node) => healths.get(node) === 'standby')
      if (standby !== undefined) throw new NotYet(`${standby} still gets traffic`)
    }
    const wait = { withinMs: (fall + 2) * intervalMs, everyMs: 200, signal }
    await until('only the leader gets traffic', routesToLeader, wait).catch(ignoreTimeout)
  }

  /** Removes all shells and the backups, and lets another node than the first lead. */
  override async reset(): Promise<boolean> {
    const { dns, monitoring, options } = this.data
    // An alert, a DNS record or a database user of this scenario could affect the next one.
    const hasMoreState = dns !== undefined || monitoring !== undefined || options.database === true
    const hasExpiredLeases = options.synthetic?.leaseTtlMs !== undefined
    if (hasMoreState || hasExpiredLeases || this.wasChanged) return false
    try {
      if (!(await this.hasOriginalConfig())) return false
      for (const node of this.nodes) {
        if ((await this.server(node).memoryLimit()) !== undefined) return false
      }
      await Promise.all(this.nodes.map((node) => this.server(node).resetFailed()))
      await this.container('operator').remove()
      await emptyBucket(this.data.awsUrl, this.names.bucket)
      await this.waitUntilHealthy({ withinMs: seconds(5) + this.electionSlackMs })
      await relieveFirstNode(this, (node) => this.server(node).restart())
      await Promise.all([this.resetShells(), endTripledTimeouts(this)])
      return (await this.findLeftovers()).length === 0
    } catch {
      return false // the caller starts a new cluster
    }
  }
}

/** `monitoring`, `regions`, `database` and `transit` exist only if the cluster's options say so. */
function buildDockerCapabilities(cluster: DockerStack): Partial<Capabilities> {
  const { monitoring, dnsEndpoint, options, transit } = cluster.data
  return {
    shaping: buildShaping(cluster),
    disk: buildDisk(cluster),
    memory: {
      limit: (node, bytes) => cluster.server(node).limitMemory(bytes),
      getLimit: (node) => cluster.server(node).memoryLimit(),
      wasKilled: (node) => cluster.server(node).wasOomKilled(),
    },
    certificates: {
      issue: (host, folder) => cluster.issueCertificateFiles(host, folder),
      async install(node, lifetimeMs) {
        await cluster.server(node).put(await cluster.issueTlsFiles(node, lifetimeMs))
        await cluster.server(node).kill('SIGHUP')
      },
    },
    balancer: {
      kill: () => cluster.balancer.kill('SIGKILL'),
      start: () => cluster.balancer.start(),
    },
    logins: { logIn: (host, context, user) => logIn(host, { ...context, cluster }, user) },
    ...(monitoring && {
      monitoring: {
        ...monitoring,
        receiveAlerts: (onAlert) => receiveAlerts(cluster, onAlert),
      },
    }),
    ...(dnsEndpoint !== undefined && { regions: buildRegions(cluster, dnsEndpoint) }),
    ...(options.database && {
      database: { shell: cluster.container('database'), connect: () => connectDatabase(cluster) },
    }),
    ...(transit && {
      transit: buildTransitCapability(cluster, transit, (node) => readSealToken(cluster, node)),
    }),
  }
}

const buildProcess = (cluster: DockerStack): Controls['process'] => ({
  async find(node) {
    const state = await cluster.server(node).state()
    return state?.running ? { id: String(state.pid), isFrozen: state.paused } : undefined
  },
  crash: (node) => cluster.server(node).signal('SIGKILL'),
  stop: (node) => cluster.server(node).stop(),
  freeze: (node) => cluster.server(node).pause(),
  async thaw(node) {
    if ((await cluster.server(node).state())?.paused) await cluster.server(node).unpause()
  },
})

const buildMachine = (cluster: DockerStack): Controls['machine'] => ({
  exists: async (node) => (await cluster.server(node).state()) !== undefined,
  // The container's ID identifies the disk, because both are created and removed together.
  findDiskId: async (node) => (await cluster.server(node).raw.inspect().catch(ignore(404)))?.Id,
  destroy: (node) => cluster.destroyNode(node),
  provide: (node, server) => cluster.provideNode(node, server),
})

async function readSealToken({ server, paths }: DockerStack, node: string): Promise<Secret> {
  const settings = readHcl(String(await server(node).read(paths.config)))
  const token = findSettingValue(settings, 'seal', 'token')
  if (token === undefined) throw new Error(`the seal of ${node} has no token in ${paths.config}`)
  return new Secret(token)
}

function buildDisk(cluster: DockerStack): Capabilities['disk'] {
  const getWriteBlocker = (node: string, id: number) => cluster.container(`${node}-hangs-${id}`)
  return {
    async holdWrites(node, id) {
      const content = readFileSync(join(import.meta.dirname, 'hang-writes.py'))
      await cluster.launch(`${node}-hangs-${id}`, {
        image: cluster.data.images.base,
        entrypoint: ['python3', '/hang-writes.py', cluster.paths.data],
        network: { of: cluster.netns(node).name },
        volumes: { [cluster.volume(node, 'data')]: getDataDisk(cluster.paths) },
        ...FEATURES.hangingWrites.privileges,
        files: [{ path: '/hang-writes.py', content }],
      })
    },
    // hang-writes.py exits at once on a kernel without userfaultfd.
    async whyNotHeld(node, id) {
      const holder = getWriteBlocker(node, id)
      return (await holder.state())?.running === false ? (await holder.logs()).trim() : undefined
    },
    releaseWrites: (node, id) => getWriteBlocker(node, id).remove(),
    delaySyncs: (node, ms) => delaySyncs(cluster, node, ms),
    whyNotDelayed: (node) => whyNotDelayed(cluster, node),
    whyDelayIsLost: (node) => whyDelayIsLost(cluster, node),
    endSyncDelay: (node) => getTracer(cluster, node).remove(),
  }
}

function buildLoad(cluster: DockerStack): Controls['load'] {
  const url = formatPublicAddress({ ...cluster.names, hostname: 'balancer' })
  const ip = cluster.ip('balancer')
  const network = { name: cluster.data.network, ip: ip.replace(/\d+$/, '249') }
  return {
    balancer: { url, ip, ca: cluster.data.authority.ca },
    create: (spec) => cluster.create('k6', { ...spec, network }),
  }
}

function buildRegions(cluster: DockerStack, server: string): Capabilities['regions'] {
  const findIp = (balancer: string) =>
    cluster.data.namespaces.find(({ name }) => name === balancer)?.ip
  const regions = REGIONS.map((each) => [
    findIp(each.balancer),
    { ...cluster.data.addresses[`${each.balancer}:api`], place: nameRegion(each, cluster.names) },
  ])
  return {
    own: cluster.region,
    sealKeyId: cluster.data.sealKeyId,
    dns: { server, regions: Object.fromEntries(regions) },
    second: () => cluster.secondRegion,
    serving: () => findServingRegion(cluster, server),
    publishZone: () => serveZone(cluster),
    freezeDns: () => cluster.container('dns').pause(),
    thawDns: () => cluster.container('dns').unpause(),
  }
}
