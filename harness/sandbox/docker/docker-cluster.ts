import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Capabilities } from '../../cluster/cluster.ts'
import { getDataDisk } from '../../cluster/disks.ts'
import { createIptablesPartitions } from '../../cluster/iptables.ts'
import { FIRST_REGION, SECOND_REGION } from '../../cluster/regions.ts'
import { listScalars, readHcl, unquoteHcl } from '../../lib/hcl.ts'
import { Secret } from '../../lib/secret.ts'
import { formatPublicAddress } from '../../project/network.ts'
import { ignore } from '../engine/containers.ts'
import { buildDockerAwsLink } from './aws-link.ts'
import { findServingRegion, serveZone } from './dns.ts'
import { receiveAlerts } from './monitoring.ts'
import { buildApplicationsCapability } from './pod.ts'
import { resetCluster } from './reset.ts'
import { buildShaping } from './shaping.ts'
import { DockerStack } from './stack.ts'
import { logIn } from './stubs/login.ts'
import { DOCKER } from './target.ts'
import { buildTransitCapability } from './transit.ts'

export class DockerCluster extends DockerStack {
  readonly target = DOCKER

  get can(): Partial<Capabilities> {
    return buildDockerCapabilities(this)
  }

  get secondRegion(): DockerCluster {
    return new DockerCluster(this.docker, this.data, SECOND_REGION)
  }

  override reset({ restart }: { readonly restart: boolean }): Promise<boolean> {
    return resetCluster(this, restart)
  }
}

/** `monitoring`, `regions`, `database` and `transit` exist only if the cluster's options say so. */
function buildDockerCapabilities(cluster: DockerStack): Partial<Capabilities> {
  const { gateway, monitoring, dns, options, transit } = cluster.data
  const firewall: Capabilities['firewall'] = {
    shell: (host) => cluster.tools(host),
    ip: async (host) => cluster.ip(host),
    observerIp: gateway,
  }
  return {
    admin: cluster.data,
    rootShell: { open: (node) => cluster.tools(node) },
    process: {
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
    },
    machine: {
      exists: async (node) => (await cluster.server(node).state()) !== undefined,
      // The container's ID identifies the disk, because both are created and removed together.
      findDiskId: async (node) => (await cluster.server(node).raw.inspect().catch(ignore(404)))?.Id,
      destroy: (node) => cluster.destroyNode(node),
      provide: (node) => cluster.provideNode(node),
    },
    firewall,
    partitions: createIptablesPartitions(firewall, cluster.names),
    shaping: buildShaping(cluster),
    awsLink: buildDockerAwsLink(cluster),
    disk: buildDisk(cluster),
    memory: {
      limit: (node, bytes) => cluster.server(node).limitMemory(bytes),
      getLimit: (node) => cluster.server(node).memoryLimit(),
      async wasKilled(node) {
        const { State } = await cluster.server(node).raw.inspect()
        // Some engines keep OOMKilled set after the next start.
        return !State.Running && State.OOMKilled
      },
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
    logins: buildLogins(cluster),
    release: { install: (node, version) => cluster.install(node, version) },
    load: buildLoadCapability(cluster),
    applications: buildApplicationsCapability(cluster, {
      url: formatPublicAddress(cluster.names),
      balancerIps: [
        cluster.ip(FIRST_REGION.balancer),
        ...(options.secondRegion ? [cluster.ip(SECOND_REGION.balancer)] : []),
      ],
      dns,
    }),
    ...(monitoring && {
      monitoring: {
        ...monitoring,
        receiveAlerts: (onAlert) => receiveAlerts(cluster, onAlert),
      },
    }),
    ...(dns !== undefined && { regions: buildRegions(cluster, dns) }),
    ...(options.database && { database: { shell: cluster.container('database') } }),
    ...(transit && {
      transit: buildTransitCapability(cluster, transit, (node) => readSealToken(cluster, node)),
    }),
  }
}

async function readSealToken({ server, paths }: DockerStack, node: string): Promise<Secret> {
  const settings = readHcl(String(await server(node).read(paths.config)))
  const seals = settings.filter(({ name }) => name === 'seal')
  const token = listScalars(seals).find(({ name }) => name === 'token')
  if (token === undefined) throw new Error(`the seal of ${node} has no token in ${paths.config}`)
  return new Secret(unquoteHcl(String(token.value)))
}

function buildDisk(cluster: DockerStack): Capabilities['disk'] {
  const getWriteBlocker = (node: string, id: number) => cluster.container(`${node}-hangs-${id}`)
  return {
    async holdWrites(node, id) {
      const content = readFileSync(join(import.meta.dirname, 'hang-writes.py'))
      const container = await cluster.create({
        name: getWriteBlocker(node, id).name,
        image: cluster.data.images.toolbox,
        entrypoint: ['python3', '/hang-writes.py', cluster.paths.data],
        network: { of: cluster.netns(node).name },
        volumes: { [cluster.volume(node, 'data')]: getDataDisk(cluster.paths) },
        capabilities: ['SYS_PTRACE'],
        isUnconfined: true,
        files: [{ path: '/hang-writes.py', content }],
      })
      await container.start()
    },
    // hang-writes.py exits at once on a kernel without userfaultfd.
    async whyNotHeld(node, id) {
      const holder = getWriteBlocker(node, id)
      return (await holder.state())?.running === false ? (await holder.logs()).trim() : undefined
    },
    releaseWrites: (node, id) => getWriteBlocker(node, id).remove(),
  }
}

const buildLogins = (cluster: DockerStack): Capabilities['logins'] => ({
  logIn: (host, context, user) => logIn(host, { ...context, cluster }, user),
})

function buildLoadCapability(cluster: DockerStack): Capabilities['load'] {
  const { network, authority } = cluster.data
  const ip = cluster.ip('balancer')
  return {
    balancer: {
      url: formatPublicAddress({ ...cluster.names, hostname: 'balancer' }),
      ip,
      ca: authority.ca,
    },
    create: (spec) =>
      cluster.create({
        ...spec,
        name: cluster.container('k6').name,
        network: { name: network, ip: ip.replace(/\d+$/, '249') },
      }),
  }
}

function buildRegions(cluster: DockerStack, server: string): Capabilities['regions'] {
  const findIp = (balancer: string) =>
    cluster.data.namespaces.find(({ name }) => name === balancer)?.ip
  const regions = [FIRST_REGION, SECOND_REGION].map(({ name, balancer }) => [
    findIp(balancer),
    name,
  ])
  return {
    own: cluster.region,
    sealKeyId: cluster.data.sealKeyId,
    dns: { server, regions: Object.fromEntries(regions) },
    second: () => cluster.secondRegion,
    serving: () => findServingRegion(cluster),
    publishZone: () => serveZone(cluster),
    freezeDns: () => cluster.container('dns').pause(),
    thawDns: () => cluster.container('dns').unpause(),
  }
}
