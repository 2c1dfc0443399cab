import { unquoteHcl } from '../../lib/hcl.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { LOOPBACK } from '../../project/listeners.ts'
import { chooseScheme } from '../../project/network.ts'
import type { ConfigSetting, Replacement, UserConfig } from '../../verdict/record/plan.ts'
import { compareVersions, products, type Release } from './products.ts'
import { buildTransitSettings, type TransitSeal } from './transit.ts'
import {
  findAutoUnseal,
  findSettings,
  findSettingValue,
  findStorageBlock,
  flattenSettings,
  formatSettingTitle,
  IS_TEMPLATE,
  isOpaque,
  type Listener,
  listListeners,
  TEMPLATE,
} from './user-config.ts'

/**
 * Adapts the user's server configuration to the sandbox. Only `RULES` and `listAdditions` change
 * settings, and each change is reported as a replacement. Everything else is kept, even mistakes.
 */

export type KmsSeal = { readonly keyId: string; readonly region: string }

/** The auto-unseal of a sandbox. */
export type AutoUnseal = KmsSeal | TransitSeal

const asKmsSeal = (seal: AutoUnseal | undefined): KmsSeal | undefined =>
  seal && 'keyId' in seal ? seal : undefined

type KmsPlugin = Readonly<Record<'folder' | 'command' | 'sha256', string>>

/** The values that the sandbox imposes on the configuration of one node. */
export type NodeOverrides = Release & {
  /** The node's name in `api_addr` and `cluster_addr`. */
  readonly host: string
  /** The address to listen on. */
  readonly ip: string
  /** If unset, `node_id` is kept, because all nodes share one configuration file. */
  readonly nodeId?: string | undefined
  readonly port: number
  readonly clusterPort: number
  readonly hasTls: boolean
  readonly files: Readonly<Record<'data' | 'cert' | 'key' | 'ca', string>>
  /** Host names of all nodes. */
  readonly peers: readonly string[]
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
  /** Whether the servers can reach the service of their `service_registration` block. */
  readonly hasRegistry?: boolean
  /** Whether to add `disable_mlock`. By default, it is added if the release would lock memory. */
  readonly addsMlock?: boolean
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
  const context = { config, sandbox, client: listListeners(config)[0] as Listener }
  const adapt = (setting: ConfigSetting, above = '', parent = setting): ConfigSetting[] => {
    const path = `${above}${setting.name === 'backend' ? 'storage' : setting.name}`
    const inside = (block: ConfigSetting) =>
      block.settings && { settings: block.settings.flatMap((it) => adapt(it, `${path}.`, block)) }
    for (const [pattern, reason, replace] of RULES) {
      const used = pattern.test(path) ? replace(setting, { ...context, parent }) : undefined
      if (used === undefined) continue
      if (show(used) === show([setting])) break
      const { line } = setting
      const values = { written: show([setting]), ...(used.length > 0 && { used: show(used) }) }
      replacements.push({ file, ...(line > 0 && { line }), setting: path, ...values, reason })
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
  const template = flattenSettings({ settings }).find(({ value = '' }) => TEMPLATE.test(value))
  if (template) throw new WrongInput(`${file}: line ${template.line}: ${IS_TEMPLATE}`)
  const distinct = new Map(replacements.map((each) => [JSON.stringify(each), each]))
  return { text: write(settings), replacements: [...distinct.values()] }
}

type Context = {
  readonly config: UserConfig
  readonly sandbox: NodeOverrides
  readonly client: Listener
}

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

/** Creates a rule that replaces the value of a setting. */
const to =
  (getText: (sandbox: NodeOverrides) => string | undefined): Replace =>
  (setting, { sandbox }) => {
    const text = getText(sandbox)
    return text === undefined ? undefined : [scalar(setting.name, text)]
  }

/** Each row has a pattern for the path of a setting. The first row that applies wins. */
const RULES: readonly (readonly [RegExp, Replacement['reason'], Replace])[] = [
  [/^api_addr$/, 'address', to((it) => `${chooseScheme(it.hasTls)}://${it.host}:${it.port}`)],
  [/^cluster_addr$/, 'address', to((it) => `https://${it.host}:${it.clusterPort}`)],
  [/^listener$/, 'address', leaveOutIf(isUnusable)],
  [/^listener\.(cluster_)?address$/, 'address', adaptListenerAddress],
  [/^storage\.retry_join$/, 'address', expandRetryJoin],
  [/^storage\.retry_join\.leader_api_addr$/, 'address', adaptLeaderAddress],
  [/^storage\.node_id$/, 'node-id', to((it) => it.nodeId)],
  [/^storage\.path$/, 'path', to((it) => it.files.data)],
  [/^(log_file|log_rotate_\w+|pid_file)$/, 'path', leaveOut],
  [/^audit\.options\.file_path$/, 'path', adaptAuditFile],

  [
    /^listener\.tls_cert_file$|\.leader_client_cert_file$/,
    'certificate',
    to((it) => it.files.cert),
  ],
  [/^listener\.tls_key_file$|\.leader_client_key_file$/, 'certificate', to((it) => it.files.key)],
  [/^listener\.tls_client_ca_file$|\.leader_ca_cert_file$/, 'certificate', to((it) => it.files.ca)],
  [/\.leader_(ca_cert|client_cert|client_key)$/, 'certificate', adaptInlineCertificate],
  // Use `localhost` as the TLS server name: every sandbox certificate is valid for it.
  [/\.leader_tls_servername$/, 'certificate', to(() => 'localhost')],
  [/^listener\.tls_(require_and_verify_client_cert|acme_\w+)$/, 'certificate', leaveOutIf(isOn)],

  [/^seal$/, 'seal', seal],
  [/^seal\.region$/, 'seal', to((it) => asKmsSeal(it.seal)?.region)],
  [/^seal\.kms_key_id$/, 'seal', to((it) => asKmsSeal(it.seal)?.keyId)],
  [/^seal\.(endpoint|role_\w+|shared_creds_\w+|web_identity_\w+)$/, 'seal', leaveOut],
  [/^plugin_directory$/, 'seal', to((it) => it.plugin?.folder)],
  [/^plugin$/, 'seal', adaptKmsPlugin],

  [/^(plugin\w*|license_\w+|reporting|sentinel)$/, 'outside-service', leaveOut],
  [/^telemetry\.(circonus|dogstatsd|stackdriver|statsd|statsite)_/, 'outside-service', leaveOut],
  [/^listener\.(proxy_protocol|x_forwarded_for)_/, 'outside-service', leaveOut],
  [/^service_registration$/, 'outside-service', leaveOutIf((_, it) => !it.sandbox.hasRegistry)],
  [/^service_registration\.(namespace|pod_name)$/, 'outside-service', leaveOut],
  [/^\w+$/, 'outside-service', leaveOutIf(isOpaque)],

  [/^listener\.(chroot_namespace|redact_\w+|require_request_header)$/, 'clients', leaveOutIf(isOn)],
  [/^log_level$/, 'logs', adaptLogLevel],
  [/^disable_mlock$/, 'mlock', mlock],
  [/./, 'secret', leaveOutIf(({ value, settings }) => (value ?? settings) === undefined)],
]

/** Lists the settings that the sandbox adds to the user's file, each with its reason. */
function listAdditions({ config, sandbox }: Context): [Replacement['reason'], ConfigSetting][] {
  const { product, version, plugin, audit } = sandbox
  const lacks = (name: string) => findSettings(config, name).length === 0
  const additions: [Replacement['reason'], ConfigSetting][] = []
  // Before 1.20, Vault locks memory by default. Later releases require an explicit setting.
  const locksByDefault = product === 'vault' && compareVersions(version, '1.20') < 0
  const { addsMlock = locksByDefault } = sandbox
  if (addsMlock && lacks('disable_mlock')) additions.push(['mlock', NO_MLOCK])
  const type = findAutoUnseal(config)?.labels[0] ?? 'awskms'
  if (plugin !== undefined && asKmsSeal(sandbox.seal) !== undefined && type !== 'awskms') {
    const folder = scalar('plugin_directory', plugin.folder)
    if (lacks(folder.name)) additions.push(['seal', folder])
    additions.push(['seal', buildPluginBlock(plugin)])
  }
  const devices = products[product].auditBy === 'config' ? Object.entries(audit).slice(1) : []
  for (const [name, path] of devices) {
    const options = block('options', [], [scalar('file_path', path)])
    additions.push(['scenario', block('audit', ['file', name], [options])])
  }
  return additions
}

/** Whether a listener is a Unix socket, or an additional listener on a port of the sandbox. */
function isUnusable(...[setting, { config, sandbox, client }]: Parameters<Replace>): boolean {
  const other = listListeners(config).find(({ block }) => block === setting)
  if (other === undefined) return true
  const taken = [sandbox.port, sandbox.clusterPort]
  return setting !== client.block && [other.port, other.clusterPort].some((n) => taken.includes(n))
}

function adaptListenerAddress(
  ...[{ name }, { config, sandbox, client, parent }]: Parameters<Replace>
) {
  const own = listListeners(config).find(({ block }) => block === parent)
  if (own === undefined || own.isLoopback) return undefined
  const { port, clusterPort } = parent === client.block ? sandbox : own
  return [scalar(name, `${sandbox.ip}:${name === 'address' ? port : clusterPort}`)]
}

const LEADER = /^(?<scheme>\w+:\/\/)?(?<host>.*?)(?<port>:\d+)?\/?$/

const parseLeaderAddress = (join: ConfigSetting) => {
  const groups = LEADER.exec(findSettingValue(join, 'leader_api_addr') ?? '')?.groups
  const { scheme = '', host = '', port = '' } = groups ?? {}
  return { scheme, host, port }
}

/** Expands `auto_join` or a template loop to one block for each node. Drops surplus peers. */
function expandRetryJoin(...[join, context]: Parameters<Replace>) {
  const { sandbox } = context
  const isAuto = findSettings(join, 'auto_join').length > 0
  const { scheme, host, port } = isAuto
    ? {
        scheme: `${findSettingValue(join, 'auto_join_scheme') ?? 'https'}://`,
        host: '',
        port: `:${findSettingValue(join, 'auto_join_port') ?? 8200}`,
      }
    : parseLeaderAddress(join)
  const isLoop = TEMPLATE.test(host) && sandbox.findPeer?.(host) === undefined
  if (!isAuto && !isLoop) return host && mapHostToPeer(host, context) === undefined ? [] : undefined
  const others = (join.settings ?? []).filter(({ name }) => !/^(auto_join|leader_api)/.test(name))
  return sandbox.peers.map((peer) =>
    block('retry_join', [], [scalar('leader_api_addr', `${scheme}${peer}${port}`), ...others]),
  )
}

/** Points `leader_api_addr` to a sandbox node. A wrong scheme or port is deliberately kept. */
function adaptLeaderAddress(...[{ name }, context]: Parameters<Replace>) {
  const { sandbox, client, parent } = context
  const { scheme, host, port } = parseLeaderAddress(parent)
  if (host === sandbox.publicHost) return undefined
  const ownPort = port === `:${client.port}` ? `:${sandbox.port}` : port
  return [scalar(name, `${scheme}${mapHostToPeer(host, context)}${ownPort}`)]
}

/** Maps the user's hosts to nodes, one to one. A name that exists in the sandbox is kept. */
function mapHostToPeer(host: string, { config, sandbox }: Context): string | undefined {
  const { peers, publicHost, findPeer } = sandbox
  const known = (each: string) =>
    [...peers, publicHost].includes(each) || LOOPBACK.test(each) ? each : findPeer?.(each)
  const hosts = findSettings(findStorageBlock(config), 'retry_join').map(
    (join) => parseLeaderAddress(join).host,
  )
  const free = peers.filter((peer) => !hosts.map(known).includes(peer))
  const unknown = [...new Set(hosts)].filter((each) => each && known(each) === undefined)
  return known(host) ?? free[unknown.indexOf(host)]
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

function adaptInlineCertificate(...[{ name }, { sandbox }]: Parameters<Replace>) {
  const kind = name === 'leader_ca_cert' ? 'ca' : name === 'leader_client_key' ? 'key' : 'cert'
  return [scalar(`${name}_file`, sandbox.files[kind])]
}

/** Replaces the user's auto-unseal with the sandbox's. A Shamir seal is kept. */
function seal(...[setting, { config, sandbox }]: Parameters<Replace>) {
  const [type] = setting.labels
  if (type === 'shamir') return undefined
  if (sandbox.seal === undefined || setting !== findAutoUnseal(config)) return []
  return type === 'awskms' && asKmsSeal(sandbox.seal) ? undefined : [buildSealBlock(sandbox.seal)]
}

function buildSealBlock(seal: AutoUnseal): ConfigSetting {
  const [type, settings] =
    'keyId' in seal
      ? ['awskms', { region: seal.region, kms_key_id: seal.keyId }]
      : ['transit', buildTransitSettings(seal)]
  const scalars = Object.entries(settings).map(([name, value]) => scalar(name, value))
  return block('seal', [type], scalars)
}

/** Returns the `seal` stanza of a built-in configuration, which is empty for a Shamir seal. */
export const formatSealStanza = (seal: AutoUnseal | undefined): string =>
  seal === undefined ? '' : `\n${write([buildSealBlock(seal)])}`

function adaptKmsPlugin(...[setting, { sandbox }]: Parameters<Replace>) {
  return sandbox.plugin && !isOpaque(setting) ? [buildPluginBlock(sandbox.plugin)] : undefined
}

const buildPluginBlock = ({ command, sha256 }: KmsPlugin): ConfigSetting =>
  block('plugin', ['kms', 'awskms'], [scalar('command', command), scalar('sha256sum', sha256)])

/** Sets a quieter log level to `info`, because the drill detects restores in the log. */
function adaptLogLevel({ name, value = '' }: ConfigSetting) {
  return /^(warn|warning|err|error)$/i.test(unquoteHcl(value)) ? [scalar(name, 'info')] : undefined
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
const write = (settings: readonly ConfigSetting[], indent = ''): string =>
  settings
    .map((each) =>
      each.settings === undefined
        ? `${indent}${formatSettingTitle(each)} = ${each.value}\n`
        : `${indent}${formatSettingTitle(each)} {\n${write(each.settings, `${indent}  `)}${indent}}\n`,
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
      const isUnread = isOpaque(each) && inner.every(({ name }) => name === 'disabled')
      return `${formatSettingTitle(each)} { ${isUnread ? '…' : show(inner)} }`
    })
    .join(', ')
