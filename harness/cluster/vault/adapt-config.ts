import { type ConfigSetting, unquoteHcl } from '../../lib/hcl.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { chooseScheme } from '../../project/network.ts'
import {
  findAutoUnseal,
  findSettings,
  findSettingValue,
  findStorageBlock,
  flattenSettings,
  formatSettingTitle,
  hasWrongKind,
  IS_TEMPLATE,
  isOpaque,
  type Listener,
  LOOPBACK,
  listListeners,
  needsIpSans,
  parseJoinAddress,
  splitAddress,
  TEMPLATE,
  UNREACHABLE,
} from '../../project/user-config.ts'
import type { UserConfig } from '../../spec/cluster-options.ts'
import type { Replacement } from '../../spec/replacement.ts'
import { dedupeCaveats } from '../../verdict/caveats.ts'
import { hasFeature, products, type Release } from './products.ts'
import { buildTransitSettings, type TransitSeal } from './transit.ts'

/**
 * Adapts the user's server configuration to the sandbox. Only `RULES` and `listAdditions` change
 * settings, and each change is reported as a replacement. Everything else is kept, even mistakes.
 * A replacement keeps the kind of its value, or else names what is not tested.
 */

export type KmsSeal = { readonly keyId: string; readonly region: string }

/** The auto-unseal of a sandbox. */
export type AutoUnseal = KmsSeal | TransitSeal

const asKmsSeal = (seal: AutoUnseal | undefined): KmsSeal | undefined =>
  seal && 'keyId' in seal ? seal : undefined

export type KmsPlugin = Readonly<Record<'folder' | 'command' | 'sha256', string>>

/** The values that the sandbox imposes on the configuration of one node. */
export type NodeOverrides = Release & {
  /** The node's name in `api_addr` and `cluster_addr`. */
  readonly host: string
  /** The address to listen on. In Docker, `0.0.0.0` would collide with Toxiproxy. */
  readonly ip: string
  /** If unset, `node_id` is kept, because all nodes share one configuration file. */
  readonly nodeId?: string | undefined
  readonly port: number
  readonly clusterPort: number
  readonly hasTls: boolean
  readonly files: Readonly<Record<'data' | 'cert' | 'key' | 'ca', string>>
  /** Host names of all nodes. */
  readonly peers: readonly string[]
  /** Whether the project has named the nodes, so that any other name may be a mistake. */
  readonly hasOwnHosts?: boolean
  /** The IP addresses of `peers`. Pods have no fixed ones. */
  readonly peerIps?: readonly string[]
  /** Whether the certificates of the user's pods have IP addresses. */
  readonly hasIpSans?: boolean
  /** The CA certificate, as PEM text. */
  readonly caPem?: string | undefined
  /** The load balancer's name. */
  readonly publicHost?: string
  /** Maps a `retry_join` host to a node. If it returns `undefined`, the next free node is used. */
  readonly findPeer?: (host: string) => string | undefined
  /** Unset for a Shamir seal. */
  readonly seal?: AutoUnseal | undefined
  /** The KMS plugin, for a release of OpenBao that needs it. */
  readonly plugin?: KmsPlugin | undefined
  /** Audit devices: name → file. The first is the default device; scenarios may add others. */
  readonly audit: Readonly<Record<string, string>>
  /** Whether the node is a pod, whose chart sets its addresses and `disable_mlock`. */
  readonly isPod?: boolean
}

/**
 * Returns the HCL for one node, and each difference from the user's file.
 * @throws {WrongInput} if a setting that is kept contains a template expression
 */
export function adaptConfig(
  config: UserConfig,
  sandbox: NodeOverrides,
): { readonly text: string; readonly replacements: readonly Replacement[] } {
  const { file } = config
  const replacements: Replacement[] = []
  const client = listListeners(config)[0] as Listener
  const context = { config, sandbox, client, mapHostToPeer: createPeerMap(config, sandbox) }
  const adapt = (setting: ConfigSetting, above = '', parent = setting): ConfigSetting[] => {
    const path = `${above}${setting.name === 'backend' ? 'storage' : setting.name}`
    const inside = (block: ConfigSetting) =>
      block.settings && { settings: block.settings.flatMap((it) => adapt(it, `${path}.`, block)) }
    for (const [pattern, reason, replace, loss] of RULES) {
      const used = pattern.test(path) ? replace(setting, { ...context, parent }) : undefined
      if (used === undefined) continue
      if (formatHcl(used) === formatHcl([setting])) break
      const { line } = setting
      const more = used.length > 1 ? `, and ${used.length - 1} more` : ''
      const values = { written: show([setting]), used: show(used.slice(0, 1)) + more || undefined }
      const untested = typeof loss === 'function' ? loss(setting, context) : loss
      const place = { file, ...(line > 0 && { line }), setting: path }
      replacements.push({ ...place, ...values, reason, ...(untested && { untested }) })
      // Expanded `retry_join` blocks still name the user's certificates, so adapt their content.
      return used.map((each) =>
        setting.name === 'retry_join' ? { ...each, ...inside(each) } : each,
      )
    }
    return [{ ...setting, ...inside(setting) }]
  }
  const settings = config.settings.flatMap((each) => adapt(each))
  for (const [reason, added] of listAdditions(context)) {
    settings.push(added)
    replacements.push({ file, setting: added.name, used: show([added]), reason })
  }
  if (listJoins(config).some(needsSystemCa)) replacements.push({ file, ...TRUSTED_CA })
  if (findOwner(context)) replacements.push({ file, ...OWN_PEERS })
  const template = flattenSettings({ settings }).find(({ value = '' }) => TEMPLATE.test(value))
  if (template) throw new WrongInput(`${file}: line ${template.line}: ${IS_TEMPLATE}`)
  return { text: formatHcl(settings), replacements: dedupeCaveats(replacements) }
}

type Context = {
  readonly config: UserConfig
  readonly sandbox: NodeOverrides
  readonly client: Listener
  readonly mapHostToPeer: PeerMap
}

type PeerMap = (host: string) => string | undefined

/** Returns the replacement for a setting, or `undefined` if the rule does not apply. */
type Replace = (
  setting: ConfigSetting,
  context: Context & { readonly parent: ConfigSetting },
) => ConfigSetting[] | undefined

const leaveOut: Replace = () => []

const leaveOutIf =
  (applies: (...args: Parameters<Replace>) => boolean): Replace =>
  (...args) =>
    applies(...args) ? [] : undefined

/** Creates a rule that replaces a value, unless the value is empty or of the wrong kind. */
const to =
  (getText: (sandbox: NodeOverrides) => string | undefined): Replace =>
  (setting, { sandbox }) => {
    const text = getText(sandbox)
    const isMistake = setting.value === '""' || hasWrongKind(setting)
    return text === undefined || isMistake ? undefined : [scalar(setting.name, text)]
  }

/** Names the behaviour that a replacement removes, if any. */
type Loss = string | ((setting: ConfigSetting, context: Context) => string | false | undefined)

const byTitle: Loss = ({ name, labels }) => [name, ...labels].join(' ')
const ifAutoJoin: Loss = (join) => parseJoinAddress(join).isAuto && 'discovery by auto_join'
const ifUnknownPeer: Loss = ({ value = '' }, { sandbox }) => {
  const { host, isIp } = splitAddress(unquoteHcl(value))
  if (isIp) return sandbox.isPod && 'retry_join by IP address'
  return sandbox.hasOwnHosts && !findKnownPeer(host, sandbox) && 'the host names in retry_join'
}
const ifIndirectOrIp: Loss = (setting, context) => {
  const { host, isIp } = splitAddress(unquoteHcl(setting.value ?? ''))
  const losesIp = isIp && !UNREACHABLE.test(host)
  return nameIndirectAddress(setting, context) || (losesIp && 'advertised IP addresses')
}
const ifPodAudit: Loss = (_, { sandbox }) => sandbox.isPod && 'audit file'

/** Each row has a pattern for the path of a setting. The first row that applies wins. */
const RULES: readonly (readonly [RegExp, Replacement['reason'], Replace, Loss?])[] = [
  [/^(api|cluster)_addr$/, 'address', adaptOwnAddress, ifIndirectOrIp],
  [/^listener$/, 'address', leaveOutIf(isUnusable), byTitle],
  [/^listener\.(cluster_)?address$/, 'address', adaptListenerAddress],
  [/^storage\.retry_join$/, 'address', expandRetryJoin, ifAutoJoin],
  [/^storage\.retry_join\.leader_api_addr$/, 'address', adaptLeaderAddress, ifUnknownPeer],
  [/^storage\.node_id$/, 'node-id', to((it) => it.nodeId)],
  [/^storage\.path$/, 'path', to((it) => it.files.data)],
  [/^(log_file|log_rotate_\w+|pid_file)$/, 'path', leaveOut],
  [/^audit\.options\.file_path$/, 'path', adaptAuditFile, ifPodAudit],

  [/\.(tls|leader_client)_cert_file$/, 'certificate', to((it) => it.files.cert)],
  [/\.(tls|leader_client)_key_file$/, 'certificate', to((it) => it.files.key)],
  [/\.(tls_client_ca|leader_ca_cert)_file$/, 'certificate', to((it) => it.files.ca)],
  [/\.leader_ca_cert$/, 'certificate', to((it) => it.caPem ?? '<PEM text>')],
  [/\.leader_tls_servername$/, 'certificate', adaptServerName, byTitle],
  [/\.leader_client_(cert|key)$/, 'certificate', leaveOutIf((it) => !hasWrongKind(it))],
  [/\.tls_require_and_verify_client_cert$/, 'certificate', leaveOutIf(isOn), 'mutual TLS'],
  [/^listener\.tls_acme_/, 'certificate', leaveOutIf(isOn), 'ACME'],

  [/^seal$/, 'seal', seal, byTitle],
  [/^seal\.region$/, 'address', to((it) => asKmsSeal(it.seal)?.region)],
  [/^seal\.kms_key_id$/, 'address', to((it) => asKmsSeal(it.seal)?.keyId)],
  [/^seal\.(endpoint|role_|shared_creds_|web_identity_)/, 'seal', leaveOut, 'KMS access'],
  [/^plugin_directory$/, 'path', to((it) => it.plugin?.folder)],
  [/^plugin$/, 'path', adaptKmsPlugin],

  [/^plugin\w*$/, 'outside-service', leaveOut, 'plugins'],
  [/^(license_\w+|reporting|sentinel)$/, 'outside-service', leaveOut, 'Vault Enterprise'],
  // A server does not start if it cannot resolve the name of a sink.
  [/^telemetry\.(circonus|stackdriver|(dog)?stats)/, 'outside-service', leaveOut, 'metric sinks'],
  [/^listener\.(proxy_protocol|x_forwarded_for)_/, 'outside-service', leaveOut, 'proxy headers'],
  [/^service_registration$/, 'outside-service', leaveOutIf((_, it) => !it.sandbox.isPod), byTitle],
  [/^service_registration\.(namespace|pod_name)$/, 'outside-service', leaveOut, byTitle],
  [/^\w+$/, 'outside-service', leaveOutIf(isOpaque), byTitle],

  [/\.(chroot_namespace|redact_\w+|require_request_header)$/, 'clients', leaveOutIf(isOn), byTitle],
  [/^log_level$/, 'logs', adaptLogLevel],
  [/^enable_response_header_raft_node_id$/, 'sandbox', enableNodeIdHeader],
  [/^disable_mlock$/, 'mlock', mlock],
  [/./, 'secret', leaveOutIf(({ value, settings }) => (value ?? settings) === undefined), byTitle],
]

const listJoins = (config: UserConfig) => findSettings(findStorageBlock(config), 'retry_join')

const needsSystemCa = (join: ConfigSetting): boolean =>
  parseJoinAddress(join).scheme === 'https://' &&
  !join.settings?.some(({ name }) => name.startsWith('leader_ca_cert'))

const OWN_PEERS = {
  setting: 'storage.retry_join.leader_api_addr',
  used: 'each node names the other nodes',
  reason: 'address',
} as const

const TRUSTED_CA = {
  setting: 'storage.retry_join.leader_ca_cert_file',
  used: "the host's trust store has the CA",
  reason: 'certificate',
} as const

/** Lists the settings that the sandbox adds to the user's file, each with its reason. */
function listAdditions({ config, sandbox }: Context): [Replacement['reason'], ConfigSetting][] {
  const { plugin } = sandbox
  const lacks = (name: string) => findSettings(config, name).length === 0
  const additions: [Replacement['reason'], ConfigSetting][] = []
  if (hasFeature(sandbox, 'mlockByDefault') && !sandbox.isPod && lacks('disable_mlock'))
    additions.push(['mlock', NO_MLOCK])
  const type = findAutoUnseal(config)?.labels[0] ?? 'awskms'
  if (plugin !== undefined && asKmsSeal(sandbox.seal) !== undefined && type !== 'awskms') {
    const folder = scalar('plugin_directory', plugin.folder)
    if (lacks(folder.name)) additions.push(['sandbox', folder])
    additions.push(['sandbox', buildPluginBlock(plugin)])
  }
  const [usual, ...further] = buildAuditBlocks(sandbox)
  // The drill reads the requests of procedures from the audit log.
  if (usual && lacks('audit')) additions.push(['sandbox', usual])
  for (const device of further) additions.push(['scenario', device])
  if (lacks(NODE_ID_HEADER.name)) additions.push(['sandbox', NODE_ID_HEADER])
  return additions
}

/** Returns the `audit` blocks, unless the product creates audit devices through its API. */
export const buildAuditBlocks = ({ product, audit }: NodeOverrides): ConfigSetting[] =>
  Object.entries(products[product].auditBy === 'config' ? audit : {}).map(([name, path]) =>
    block('audit', ['file', name], [block('options', [], [scalar('file_path', path)])]),
  )

/** Points an advertised address to the node. A wrong scheme and an unreachable host are kept. */
function adaptOwnAddress(...[setting, context]: Parameters<Replace>) {
  const { host, port, clusterPort, hasTls } = context.sandbox
  if (setting.name === 'cluster_addr')
    return [scalar(setting.name, `https://${host}:${clusterPort}`)]
  const written = splitAddress(unquoteHcl(setting.value ?? ''))
  const isDirect = written.scheme !== '' && !nameIndirectAddress(setting, context)
  const scheme = isDirect ? written.scheme : `${chooseScheme(hasTls)}://`
  const ownHost = UNREACHABLE.test(written.host) ? written.host : host
  return [scalar('api_addr', `${scheme}${ownHost}:${port}`)]
}

/** Names an advertised address that leads to a load balancer, or to another port than the node's. */
function nameIndirectAddress({ name, value = '' }: ConfigSetting, { sandbox, client }: Context) {
  const { host, port } = splitAddress(unquoteHcl(value))
  const ownPort = name === 'api_addr' ? client.port : client.clusterPort
  return (host === sandbox.publicHost || port !== `:${ownPort}`) && name
}

/** Whether a listener is a Unix socket, or an additional listener on a port of the sandbox. */
function isUnusable(...[setting, { config, sandbox, client }]: Parameters<Replace>): boolean {
  const other = listListeners(config).find(({ block }) => block === setting)
  if (other === undefined) return true
  const taken = [sandbox.port, sandbox.clusterPort]
  return setting !== client.block && [other.port, other.clusterPort].some((n) => taken.includes(n))
}

function adaptListenerAddress(...[{ name }, context]: Parameters<Replace>) {
  const { config, sandbox, client, parent } = context
  const own = listListeners(config).find(({ block }) => block === parent)
  if (own === undefined || own.isLoopback) return undefined
  const { port, clusterPort } = parent === client.block ? sandbox : own
  return [scalar(name, `${sandbox.ip}:${name === 'address' ? port : clusterPort}`)]
}

/** Expands `auto_join` or a template loop to one block for each node. Drops surplus peers. */
function expandRetryJoin(...[join, context]: Parameters<Replace>) {
  const { sandbox } = context
  const { scheme, host, port, isAuto } = parseJoinAddress(join)
  const isLoop = TEMPLATE.test(host) && sandbox.findPeer?.(host) === undefined
  if (!isAuto && !isLoop) return host && context.mapHostToPeer(host) === undefined ? [] : undefined
  const others = (join.settings ?? []).filter(({ name }) => !/^(auto_join|leader_api)/.test(name))
  const ips = isAuto ? sandbox.peerIps : undefined
  // Pods are contacted by name. An IP address as the server name fails as the real join would.
  if (!ips && needsIpSans(join) && !sandbox.hasIpSans)
    others.push(scalar('leader_tls_servername', '192.0.2.1'))
  return (ips ?? sandbox.peers).map((peer) =>
    block('retry_join', [], [scalar('leader_api_addr', `${scheme}${peer}${port}`), ...others]),
  )
}

/** Points `leader_api_addr` to a sandbox node. A wrong scheme or port is deliberately kept. */
function adaptLeaderAddress(...[{ name }, context]: Parameters<Replace>) {
  const { sandbox, client, parent } = context
  const { scheme, host, port, isIp } = parseJoinAddress(parent)
  if (host === sandbox.publicHost) return undefined
  const ownPort = port === `:${client.port}` ? `:${sandbox.port}` : port
  const named = context.mapHostToPeer(host) ?? host
  const peer = named === sandbox.host ? (findOwner(context) ?? named) : named
  const ip = isIp ? sandbox.peerIps?.[sandbox.peers.indexOf(peer)] : undefined
  return [scalar(name, `${scheme}${ip ?? peer}${ownPort}`)]
}

/**
 * Returns the node to which a file belongs, if its `retry_join` lists exactly the other nodes. The
 * copy of each node then names its own peers.
 */
function findOwner({ config, sandbox, mapHostToPeer }: Context): string | undefined {
  const owner = mapHostToPeer(splitAddress(findSettingValue(config, 'api_addr')).host)
  const listed = listJoins(config).map((join) => mapHostToPeer(parseJoinAddress(join).host))
  const unlisted = sandbox.peers.filter((peer) => !listed.includes(peer))
  return listed.length > 0 && unlisted.length === 1 && unlisted[0] === owner ? owner : undefined
}

const findKnownPeer = (host: string, { peers, publicHost, findPeer }: NodeOverrides) =>
  [...peers, publicHost].includes(host) || LOOPBACK.test(host) ? host : findPeer?.(host)

/** Maps the user's hosts to nodes, one to one. A name that exists in the sandbox is kept. */
function createPeerMap(config: UserConfig, sandbox: NodeOverrides): PeerMap {
  const { peers } = sandbox
  const known = (host: string) => findKnownPeer(host, sandbox)
  const hosts = listJoins(config).map((join) => parseJoinAddress(join).host)
  const free = peers.filter((peer) => !hosts.map(known).includes(peer))
  const unknown = [...new Set(hosts)].filter((each) => each && known(each) === undefined)
  const assigned = new Map(free.map((peer, i) => [unknown[i], peer]))
  return (host) => known(host) ?? assigned.get(host)
}

/** Moves the log of a file audit device to the audit disk. Additional devices get numbered files. */
function adaptAuditFile(...[setting, { config, sandbox }]: Parameters<Replace>) {
  const isFile = ({ value = '' }) => !/^(stdout|discard)$/.test(unquoteHcl(value))
  const files = findSettings(config, 'audit', 'options', 'file_path').filter(isFile)
  const [usual = 'stdout'] = Object.values(sandbox.audit)
  const i = files.indexOf(setting)
  if (i < 0) return undefined
  return [scalar(setting.name, i === 0 || usual === 'stdout' ? usual : `${usual}.${i + 1}`)]
}

/** Replaces the user's server name with one of every sandbox certificate. A URL or port is kept. */
function adaptServerName({ name, value = '', line }: ConfigSetting) {
  return line === 0 || /^""$|:[/\d]/.test(value) ? undefined : [scalar(name, 'localhost')]
}

/** Replaces the user's auto-unseal with the sandbox's. A Shamir seal is kept. */
function seal(...[setting, { config, sandbox }]: Parameters<Replace>) {
  const [type] = setting.labels
  if (type === 'shamir') return undefined
  if (sandbox.seal === undefined || setting !== findAutoUnseal(config)) return []
  if (type === 'awskms' && asKmsSeal(sandbox.seal)) return undefined
  return [buildSealBlock(sandbox.seal, findSettings(setting, 'disable_renewal'))]
}

/** Returns the block of the sandbox's seal. @param kept settings from the user's block */
export function buildSealBlock(seal: AutoUnseal, kept: ConfigSetting[] = []): ConfigSetting {
  const [type, settings] =
    'keyId' in seal
      ? ['awskms', { region: seal.region, kms_key_id: seal.keyId }]
      : ['transit', buildTransitSettings(seal)]
  const scalars = Object.entries(settings).map(([name, value]) => scalar(name, value))
  return block('seal', [type], [...scalars, ...kept])
}

function adaptKmsPlugin(...[setting, { sandbox }]: Parameters<Replace>) {
  return sandbox.plugin && !isOpaque(setting) ? [buildPluginBlock(sandbox.plugin)] : undefined
}

export const buildPluginBlock = ({ command, sha256 }: KmsPlugin): ConfigSetting =>
  block('plugin', ['kms', 'awskms'], [scalar('command', command), scalar('sha256sum', sha256)])

/** Sets a quieter log level to `info`, because the drill detects restores in the log. */
function adaptLogLevel({ name, value = '' }: ConfigSetting) {
  return /^(warn|warning|err|error)$/i.test(unquoteHcl(value)) ? [scalar(name, 'info')] : undefined
}

function enableNodeIdHeader(setting: ConfigSetting) {
  return isOn(setting) ? undefined : [NODE_ID_HEADER]
}

/** Makes each response name the node that served it, which the clients record. */
export const NODE_ID_HEADER: ConfigSetting = {
  name: 'enable_response_header_raft_node_id',
  labels: [],
  line: 0,
  value: 'true',
}

/** Disables mlock for Vault, because containers may not lock memory. OpenBao never locks it. */
function mlock(...[setting, { sandbox }]: Parameters<Replace>) {
  return sandbox.product === 'vault' && !isOn(setting) ? [NO_MLOCK] : undefined
}

export const NO_MLOCK: ConfigSetting = { name: 'disable_mlock', labels: [], line: 0, value: 'true' }

function isOn({ value = '' }: ConfigSetting): boolean {
  return !/^(0|f|false|)$/i.test(unquoteHcl(value))
}

/** Creates a setting. Line 0 means that it is not from the user's file. */
export const scalar = (name: string, text: string): ConfigSetting => {
  return { name, labels: [], line: 0, value: JSON.stringify(text) }
}

export const block = (name: string, labels: string[], settings: ConfigSetting[]): ConfigSetting => {
  return { name, labels, line: 0, settings }
}

/** Formats settings as HCL in the conventional layout, which the `sed` calls of procedures expect. */
export const formatHcl = (settings: readonly ConfigSetting[], indent = ''): string =>
  settings
    .map((each) =>
      each.settings === undefined
        ? `${indent}${formatSettingTitle(each)} = ${each.value}\n`
        : `${indent}${formatSettingTitle(each)} {\n${formatHcl(each.settings, `${indent}  `)}${indent}}\n`,
    )
    .join('')

/** Formats settings on one line. Secrets and multi-line values are shown as `…`. */
const show = (settings: readonly ConfigSetting[]): string =>
  settings
    .map((each) => {
      const { value = '…', settings: inner } = each
      const isHidden = each.name === 'token' || /\n|\\n/.test(value)
      if (inner === undefined) return `${formatSettingTitle(each)} = ${isHidden ? '…' : value}`
      // Show `…` for a block whose content was dropped during parsing, as it may hold secrets.
      const isUnread = isOpaque(each) && inner.every(({ name }) => name.startsWith('disable'))
      return `${formatSettingTitle(each)} { ${isUnread ? '…' : show(inner)} }`
    })
    .join(', ')
