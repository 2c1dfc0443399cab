import { WrongInput } from '../lib/wrong-input.ts'
import type { NodeCount } from '../spec/cluster-options.ts'
import { DEFAULT_NAMES, type NetworkNames } from '../spec/site-names.ts'
import type { ProjectFile } from './schema.ts'
import { findSettings, listListeners, type Parent } from './user-config.ts'
import type { YamlKeys } from './yaml-file.ts'

type Parts = Pick<ProjectFile, 'server' | 'site'> & YamlKeys

/**
 * Resolves a project's host names, public address, ports and TLS. `site` takes precedence, then the
 * listener of `server.config`, then the defaults.
 * @throws {WrongInput} with file and line, if two settings contradict each other
 */
export function resolveNetwork(project: Parts, config: Parent): NetworkNames {
  const { site, server, citeKey } = project
  const listener = readListener(config)
  const choose = <Key extends 'port' | 'cluster-port' | 'tls'>(key: Key) => {
    const [wanted, found] = [site[key], listener?.[key]]
    if (wanted !== undefined && found !== undefined && wanted !== found.value) {
      const actual =
        key === 'tls'
          ? `has TLS ${found.value ? 'enabled' : 'disabled'}`
          : `uses ${key === 'port' ? 'port' : 'cluster port'} ${found.value}`
      throw new WrongInput(
        `${citeKey(['site', key])}: the value is ${wanted}, but the listener at ${server.config}:${found.line} ${actual}; correct one of them, or remove site.${key}`,
      )
    }
    return (wanted ?? found?.value) as Parts['site'][Key]
  }
  const address = site.address === undefined ? undefined : new URL(site.address)
  const tls = choose('tls') ?? address?.protocol !== 'http:'
  const port = choose('port') ?? DEFAULT_NAMES.port
  const publicTls = address === undefined ? tls : address.protocol === 'https:'
  const network = {
    hosts: site.hosts ?? fitHosts(DEFAULT_NAMES.hosts, server.nodes),
    nodeIds: site['node-ids'] ?? [],
    port,
    clusterPort: choose('cluster-port') ?? port + 1,
    tls,
    hostname: address?.hostname ?? DEFAULT_NAMES.hostname,
    publicPort: address === undefined ? port : Number(address.port || (publicTls ? 443 : 80)),
    publicTls,
    balancerHost: site.balancer,
  }
  checkNetwork(network, project)
  return network
}

/** Returns `count` host names, with extra ones if a scenario needs more nodes than the site has. */
export const fitHosts = (hosts: readonly string[], count: NodeCount = 3): readonly string[] =>
  [...new Set([...hosts, ...[4, 5, 6, 7, 8].map((n) => `vault-${n}`)])].slice(0, count)

/** The port of Toxiproxy's API on each host. */
const RESERVED_PORT = 8474

/** Names that a node cannot have: other sandbox hosts, and fault targets such as `leader`. */
const RESERVED_NAME =
  /^(localhost|operator|balancer|dns|database|aws|aws-west|west-([123]|balancer)|prometheus|alertmanager|pushgateway|receiver|k6|leader|standbys?|majority|all|down|survivor|first|second|third)$/

function checkNetwork(network: NetworkNames, project: Parts): void {
  const { hosts, hostname, balancerHost, port, clusterPort, publicPort } = network
  const refuse = (keys: readonly (string | number)[], why: string) => {
    throw new WrongInput(`${project.citeKey(['site', ...keys])}: ${why}`)
  }
  if (port === clusterPort) {
    refuse(['cluster-port'], `the API has the port ${port} too; choose another one`)
  }
  const ports = { port, 'cluster-port': clusterPort, address: publicPort }
  const [key] = Object.entries(ports).find(([, each]) => each === RESERVED_PORT) ?? []
  if (key) refuse([key], `the sandbox needs the port ${RESERVED_PORT} itself; choose another one`)
  const { nodes = hosts.length } = project.server
  if (project.site.hosts !== undefined && nodes !== hosts.length) {
    refuse(['hosts'], `it has ${hosts.length} names, but server.nodes is ${nodes}; remove that key`)
  }
  const ids = project.site['node-ids']
  if (ids !== undefined && (ids.length !== hosts.length || new Set(ids).size !== ids.length)) {
    refuse(['node-ids'], `expected ${hosts.length} different IDs, one for each host`)
  }
  for (const [i, host] of hosts.entries()) {
    if (hosts.indexOf(host) < i) refuse(['hosts', i], `${host} is in the list twice`)
    if (host === balancerHost) refuse(['balancer'], `${host} is a node; name another host`)
    if (host === hostname) {
      refuse(['address'], `${host} is a node; name the load balancer, or remove this key`)
    }
    if (RESERVED_NAME.test(host)) refuse(['hosts', i], reserved(host))
  }
  if (balancerHost !== 'balancer' && RESERVED_NAME.test(balancerHost)) {
    refuse(['balancer'], reserved(balancerHost))
  }
}

const reserved = (host: string): string =>
  `the sandbox uses the name "${host}" itself; write the fully qualified name`

/**
 * Lists a host's full name and, unless it is ambiguous, its short name.
 * @example listHostAliases('kv-a.acme.internal', names) // ['kv-a.acme.internal', 'kv-a']
 */
export function listHostAliases(
  host: string,
  { hosts, balancerHost }: NetworkNames,
): readonly [string, ...string[]] {
  const short = stripDomain(host)
  const isTaken =
    RESERVED_NAME.test(short) ||
    [...hosts, balancerHost].some((other) => other !== host && stripDomain(other) === short)
  return short === host || isTaken ? [host] : [host, short]
}

/** Returns the node with this name or alias. */
export const findNode = (name: string, names: NetworkNames): string | undefined =>
  names.hosts.find((host) => listHostAliases(host, names).includes(name))

/** Returns the Raft `node_id` of a node. */
export const getNodeId = (host: string, { hosts, nodeIds }: NetworkNames): string =>
  nodeIds[hosts.indexOf(host)] ?? host

/** Returns the node with this Raft `node_id`, or the ID itself if no node has it. */
export const findNodeById = (id: string, { hosts, nodeIds }: NetworkNames): string =>
  hosts[nodeIds.indexOf(id)] ?? id

/** Returns the URL of the load balancer. A default port is omitted. */
export const formatPublicAddress = ({ publicTls, hostname, publicPort }: NetworkNames): string =>
  new URL(`${chooseScheme(publicTls)}://${hostname}:${publicPort}`).origin

/** Returns the URL of a node's API, such as `https://vault-1:8200`. */
export const formatNodeAddress = (host: string, { tls, port }: NetworkNames): string =>
  `${chooseScheme(tls)}://${host}:${port}`

/** Returns which part of the path from clients to nodes lacks TLS, if any. */
export function whyNoTls({ tls, publicTls }: NetworkNames): string | undefined {
  if (!tls) return 'the nodes of this site have none'
  return publicTls ? undefined : 'site.address has none'
}

export const chooseScheme = (hasTls: boolean): 'https' | 'http' => (hasTls ? 'https' : 'http')

const stripDomain = (host: string): string => host.replace(/\..*/, '')

/**
 * Reads the client listener's settings from a server configuration, keyed like `site`. Omitted
 * settings get the server's defaults, and a templated value is `undefined`.
 */
function readListener(config: Parent) {
  const [listener] = listListeners(config)
  if (listener === undefined) return undefined
  const locate = <T>(value: T, name: string, literal: RegExp) => {
    const { line, value: text } = findSettings(listener.block, name).at(-1) ?? listener.block
    return text === undefined || literal.test(text) ? { value, line } : undefined
  }
  const port = locate(listener.port, 'address', /:\d+"$/)
  return {
    port,
    'cluster-port': port && locate(listener.clusterPort, 'cluster_address', /:\d+"$/),
    tls: locate(listener.hasTls, 'tls_disable', /^"?(true|false|[tf01])"?$/i),
  }
}
