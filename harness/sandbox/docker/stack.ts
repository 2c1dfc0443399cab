import { dirname } from 'node:path/posix'
import type Dockerode from 'dockerode'
import { buildInstanceRole } from '../../cluster/aws/aws.ts'
import { limitBandwidth } from '../../cluster/bandwidth.ts'
import { buildNetworkEnvironment, type RestartDecision } from '../../cluster/cluster.ts'
import { listNodeDisks, listServiceFolders, SERVICE_UID } from '../../cluster/disks.ts'
import type { MonitoringUrls } from '../../cluster/monitoring.ts'
import {
  FIRST_REGION,
  getBalancerName,
  getHostRegion,
  listAllNodes,
  listRegionNodes,
  nameRegion,
  type Region,
} from '../../cluster/regions.ts'
import { TRUST_STORE } from '../../cluster/shell.ts'
import type { LastingStop } from '../../cluster/stopped-servers.ts'
import { chooseAutoUnseal, listTransitFiles } from '../../cluster/transit.ts'
import {
  buildServerConfig,
  buildSiteOverrides,
  describeKmsPlugin,
  listAuditFiles,
} from '../../cluster/vault/config.ts'
import { requireSupported } from '../../cluster/vault/products.ts'
import { type Authority, issueCertificate } from '../../lib/certificates.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import type { File } from '../../lib/files.ts'
import { type Endpoint, fetchDirect } from '../../lib/http.ts'
import type { Secret } from '../../lib/secret.ts'
import { formatNodeAddress, listHostAliases } from '../../project/network.ts'
import { hasIpSans } from '../../project/user-config.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { DEFAULT_PATHS } from '../../spec/site-names.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import { Container, ignore } from '../engine/containers.ts'
import { connectEngine } from '../engine/engine.ts'
import { buildRunLabels } from '../engine/sweep.ts'
import { reuseImage } from '../images/images.ts'
import { loadKmsPlugin, PROGRAMS, provideProgram, REAL_PROGRAMS } from '../images/programs.ts'
import { SandboxStack, type StackData, type StackSpec, toInterference } from '../stack.ts'
import { estimateNodeDiskBytes } from '../synthetic/capacity.ts'
import { BALANCER_CONFIG } from './balancer.ts'
import { listLinkIps, type NetnsLayout } from './layout.ts'
import { Links } from './links.ts'
import { Service } from './service.ts'
import { getTracer, resumeSyncDelay } from './slow-syncs.ts'
import { readStoredToken } from './transit.ts'

export type DockerClusterData = StackData & {
  /** The IP address at which containers reach this process. */
  readonly gateway: string
  readonly namespaces: readonly NetnsLayout[]
  /** The addresses at which this host reaches the stack's ports, by keys such as `vault-1:api`. */
  readonly addresses: Readonly<Record<string, { readonly host: string; readonly port: number }>>
  /** The DNS server's address. Set only with two regions. */
  readonly dns?: string | undefined
  /** `host:port` at which this host reaches the DNS server. */
  readonly dnsEndpoint?: string | undefined
  /** Set if monitoring runs. `pending` names the alerts that are active on the healthy cluster. */
  readonly monitoring?: MonitoringUrls & { readonly pending: readonly string[] }
  readonly sealKeyId: string
  readonly authority: Authority
}

/** User name and password of the PostgreSQL administrator. */
export const DATABASE_ADMIN = ['dba', 'drill'] as const

/** Services by container name, so that all `DockerStack` objects of a cluster share their state. */
const SERVERS = new Map<string, Service>()

/**
 * The containers of a cluster in Docker, with its load balancer, LocalStack and operator's host.
 * `nodes` and `balancer` refer to one region, but methods accept host names from both regions.
 */
export abstract class DockerStack extends SandboxStack<DockerClusterData> {
  readonly region: Region
  readonly nodes: readonly string[]
  /**
   * The image ID of the version that `install` put on each node. The value becomes `undefined` when
   * the host is replaced, because a new host has the original version.
   */
  readonly #installed = new Map<string, string | undefined>()
  /** The logs of servers that were removed, by node. */
  readonly #oldLogs = new Map<string, string>()
  /** Tool containers that are starting, by host. */
  readonly #starting = new Map<string, Promise<Container>>()

  constructor(docker: Dockerode, data: DockerClusterData, region = FIRST_REGION) {
    super(docker, data)
    this.region = region
    this.nodes = listRegionNodes(region, this.names)
    this.secrets.push(data.authority.key)
  }

  /** The same stack, seen from its second region. */
  abstract readonly secondRegion: DockerStack

  /** Nodes of all regions. */
  get allNodes(): readonly string[] {
    return this.data.options.secondRegion ? listAllNodes(this.names) : this.names.hosts
  }

  // --- containers ----------------------------------------------------------------------------

  server = (node: string): Service => {
    if (!this.allNodes.includes(node)) {
      throw new RangeError(`there is no node "${node}", only ${this.allNodes.join(', ')}`)
    }
    const { name } = this.container(node)
    const { unit, service } = this.names
    const afterStart = () => resumeSyncDelay(this, node)
    const server = SERVERS.get(name) ?? new Service(this.docker, name, unit, service, afterStart)
    SERVERS.set(name, server)
    return server
  }

  /** Returns the container that owns the network namespace of a node, `balancer` or `operator`. */
  netns = (name: string): Container => this.container(`${this.#resolveHost(name)}-netns`)

  /** Resolves `balancer` to the name of this region's load balancer. */
  #resolveHost = (name: string): string => (name === 'balancer' ? this.region.balancer : name)

  get balancer(): Container {
    return this.container(this.region.balancer)
  }

  links(netns: string): Links {
    return new Links(this.#address(netns, 'toxiproxy'))
  }

  #address(netns: string, port: 'api' | 'toxiproxy') {
    const address = this.data.addresses[`${this.#resolveHost(netns)}:${port}`]
    if (address === undefined) throw new RangeError(`${netns} has no port ${port}`)
    return address
  }

  /**
   * Returns a host's tools container: a shell with iptables in the host's network namespace. For a
   * node or a load balancer, `ssh` logs in here, even while the server is down. The container then
   * mounts the host's disks, and has the same programs as the operator's host.
   */
  rootShell(netns: string): Promise<Container> {
    // Concurrent faults may need the same container.
    const known = this.#starting.get(netns)
    const tools = known ?? this.#startTools(netns).finally(() => this.#starting.delete(netns))
    this.#starting.set(netns, tools)
    return tools
  }

  async #startTools(netns: string): Promise<Container> {
    const host = this.#resolveHost(netns)
    const name = `${host}-tools`
    const container = this.container(name)
    const state = await container.state()
    if (state?.running) return container
    if (state !== undefined) await container.remove()
    const disks = this.#listDisks(host)
    // The stub of nft needs the real program, which the base image lacks.
    const image = this.data.images[netns === 'operator' ? 'operator' : 'base']
    const spec =
      Object.keys(disks).length > 0
        ? this.#buildShellSpec({ ...(await this.#provideSharedVolumes()), ...disks }, netns)
        : { image, network: { of: this.netns(netns).name } }
    await this.create(name, {
      ...spec,
      // A node gets its files at the first login, which most scenarios never need.
      files: host === getHostRegion(host).balancer ? [this.#role.file] : [],
      capabilities: ['NET_ADMIN', 'NET_RAW'],
      cpuShares: 256, // it must not take CPU time from the servers
    }).catch(ignore(409)) // created concurrently
    await container.start()
    return container
  }

  /** Returns the mounts that all shells share: the programs, and the sockets of the `ssh` stub. */
  async #provideSharedVolumes(): Promise<Readonly<Record<string, string>>> {
    const Name = this.volume('ssh', 'sockets')
    await this.docker.createVolume({ Name, Labels: buildRunLabels(this.data.run) })
    return { ...PROGRAMS, [Name]: '/run/drill-ssh' }
  }

  /** Returns a node's tools container, with the Vault CLI installed. */
  async provideNodeShell(node: string): Promise<Container> {
    const shell = await this.rootShell(node)
    if (!(await shell.has(this.#role.file.path))) await this.#installCli(shell)
    return shell
  }

  /**
   * Returns the container that the `docker exec` stub enters, because the server's own image may
   * lack a shell. It has the node's disks and the Vault CLI, but none of the host's other files.
   */
  async provideExecContainer(node: string): Promise<Container> {
    const container = this.container(`${node}-inside`)
    if ((await container.state())?.running) return container
    await container.remove()
    const volumes = { ...(await this.#provideSharedVolumes()), ...this.#listDisks(node) }
    await this.create(`${node}-inside`, this.#buildShellSpec(volumes, node))
    await this.#installCli(container)
    await container.start()
    return container
  }

  removeExecContainer = (node: string): Promise<void> => this.container(`${node}-inside`).remove()

  #removeShells = (host: string) =>
    Promise.all([this.container(`${host}-tools`).remove(), this.removeExecContainer(host)])

  /** A tmpfs volume keeps its data only while a running container mounts it. */
  async #holdDisks(node: string): Promise<void> {
    const { dataMiB, auditMiB } = this.data.options
    if (dataMiB || auditMiB) await this.rootShell(node)
  }

  /** Removes the processes and files that shells have left on the hosts. All servers must run. */
  protected async resetShells(): Promise<void> {
    await Promise.all([...this.nodes, 'balancer'].map(this.#removeShells))
    await Promise.all(this.nodes.map((node) => this.#holdDisks(node)))
  }

  volume = (node: string, what: string): string => `drill-${this.data.run}-${node}-${what}`

  /** The volumes of a node or a load balancer, and their mount points. Other hosts have none. */
  #listDisks(host: string): Readonly<Record<string, string>> {
    if (host === getHostRegion(host).balancer)
      return { [this.volume(host, 'config')]: dirname(BALANCER_CONFIG) }
    const disks = this.allNodes.includes(host) ? [...listNodeDisks(this.paths)] : []
    return Object.fromEntries(disks.map(([folder, what]) => [this.volume(host, what), folder]))
  }

  /** Removes a node's server and disks. The node keeps its address and links. */
  async destroyNode(node: string): Promise<void> {
    const server = this.server(node)
    // Remove any hung-disk fault first: a server that is blocked on I/O cannot be killed.
    const filters = { name: [`^/?${this.container(`${node}-hangs-`).name}\\d+$`] }
    for (const { Names } of await this.docker.listContainers({ all: true, filters })) {
      await new Container(this.docker, Names[0]?.slice(1) ?? '').remove()
    }
    await server.kill('SIGKILL').catch(ignore(404, 409)) // 409: it has already exited
    await getTracer(this, node).remove() // a slow disk is gone with its host
    const log = await server.logs().catch(ignore(404))
    if (log !== undefined) this.#oldLogs.set(node, this.#getOldLog(node) + log)
    await Promise.all([server.remove(), this.#removeShells(node)])
    for (const volume of Object.keys(this.#listDisks(node))) {
      await this.docker.getVolume(volume).remove({ force: true }).catch(ignore(404))
    }
  }

  /** Replaces a node with a new server that has empty disks. */
  async provideNode(node: string, server?: 'stopped'): Promise<void> {
    await this.destroyNode(node)
    await (server === 'stopped' ? this.#createServer(node) : this.createNode(node))
  }

  /**
   * Starts the server of a node that has no server and no disks.
   * @param options those of its configuration
   */
  async createNode(node: string, options = this.data.options): Promise<void> {
    await this.#createServer(node, options)
    await this.server(node).start()
  }

  async #createServer(node: string, options = this.data.options): Promise<void> {
    const syntheticBytes = options.synthetic ? estimateNodeDiskBytes(options.synthetic) : 0
    const sizes: Record<string, number | undefined> = {
      data: options.dataMiB && options.dataMiB + Math.ceil(syntheticBytes / 2 ** 20),
      audit: options.auditMiB,
    }
    for (const what of listNodeDisks(this.paths).values()) {
      const mib = sizes[what]
      await this.docker.createVolume({
        Name: this.volume(node, what),
        Labels: buildRunLabels(this.data.run),
        ...(mib && { DriverOpts: { type: 'tmpfs', device: 'tmpfs', o: `size=${mib}m` } }),
      })
    }
    if (this.#installed.has(node)) this.#installed.set(node, undefined)
    await this.#holdDisks(node)
    await this.create(node, await this.#buildServerSpec(node, options))
  }

  /** Writes the project's configuration to a node that was created with other options. */
  async restoreConfig(node: string): Promise<void> {
    const content = await this.#buildOriginalConfig(node)
    await this.server(node).put([{ path: this.paths.config, content, owner: SERVICE_UID }])
  }

  async #buildOriginalConfig(node: string): Promise<string> {
    const { product, version, transit, options } = this.data
    return this.#serverConfig(node, options, await loadKmsPlugin(product, version), transit?.token)
  }

  /**
   * Installs another version on a node or on `operator`, as a package manager does. A running
   * server uses it from its next start. The first use of a version on an engine takes some seconds.
   * @param version its number, `current` or `previous`
   * @throws {ImageMissing} with the available versions; {WrongInput} if it is not supported
   */
  async install(host: string, version: string): Promise<void> {
    const { product } = this.data
    requireSupported({ product, version })
    const server = await reuseImage(await connectEngine(), product, version)
    if (host === 'operator') return this.#installCli(await this.operator(), [], server)
    const { id, path } = await provideProgram(this.docker, this.data.run, server, this.server(host))
    await this.server(host).link(this.data.images.server.entrypoint[0] ?? '', path)
    this.#installed.set(host, id)
    await this.#installCli(await this.rootShell(host), [], server)
  }

  override get wasChanged(): boolean {
    return this.#installed.size > 0
  }

  /** Whether all servers have their original configuration. Procedures can change it. */
  async hasOriginalConfig(): Promise<boolean> {
    const lines = (text: string) => text.split(/\n\s*/).join('\n').trim()
    const same = this.nodes.map(async (node) => {
      const now = String(await this.server(node).read(this.paths.config))
      return lines(now) === lines(await this.#buildOriginalConfig(node))
    })
    return (await Promise.all(same)).every(Boolean)
  }

  /** Gives a shell the CLI of a server image, the instance role, the CA and `files`, in one upload. */
  async #installCli(
    shell: Container,
    files: readonly File[] = [],
    server = this.data.images.server,
  ): Promise<void> {
    const { path } = await provideProgram(this.docker, this.data.run, server, shell)
    const commands = ['vault', 'bao'].map((name) => ({
      path: `${REAL_PROGRAMS}/${name}`,
      content: `#!/bin/sh\nexec ${path} "$@"\n`,
      mode: 0o755,
    }))
    const trusted = { path: TRUST_STORE, content: this.data.authority.ca }
    await shell.put([...commands, ...files, trusted, this.#role.file])
  }

  /**
   * Whether hosts get a CA file: only if the site uses TLS or sets a CA path. Otherwise a procedure
   * that reads the file must fail, as it would on the user's real hosts.
   */
  get #hasCaFile(): boolean {
    return this.names.tls || this.names.publicTls || this.paths.ca !== DEFAULT_PATHS.ca
  }

  /** Issues a certificate, and returns the node's TLS files. Parts with the same path are joined. */
  async issueTlsFiles(node: string, lifetimeMs?: number): Promise<readonly File[]> {
    const [cert, key] = await this.issueCertificateFiles(node, '', lifetimeMs)
    const parts = [
      { path: this.paths.cert, content: cert.content },
      { path: this.paths.key, content: key.content },
      { path: this.paths.ca, content: this.data.authority.ca },
    ]
    return [...Map.groupBy(parts, ({ path }) => path)].map(([path, same]) => ({
      path,
      content: same.map(({ content }) => `${content.trimEnd()}\n`).join(''),
      mode: path === this.paths.key ? 0o600 : 0o644,
      owner: SERVICE_UID,
    }))
  }

  /** Issues `cert.pem` and `key.pem` in `folder` for a node. */
  async issueCertificateFiles(node: string, folder: string, lifetimeMs?: number) {
    const forPeers = hasIpSans(this.data.options) ? listLinkIps(this.nodes) : []
    const { cert, key } = await issueCertificate(this.data.authority, {
      names: [
        ...listHostAliases(node, this.names),
        'balancer',
        getBalancerName(getHostRegion(node), this.names),
        this.names.hostname,
        'localhost',
      ],
      ips: [this.ip(node), this.ip(getHostRegion(node).balancer), '127.0.0.1', ...forPeers],
      ...(lifetimeMs && { lifetimeMs }),
    })
    return [
      { path: `${folder}/cert.pem`, content: cert },
      { path: `${folder}/key.pem`, content: key.reveal(), mode: 0o600 },
    ] as const
  }

  async #buildServerSpec(node: string, options: ClusterOptions): Promise<StackSpec> {
    const { product, version, images, transit, awsUrl } = this.data
    const plugin = await loadKmsPlugin(product, version)
    const token =
      transit && (await readStoredToken(awsUrl, nameRegion(getHostRegion(node), this.names)))
    const config = this.#serverConfig(node, options, plugin, token)
    const hasCaFile = this.#hasCaFile || config.includes(this.paths.ca)
    return {
      image: images.server,
      command: ['server', `-config=${this.paths.config}`],
      // Nodes trust the stack's CA, as they would trust a company's private CA.
      // Without AWS_REGION, a seal stanza that lacks `region` would query the instance metadata.
      env: {
        SSL_CERT_FILE: this.paths.ca,
        AWS_REGION: nameRegion(getHostRegion(node), this.names),
        ...this.#role.server,
      },
      network: { of: this.netns(node).name },
      user: this.names.user === 'root' ? 0 : SERVICE_UID,
      volumes: { ...this.#listDisks(node), ...PROGRAMS },
      folders: listServiceFolders(this.paths),
      files: [
        { path: this.paths.config, content: config, owner: SERVICE_UID },
        ...(plugin === undefined ? [] : [plugin]),
        ...listTransitFiles(transit),
        ...(await this.issueTlsFiles(node)).filter(
          ({ path }) => hasCaFile || path !== this.paths.ca,
        ),
      ],
    }
  }

  #serverConfig(
    node: string,
    options: ClusterOptions,
    plugin: File | undefined,
    token: Secret | undefined,
  ): string {
    const { run, product, version, transit } = this.data
    const region = nameRegion(getHostRegion(node), this.names)
    // Each region has its own alias, so that the key can be replaced.
    const kms = { keyId: this.names.kmsAlias, region }
    const peers = listRegionNodes(getHostRegion(node), this.names)
    const overrides = {
      product,
      version,
      ...buildSiteOverrides(node, this.names, peers),
      ip: this.ip(node),
      peerIps: listLinkIps(peers),
      caPem: this.data.authority.ca,
      audit: this.auditFiles,
      seal: chooseAutoUnseal(options, kms, transit && { address: transit.address, token }),
      plugin: plugin && describeKmsPlugin(plugin.content),
    }
    return buildServerConfig(overrides, options, `drill-${run}`)
  }

  /** Audit devices: name → file on each node. */
  get auditFiles(): Readonly<Record<string, string>> {
    return listAuditFiles(this.paths, this.data.options)
  }

  /** Returns a host's IP address in the stack's network. */
  ip(netns: string): string {
    const layout = this.data.namespaces.find(({ name }) => name === this.#resolveHost(netns))
    if (layout === undefined) throw new RangeError(`there is no host "${netns}"`)
    return layout.ip
  }

  /** The container in which procedures run. It is created on first use. */
  async operator(): Promise<Container> {
    const container = this.container('operator')
    if ((await container.state())?.running) return container
    await container.remove()
    await this.create('operator', this.#buildShellSpec(await this.#provideSharedVolumes()))
    const { version, transit, authority, options } = this.data
    // Snapshots are test-restored on this host, so it needs the KMS plugin too.
    const plugin = await loadKmsPlugin(this.product, version)
    await this.#installCli(container, [
      ...(plugin === undefined ? [] : [plugin]),
      ...listTransitFiles(transit),
      ...(this.#hasCaFile ? [{ path: this.paths.ca, content: authority.ca }] : []),
    ])
    await container.start()
    if (options.bandwidth !== undefined) {
      await limitBandwidth(await this.rootShell('operator'), options.bandwidth)
    }
    return container
  }

  get #role() {
    return buildInstanceRole('aws', this.names)
  }

  /**
   * Builds the container spec for the operator's host, or for another host's tools.
   * @param netns the host whose network namespace the container joins
   */
  #buildShellSpec(volumes: Readonly<Record<string, string>>, netns = 'operator'): StackSpec {
    const { images, options } = this.data
    return {
      image: images.operator,
      network: { of: this.netns(netns).name },
      env: {
        ...this.#role.cli,
        ...this.siteEnvironment,
        ...buildNetworkEnvironment(this.names),
        VAULT_SANDBOX_REGIONS: options.secondRegion ? '2' : '1',
        ...(options.database && {
          db: `postgresql://${DATABASE_ADMIN.join(':')}@${this.container('database').name}/app`,
        }),
        ...(netns !== 'operator' && {
          VAULT_ADDR: formatNodeAddress('127.0.0.1', this.names),
          ...(this.#hasCaFile && { VAULT_CACERT: this.paths.ca }),
        }),
      },
      volumes,
      capabilities: ['NET_RAW'], // `bin/relay` observes DNS lookups
    }
  }

  // --- queries -------------------------------------------------------------------------------

  endpoint(name: string): Endpoint {
    const hasTls = this.allNodes.includes(name) ? this.names.tls : this.names.publicTls
    const address = this.#address(name, 'api')
    return hasTls ? { ...address, ca: this.data.authority.ca, servername: name } : address
  }

  locatePeer(node: string): string {
    return formatNodeAddress(node, this.names)
  }

  /** Whether a host is cut off by a region outage. Always false with a single region. */
  async isPartitioned(netns: string): Promise<boolean> {
    if (this.data.dns === undefined) return false
    const { host, port } = this.#address(netns, 'toxiproxy')
    const signal = AbortSignal.timeout(2000)
    return fetchDirect(`http://${host}:${port}/version`, { signal }).then(
      ({ ok }) => !ok,
      () => true,
    )
  }

  isUp = async (): Promise<boolean> => (await this.netns('operator').state())?.running === true

  #getOldLog = (node: string): string => this.#oldLogs.get(node) ?? ''

  async logs(): Promise<Readonly<Record<string, string>>> {
    const all = [...this.allNodes, 'balancer'].map(async (name) => {
      const container = this.container(this.#resolveHost(name))
      const log = await container.logs().catch((error) => `no log: ${getErrorMessage(error)}\n`)
      return [name, this.#getOldLog(name) + log] as const
    })
    return Object.fromEntries(await Promise.all(all))
  }

  override watchRestarts(onDecision: (node: string, decision: RestartDecision) => void) {
    const watches = new DisposableStack()
    for (const node of this.allNodes) {
      const { listeners } = this.server(node)
      const listener = (decision: RestartDecision) => onDecision(node, decision)
      listeners.add(listener)
      watches.defer(() => listeners.delete(listener))
    }
    return () => watches.dispose()
  }

  override async findLastingStop(host: string): Promise<LastingStop | undefined> {
    if (host !== 'balancer') return this.server(host).findLastingStop()
    // The load balancer's unit has no restart policy.
    return (await this.balancer.state())?.running ? undefined : { cause: 'no-balancer' }
  }

  override async findLeftovers(): Promise<readonly EventBody[]> {
    const changes = this.data.namespaces.map(async ({ name }) =>
      (await this.links(name).changes()).map((change) => `on ${name}, ${change}`),
    )
    const doubts = (await Promise.all(changes)).flat().map(toInterference)
    return [...doubts, ...(await super.findLeftovers())]
  }

  async readRelease(node: string): Promise<{ readonly version: string; readonly image: string }> {
    const [{ version }, state] = await Promise.all([
      this.vault(node).call<{ version: string }>('GET', 'sys/seal-status'),
      this.server(node).state(),
    ])
    return { version, image: this.#installed.get(node) ?? state?.image ?? '' }
  }
}
