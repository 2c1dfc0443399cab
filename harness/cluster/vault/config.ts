import { hash } from 'node:crypto'
import { basename, dirname } from 'node:path'
import { chooseScheme, getNodeId, listHostAliases } from '../../project/network.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { DEFAULT_NAMES, type SiteNames, type SitePaths } from '../../spec/site-names.ts'
import {
  adaptConfig,
  buildAuditBlocks,
  buildPluginBlock,
  buildSealBlock,
  formatHcl,
  type KmsPlugin,
  NODE_ID_HEADER,
  type NodeOverrides,
} from './adapt-config.ts'

export const KMS_PLUGIN = '/etc/vault.d/plugins/openbao-plugin-kms-aws'

/** Returns the configuration of one server: the user's, adapted, or else the built-in one. */
export function buildServerConfig(
  node: NodeOverrides,
  options: ClusterOptions,
  clusterName = 'drill',
): string {
  if (options.config !== undefined) return adaptConfig(options.config, node).text
  const { product, ip, seal, plugin, files, isPod } = node
  const { raftMultiplier = 1, autopilotMs, settings = {} } = options
  const stanzas = [
    NODE_ID_HEADER,
    ...(seal ? [buildSealBlock(seal)] : []),
    ...buildAuditBlocks(node),
  ]
  return `disable_mlock = true
${isPod ? 'service_registration "kubernetes" {}' : formatHostSettings(node, clusterName)}

storage "raft" {
  path                         = "${files.data}"
${isPod ? formatRetryJoins(node) : `  node_id                      = "${node.nodeId}"`}
  performance_multiplier       = ${raftMultiplier}
${autopilotMs ? formatAutopilot(autopilotMs) : ''}${settings.trailingLogs ? formatShortLog(settings.trailingLogs) : ''}}

listener "tcp" {
  address         = "${ip}:${node.port}"
  cluster_address = "${ip}:${node.clusterPort}"
${node.hasTls ? formatListenerTls(node) : '  tls_disable     = true'}
  http_read_timeout = "1h"
  telemetry {
    unauthenticated_metrics_access = true
  }
${product === 'openbao' ? '  disable_unauthed_generate_root_endpoints = false\n' : ''}}

telemetry {
  prometheus_retention_time = "${settings.metricsRetention ?? '24h'}"
  disable_hostname          = true
}
${product === 'vault' && !settings.generateRootNeedsToken ? 'enable_unauthenticated_access = ["generate-root"]' : ''}
${settings.hasRawStorage ? 'raw_storage_endpoint = true\n' : ''}${formatHcl(stanzas)}${plugin ? formatPluginStanza(plugin) : ''}`
}

const formatHostSettings = (node: NodeOverrides, name: string) => `cluster_name  = "${name}"
api_addr      = "${chooseScheme(node.hasTls)}://${node.host}:${node.port}"
cluster_addr  = "https://${node.host}:${node.clusterPort}"
log_level     = "info"
log_format    = "json"`

const formatRetryJoins = ({ peers }: NodeOverrides) =>
  peers.map((peer) => `  retry_join {\n    leader_api_addr = "http://${peer}:8200"\n  }`).join('\n')

const formatAutopilot = (ms: number) => `  autopilot_reconcile_interval = "${ms}ms"
  autopilot_update_interval    = "${ms}ms"
`

const formatShortLog = (entries: number) => `  trailing_logs      = ${entries}
  snapshot_threshold = ${entries}
  snapshot_interval  = "1s"
`

const formatListenerTls = ({ files }: NodeOverrides) => `  tls_cert_file   = "${files.cert}"
  tls_key_file    = "${files.key}"
  tls_min_version = "tls13"`

/** Returns the settings that declare OpenBao's KMS plugin. */
export const formatPluginStanza = (plugin: KmsPlugin): string =>
  `plugin_directory = "${plugin.folder}"\n${formatHcl([buildPluginBlock(plugin)])}`

/** @param content the KMS plugin binary */
export const describeKmsPlugin = (content: string | Buffer): KmsPlugin => ({
  folder: dirname(KMS_PLUGIN),
  command: basename(KMS_PLUGIN),
  sha256: hash('sha256', content),
})

/**
 * Returns the part of a node's overrides that follows from the site's names.
 * @param peers all nodes in the node's region
 */
export const buildSiteOverrides = (host: string, site: SiteNames, peers = site.hosts) => ({
  host,
  peers,
  hasOwnHosts: site.hosts[0] !== DEFAULT_NAMES.hosts[0],
  port: site.port,
  clusterPort: site.clusterPort,
  hasTls: site.tls,
  nodeId: getNodeId(host, site),
  publicHost: site.hostname,
  findPeer: (name: string) => peers.find((peer) => listHostAliases(peer, site).includes(name)),
  files: site.paths,
})

/** Returns the audit devices: name → file on each node. */
export const listAuditFiles = (paths: SitePaths, { secondAudit }: ClusterOptions) => ({
  file: paths.audit,
  // This file is not on the audit disk, so that the device survives a fault of that disk.
  ...(secondAudit && { second: `${dirname(paths.config)}/second-audit.log` }),
})
