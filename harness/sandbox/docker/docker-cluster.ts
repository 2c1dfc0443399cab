import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Capabilities } from '../../cluster/cluster.ts'
import { dataDiskOf } from '../../cluster/disks.ts'
import { partitionsBy } from '../../cluster/iptables.ts'
import { FIRST_REGION, SECOND_REGION } from '../../cluster/regions.ts'
import { readHcl, scalarsIn, textOf } from '../../lib/hcl.ts'
import { Secret } from '../../lib/secret.ts'
import { addressOf } from '../../project/network.ts'
import { ignore } from '../engine/containers.ts'
import { awsLinkOf } from './aws-link.ts'
import { serveZone, servingRegion } from './dns.ts'
import { receiveAlerts } from './monitoring.ts'
import { applicationsOf } from './pod.ts'
import { resetCluster } from './reset.ts'
import { shapingOf } from './shaping.ts'
import { DockerStack } from './stack.ts'
import { logIn } from './stubs/login.ts'
import { DOCKER } from './target.ts'
import { transitOf } from './transit.ts'

export class DockerCluster extends DockerStack {
  readonly target = DOCKER

  get can(): Partial<Capabilities> {
    return capabilitiesOf(this)
  }

  get secondRegion(): DockerCluster {
    return new DockerCluster(this.docker, this.data, SECOND_REGION)
  }

  override reset({ restart }: { readonly restart: boolean }): Promise<boolean> {
    return resetCluster(this, restart)
  }
}

/** `monitoring`, `regions`, `database` and `transit` exist only if the cluster's options say so. */
function capabilitiesOf(cluster: DockerStack): Partial<Capabilities> {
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
      diskOf: async (node) => (await cluster.server(node).raw.inspect().catch(ignore(404)))?.Id,
      destroy: (node) => cluster.destroyNode(node),
      provide: (node) => cluster.provideNode(node),
    },
    firewall,
    partitions: partitionsBy(firewall, cluster.names),
    shaping: shapingOf(cluster),
    awsLink: awsLinkOf(cluster),
    disk: buildDisk(cluster),
    memory: {
      limit: (node, bytes) => cluster.server(node).limitMemory(bytes),
      limitOf: (node) => cluster.server(node).memoryLimit(),
      async wasKilled(node) {
        const { State } = await cluster.server(node).raw.inspect()
        // Some engines keep OOMKilled set after the next start.
        return !State.Running && State.OOMKilled
      },
    },
    certificates: {
      issue: (host, folder) => cluster.certificateFor(host, folder),
      async install(node, lifetimeMs) {
        await cluster.server(node).put(await cluster.tlsFilesOf(node, lifetimeMs))
        await cluster.server(node).kill('SIGHUP')
      },
    },
    balancer: {
      kill: () => cluster.balancer.kill('SIGKILL'),
      start: () => cluster.balancer.start(),
    },
    logins: loginsOf(cluster),
    release: { install: (node, version) => cluster.install(node, version) },
    load: loadOf(cluster),
    applications: applicationsOf(cluster, {
      url: addressOf(cluster.names),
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
    ...(dns !== undefined && { regions: regionsOf(cluster, dns) }),
    ...(options.database && { database: { shell: cluster.container('database') } }),
    ...(transit && { transit: transitOf(cluster, transit, (node) => sealTokenOf(cluster, node)) }),
  }
}

async function sealTokenOf({ server, paths }: DockerStack, node: string): Promise<Secret> {
  const settings = readHcl(String(await server(node).read(paths.config)))
  const seals = settings.filter(({ name }) => name === 'seal')
  const token = scalarsIn(seals).find(({ name }) => name === 'token')
  if (token === undefined) throw new Error(`the seal of ${node} has no token in ${paths.config}`)
  return new Secret(textOf(String(token.value)))
}

function buildDisk(cluster: DockerStack): Capabilities['disk'] {
  const holderOf = (node: string, id: number) => cluster.container(`${node}-hangs-${id}`)
  return {
    async holdWrites(node, id) {
      const content = readFileSync(join(import.meta.dirname, 'hang-writes.py'))
      const container = await cluster.create({
        name: holderOf(node, id).name,
        image: cluster.data.images.toolbox,
        entrypoint: ['python3', '/hang-writes.py', cluster.paths.data],
        network: { of: cluster.netns(node).name },
        volumes: { [cluster.volume(node, 'data')]: dataDiskOf(cluster.paths) },
        capabilities: ['SYS_PTRACE'],
        isUnconfined: true,
        files: [{ path: '/hang-writes.py', content }],
      })
      await container.start()
    },
    // hang-writes.py exits at once on a kernel without userfaultfd.
    async whyNotHeld(node, id) {
      const holder = holderOf(node, id)
      return (await holder.state())?.running === false ? (await holder.logs()).trim() : undefined
    },
    releaseWrites: (node, id) => holderOf(node, id).remove(),
  }
}

const loginsOf = (cluster: DockerStack): Capabilities['logins'] => ({
  logIn: (host, context, user) => logIn(host, { ...context, cluster }, user),
})

function loadOf(cluster: DockerStack): Capabilities['load'] {
  const { network, authority } = cluster.data
  const ip = cluster.ip('balancer')
  return {
    balancer: { url: addressOf({ ...cluster.names, hostname: 'balancer' }), ip, ca: authority.ca },
    create: (spec) =>
      cluster.create({
        ...spec,
        name: cluster.container('k6').name,
        network: { name: network, ip: ip.replace(/\d+$/, '249') },
      }),
  }
}

function regionsOf(cluster: DockerStack, server: string): Capabilities['regions'] {
  const ipOf = (balancer: string) =>
    cluster.data.namespaces.find(({ name }) => name === balancer)?.ip
  const regions = [FIRST_REGION, SECOND_REGION].map(({ name, balancer }) => [ipOf(balancer), name])
  return {
    own: cluster.region,
    sealKeyId: cluster.data.sealKeyId,
    dns: { server, regions: Object.fromEntries(regions) },
    second: () => cluster.secondRegion,
    serving: () => servingRegion(cluster),
    publishZone: () => serveZone(cluster),
    freezeDns: () => cluster.container('dns').pause(),
    thawDns: () => cluster.container('dns').unpause(),
  }
}
