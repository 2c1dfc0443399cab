import { hash } from 'node:crypto'
import { basename, dirname } from 'node:path'
import { formatNodeAddress, getNodeId, listHostAliases } from '../../project/network.ts'
import type { ClusterOptions, Product, SiteNames, SitePaths } from '../../verdict/record/plan.ts'
import {
  type AutoUnseal,
  adaptConfig,
  formatSealStanza,
  type NodeOverrides,
} from './adapt-config.ts'
import { products, type Release } from './products.ts'

type ServerConfig = Release & {
  readonly clusterName: string
  /** All nodes in the server's region. */
  readonly peers: readonly string[]
  /** The server's host name. */
  readonly node: string
  /** The address to listen on. `0.0.0.0` would collide with Toxiproxy on the loopback addresses. */
  readonly ip: string
  readonly site: SiteNames
  /** Unset for a Shamir seal. */
  readonly seal?: AutoUnseal | undefined
  /** The KMS plugin binary, if OpenBao needs it. Also set with Shamir, to allow a seal migration. */
  readonly plugin?: string | Buffer | undefined
  /** Audit devices: name → file. Used where the API cannot create them. */
  readonly audit: Readonly<Record<string, string>>
  readonly options: Pick<ClusterOptions, 'config' | 'raftMultiplier' | 'settings'>
}

export const KMS_PLUGIN = '/etc/vault.d/plugins/openbao-plugin-kms-aws'

/** Returns the configuration of one server: the user's, adapted, or else the built-in one. */
export function buildServerConfig(server: ServerConfig): string {
  const { config } = server.options
  return config === undefined
    ? formatBuiltInConfig(server)
    : adaptConfig(config, buildNodeOverrides(server)).text
}

/** Collects the values that replace the user's settings on one node. */
export function buildNodeOverrides(server: ServerConfig): NodeOverrides {
  const { product, version, site, peers, node, ip, seal, plugin, audit } = server
  const { port, clusterPort, tls: hasTls } = site
  return {
    ...{ product, version, ip, port, clusterPort, hasTls, peers, seal, audit },
    host: node,
    nodeId: getNodeId(node, site),
    publicHost: site.hostname,
    findPeer: (host) => peers.find((peer) => listHostAliases(peer, site).includes(host)),
    files: site.paths,
    plugin: describeKmsPlugin(plugin),
  }
}

/** @param content the KMS plugin binary */
export const describeKmsPlugin = (content: string | Buffer | undefined): NodeOverrides['plugin'] =>
  content === undefined
    ? undefined
    : {
        folder: dirname(KMS_PLUGIN),
        command: basename(KMS_PLUGIN),
        sha256: hash('sha256', content),
      }

function formatBuiltInConfig(config: ServerConfig): string {
  const { product, node, ip, site, seal, plugin, audit } = config
  const { raftMultiplier = 1, settings = {} } = config.options
  return `cluster_name  = "${config.clusterName}"
disable_mlock = true
api_addr      = "${formatNodeAddress(node, site)}"
cluster_addr  = "https://${node}:${site.clusterPort}"
log_level     = "info"
log_format    = "json"

storage "raft" {
  path                         = "${site.paths.data}"
  node_id                      = "${getNodeId(node, site)}"
  performance_multiplier       = ${raftMultiplier}
  # A new node becomes a voter sooner than with the default 10 s and 2 s.
  autopilot_reconcile_interval = "500ms"
  autopilot_update_interval    = "500ms"
${settings.trailingLogs === undefined ? '' : formatShortLog(settings.trailingLogs)}}

listener "tcp" {
  address         = "${ip}:${site.port}"
  cluster_address = "${ip}:${site.clusterPort}"
${site.tls ? formatListenerTls(site.paths) : '  tls_disable     = true'}
  telemetry {
    unauthenticated_metrics_access = true
  }
${product === 'openbao' ? LISTENER_GENERATE_ROOT : ''}}

telemetry {
  prometheus_retention_time = "${settings.metricsRetention ?? '24h'}"
  disable_hostname          = true
}
${product === 'vault' && !settings.generateRootNeedsToken ? GENERATE_ROOT : ''}
${formatSealStanza(seal)}${plugin === undefined ? '' : formatPluginStanza(plugin)}${formatAuditStanzas(product, audit)}`
}

const formatShortLog = (entries: number): string => `  trailing_logs      = ${entries}
  snapshot_threshold = ${entries}
  snapshot_interval  = "1s"
`

const formatListenerTls = ({ cert, key }: SitePaths): string => `  tls_cert_file   = "${cert}"
  tls_key_file    = "${key}"
  tls_min_version = "tls13"`

/** The listener setting that lets OpenBao generate a root token without authentication. */
export const LISTENER_GENERATE_ROOT = `  # Lets recovery keys generate a root token.
  disable_unauthed_generate_root_endpoints = false
`

export const GENERATE_ROOT = `
# Lets recovery keys generate a root token. Vault 2 denies that by default.
enable_unauthenticated_access = ["generate-root"]
`

/** @param content the KMS plugin binary */
export const formatPluginStanza = (content: string | Buffer): string => `
plugin_directory = "${dirname(KMS_PLUGIN)}"
plugin "kms" "awskms" {
  command   = "${basename(KMS_PLUGIN)}"
  sha256sum = "${hash('sha256', content)}"
}
`

/** Returns the audit devices: name → file on each node. */
export const listAuditFiles = (
  paths: SitePaths,
  { secondAudit }: ClusterOptions,
): ServerConfig['audit'] => ({
  file: paths.audit,
  // This file is not on the audit disk, so that the device survives a fault of that disk.
  ...(secondAudit && { second: `${dirname(paths.config)}/second-audit.log` }),
})

/** Returns the `audit` stanzas, or '' if the product creates audit devices through its API. */
export const formatAuditStanzas = (product: Product, files: ServerConfig['audit']): string =>
  Object.entries(products[product].auditBy === 'config' ? files : {})
    .map(
      ([name, file]) => `
audit "file" "${name}" {
  options {
    file_path = "${file}"
  }
}
`,
    )
    .join('')
