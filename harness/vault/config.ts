import { hash } from 'node:crypto'
import { basename, dirname } from 'node:path'
import { nodeAddressOf, nodeIdOf } from '../project/network.ts'
import type { NetworkNames, Product, SitePaths, UserConfig } from '../record/plan.ts'
import { products } from './products.ts'

type KmsSeal = { readonly keyId: string; readonly region: string }

type ServerConfig = {
  readonly product: Product
  readonly clusterName: string
  /** Its host name. */
  readonly node: string
  /** The node's address. Not `0.0.0.0`: its links listen on the other addresses. */
  readonly ip: string
  readonly paths: SitePaths
  readonly network: NetworkNames
  readonly raftMultiplier: number
  /** Missing: a Shamir seal. */
  readonly seal?: KmsSeal | undefined
  /** Content of `KMS_PLUGIN`, where OpenBao needs it. Also with Shamir, for a seal migration. */
  readonly plugin?: string | Buffer | undefined
  /** Audit devices: name → file. Used where the API cannot create them. */
  readonly audit: Readonly<Record<string, string>>
  /** The user's settings. */
  readonly user?: UserConfig | undefined
}

export const KMS_PLUGIN = '/etc/vault.d/plugins/openbao-plugin-kms-aws'

/** The configuration of one server. The names of peers resolve to its links. */
export function serverConfig(config: ServerConfig): string {
  const { product, paths, node, ip, network, seal, plugin, audit, user } = config
  const has = (text: string | undefined, name: string) =>
    new RegExp(`\\b${name}\\b`).test(text ?? '')
  const isForwarding = product === 'vault' || has(user?.top, 'disable_standby_reads')
  return `cluster_name  = "${config.clusterName}"
disable_mlock = true
api_addr      = "${nodeAddressOf(node, network)}"
cluster_addr  = "https://${node}:${network.clusterPort}"
log_level     = "info"
log_format    = "json"
${isForwarding ? '' : FORWARD_READS}
storage "raft" {
  path                         = "${paths.data}"
  node_id                      = "${nodeIdOf(node, network)}"
  performance_multiplier       = ${config.raftMultiplier}
  # A new node becomes a voter sooner than with the default 10 s and 2 s.
  autopilot_reconcile_interval = "500ms"
  autopilot_update_interval    = "500ms"
${user?.storage ?? ''}}

listener "tcp" {
  address         = "${ip}:${network.port}"
  cluster_address = "${ip}:${network.clusterPort}"
${network.tls ? listenerTls(paths) : '  tls_disable     = true'}
  telemetry {
    unauthenticated_metrics_access = ${!user?.hidesMetrics}
  }
${product === 'openbao' ? '  # Lets recovery keys generate a root token.\n  disable_unauthed_generate_root_endpoints = false\n' : ''}${user?.listener ?? ''}}

telemetry {
${has(user?.telemetry, 'prometheus_retention_time') ? '' : '  prometheus_retention_time = "24h"\n'}  disable_hostname          = true
${user?.telemetry ?? ''}}
${product === 'vault' && user === undefined ? GENERATE_ROOT : ''}${user?.top ?? ''}
${seal === undefined ? '' : sealStanza(seal)}${plugin === undefined ? '' : pluginStanza(plugin)}${auditStanzas(product, audit)}`
}

const listenerTls = ({ cert, key }: SitePaths): string => `  tls_cert_file   = "${cert}"
  tls_key_file    = "${key}"
  tls_min_version = "tls13"`

const GENERATE_ROOT = `
# Lets recovery keys generate a root token. Vault 2 denies that by default.
enable_unauthenticated_access = ["generate-root"]
`

export const FORWARD_READS = `
# Otherwise a standby serves stale reads, and so does a leader that has just stepped down.
disable_standby_reads = true
`

const sealStanza = (seal: KmsSeal): string => `
seal "awskms" {
  region     = "${seal.region}"
  kms_key_id = "${seal.keyId}"
}
`

/** @param content of the file `KMS_PLUGIN` */
export const pluginStanza = (content: string | Buffer): string => `
plugin_directory = "${dirname(KMS_PLUGIN)}"
plugin "kms" "awskms" {
  command   = "${basename(KMS_PLUGIN)}"
  sha256sum = "${hash('sha256', content)}"
}
`

/** Empty for a product whose API creates audit devices. */
export const auditStanzas = (product: Product, files: ServerConfig['audit']): string =>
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
