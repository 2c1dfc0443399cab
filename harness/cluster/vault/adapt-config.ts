import { textOf } from '../../lib/hcl.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { LOOPBACK } from '../../project/listeners.ts'
import type { ConfigSetting, Product, Replacement, UserConfig } from '../../verdict/record/plan.ts'
import { compareVersions, products } from './products.ts'
import { type TransitSeal, transitSettingsOf } from './transit.ts'
import {
  allIn,
  autoUnsealOf,
  IS_TEMPLATE,
  isOpaque,
  type Listener,
  listenersOf,
  settingsAt,
  storageOf,
  TEMPLATE,
  titleOf,
  valueAt,
} from './user-config.ts'

/**
 * Makes a server's configuration from the user's. A setting changes only by a row of `RULES` or by
 * `additionsFor`, and each change is returned as a replacement. All else stays, mistakes included.
 */

export type KmsSeal = { readonly keyId: string; readonly region: string }

/** The auto-unseal of a sandbox. */
export type AutoUnseal = KmsSeal | TransitSeal

const kmsOf = (seal: AutoUnseal | undefined): KmsSeal | undefined =>
  seal && 'keyId' in seal ? seal : undefined

/** What the sandbox decides for one node. */
export type Sandbox = {
  readonly product: Product
  readonly version: string
  /** The node's name in `api_addr` and `cluster_addr`. */
  readonly host: string
  /** The address to listen on. */
  readonly ip: string
  /** Missing: `node_id` stays, because the user's nodes share this file too. */
  readonly nodeId?: string | undefined
  readonly port: number
  readonly clusterPort: number
  readonly hasTls: boolean
  readonly files: Readonly<Record<'data' | 'cert' | 'key' | 'ca', string>>
  /** Host names of all nodes. */
  readonly peers: readonly string[]
  /** The load balancer's name. */
  readonly publicHost?: string
  /** The name that a host of `retry_join` has here. `undefined`: it stands for the next free node. */
  readonly nameOf?: (host: string) => string | undefined
  /** Missing: a Shamir seal. */
  readonly seal?: AutoUnseal | undefined
  /** The KMS plugin, for a release of OpenBao that needs it. */
  readonly plugin?: Readonly<Record<'folder' | 'command' | 'sha256', string>> | undefined
  /** Audit devices: name → file. The first is the usual one; a scenario asks for the others. */
  readonly audit: Readonly<Record<string, string>>
  /** The servers can reach the service with which they register. */
  readonly hasRegistry?: boolean
  /** Whether the sandbox adds `disable_mlock`. Default: where the release would lock memory. */
  readonly addsMlock?: boolean
}

/**
 * @returns HCL for one node, and each difference from the user's file
 * @throws {WrongInput} for a template in a setting that stays
 */
export function adaptConfig(
  config: UserConfig,
  sandbox: Sandbox,
): { readonly text: string; readonly replacements: readonly Replacement[] } {
  const { file } = config
  const replacements: Replacement[] = []
  const context = { config, sandbox, client: listenersOf(config)[0] as Listener }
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
      // Copies of a block for each node still have the user's certificates.
      return used.map((each) =>
        setting.name === 'retry_join' ? { ...each, ...inside(each) } : each,
      )
    }
    return [{ ...setting, ...inside(setting) }]
  }
  const settings = config.settings.flatMap((each) => adapt(each))
  for (const [reason, added] of additionsFor(context)) {
    settings.push(added)
    replacements.push({ file, setting: added.name, used: show([added]), reason })
  }
  const template = allIn({ settings }).find(({ value = '' }) => TEMPLATE.test(value))
  if (template) throw new WrongInput(`${file}: line ${template.line}: ${IS_TEMPLATE}`)
  const distinct = new Map(replacements.map((each) => [JSON.stringify(each), each]))
  return { text: write(settings), replacements: [...distinct.values()] }
}

type Context = { readonly config: UserConfig; readonly sandbox: Sandbox; readonly client: Listener }

/** @returns what takes the place of a setting. `undefined`: the rule does not apply. */
type Replace = (
  setting: ConfigSetting,
  context: Context & { readonly parent: ConfigSetting },
) => ConfigSetting[] | undefined

const leaveOut: Replace = () => []

const leaveOutIf =
  (applies: (...args: Parameters<Replace>) => boolean): Replace =>
  (...args) =>
    applies(...args) ? [] : undefined

/** Another value for the same setting. */
const to =
  (textFor: (sandbox: Sandbox) => string | undefined): Replace =>
  (setting, { sandbox }) => {
    const text = textFor(sandbox)
    return text === undefined ? undefined : [scalar(setting.name, text)]
  }

/** The first row that applies to the path of a setting decides. */
const RULES: readonly (readonly [RegExp, Replacement['reason'], Replace])[] = [
  [/^api_addr$/, 'address', to((it) => `${schemeOf(it.hasTls)}${it.host}:${it.port}`)],
  [/^cluster_addr$/, 'address', to((it) => `https://${it.host}:${it.clusterPort}`)],
  [/^listener$/, 'address', leaveOutIf(isUnusable)],
  [/^listener\.(cluster_)?address$/, 'address', listenerAddress],
  [/^storage\.retry_join$/, 'address', discoveredPeers],
  [/^storage\.retry_join\.leader_api_addr$/, 'address', leaderAddress],
  [/^storage\.node_id$/, 'node-id', to((it) => it.nodeId)],
  [/^storage\.path$/, 'path', to((it) => it.files.data)],
  [/^(log_file|log_rotate_\w+|pid_file)$/, 'path', leaveOut],
  [/^audit\.options\.file_path$/, 'path', auditFile],

  [
    /^listener\.tls_cert_file$|\.leader_client_cert_file$/,
    'certificate',
    to((it) => it.files.cert),
  ],
  [/^listener\.tls_key_file$|\.leader_client_key_file$/, 'certificate', to((it) => it.files.key)],
  [/^listener\.tls_client_ca_file$|\.leader_ca_cert_file$/, 'certificate', to((it) => it.files.ca)],
  [/\.leader_(ca_cert|client_cert|client_key)$/, 'certificate', inlineCertificate],
  // Each certificate of the sandbox has this name.
  [/\.leader_tls_servername$/, 'certificate', to(() => 'localhost')],
  [/^listener\.tls_(require_and_verify_client_cert|acme_\w+)$/, 'certificate', leaveOutIf(isOn)],

  [/^seal$/, 'seal', seal],
  [/^seal\.region$/, 'seal', to((it) => kmsOf(it.seal)?.region)],
  [/^seal\.kms_key_id$/, 'seal', to((it) => kmsOf(it.seal)?.keyId)],
  [/^seal\.(endpoint|role_\w+|shared_creds_\w+|web_identity_\w+)$/, 'seal', leaveOut],
  [/^plugin_directory$/, 'seal', to((it) => it.plugin?.folder)],
  [/^plugin$/, 'seal', kmsPlugin],

  [/^(plugin\w*|license_\w+|reporting|sentinel)$/, 'outside-service', leaveOut],
  [/^telemetry\.(circonus|dogstatsd|stackdriver|statsd|statsite)_/, 'outside-service', leaveOut],
  [/^listener\.(proxy_protocol|x_forwarded_for)_/, 'outside-service', leaveOut],
  [/^service_registration$/, 'outside-service', leaveOutIf((_, it) => !it.sandbox.hasRegistry)],
  [/^service_registration\.(namespace|pod_name)$/, 'outside-service', leaveOut],
  [/^\w+$/, 'outside-service', leaveOutIf(isOpaque)],

  [/^listener\.(chroot_namespace|redact_\w+|require_request_header)$/, 'clients', leaveOutIf(isOn)],
  [/^log_level$/, 'logs', quietLog],
  [/^disable_mlock$/, 'mlock', mlock],
  [/./, 'secret', leaveOutIf(({ value, settings }) => (value ?? settings) === undefined)],
]

/** The only settings that the user's file may lack and a server has. */
function additionsFor({ config, sandbox }: Context): [Replacement['reason'], ConfigSetting][] {
  const { product, version, plugin, audit } = sandbox
  const lacks = (name: string) => settingsAt(config, name).length === 0
  const additions: [Replacement['reason'], ConfigSetting][] = []
  // These releases lock memory by default. Later ones refuse a file without the setting.
  const locksByDefault = product === 'vault' && compareVersions(version, '1.20') < 0
  const { addsMlock = locksByDefault } = sandbox
  if (addsMlock && lacks('disable_mlock')) additions.push(['mlock', NO_MLOCK])
  const type = autoUnsealOf(config)?.labels[0] ?? 'awskms'
  if (plugin !== undefined && kmsOf(sandbox.seal) !== undefined && type !== 'awskms') {
    const folder = scalar('plugin_directory', plugin.folder)
    if (lacks(folder.name)) additions.push(['seal', folder])
    additions.push(['seal', pluginBlock(plugin)])
  }
  const devices = products[product].auditBy === 'config' ? Object.entries(audit).slice(1) : []
  for (const [name, path] of devices) {
    const options = block('options', [], [scalar('file_path', path)])
    additions.push(['scenario', block('audit', ['file', name], [options])])
  }
  return additions
}

/** A Unix socket, or a listener on the clients' ports, where the sandbox has its own links. */
function isUnusable(...[setting, { config, sandbox, client }]: Parameters<Replace>): boolean {
  const other = listenersOf(config).find(({ block }) => block === setting)
  if (other === undefined) return true
  const taken = [sandbox.port, sandbox.clusterPort]
  return setting !== client.block && [other.port, other.clusterPort].some((n) => taken.includes(n))
}

function listenerAddress(...[{ name }, { config, sandbox, client, parent }]: Parameters<Replace>) {
  const own = listenersOf(config).find(({ block }) => block === parent)
  if (own === undefined || own.isLoopback) return undefined
  const { port, clusterPort } = parent === client.block ? sandbox : own
  return [scalar(name, `${sandbox.ip}:${name === 'address' ? port : clusterPort}`)]
}

const schemeOf = (hasTls: boolean): string => (hasTls ? 'https://' : 'http://')

const LEADER = /^(?<scheme>\w+:\/\/)?(?<host>.*?)(?<port>:\d+)?\/?$/

const leaderOf = (join: ConfigSetting) => {
  const groups = LEADER.exec(valueAt(join, 'leader_api_addr') ?? '')?.groups
  const { scheme = '', host = '', port = '' } = groups ?? {}
  return { scheme, host, port }
}

/** A cloud's `auto_join` and a loop of a template name all nodes. A surplus node is left out. */
function discoveredPeers(...[join, context]: Parameters<Replace>) {
  const { sandbox } = context
  const isAuto = settingsAt(join, 'auto_join').length > 0
  const { scheme, host, port } = isAuto
    ? {
        scheme: `${valueAt(join, 'auto_join_scheme') ?? 'https'}://`,
        host: '',
        port: `:${valueAt(join, 'auto_join_port') ?? 8200}`,
      }
    : leaderOf(join)
  const isLoop = TEMPLATE.test(host) && sandbox.nameOf?.(host) === undefined
  if (!isAuto && !isLoop) return host && peerOf(host, context) === undefined ? [] : undefined
  const others = (join.settings ?? []).filter(({ name }) => !/^(auto_join|leader_api)/.test(name))
  return sandbox.peers.map((peer) =>
    block('retry_join', [], [scalar('leader_api_addr', `${scheme}${peer}${port}`), ...others]),
  )
}

/** Only the host changes. A scheme or a port that the user's listener does not have stays wrong. */
function leaderAddress(...[{ name }, context]: Parameters<Replace>) {
  const { sandbox, client, parent } = context
  const { scheme, host, port } = leaderOf(parent)
  if (host === sandbox.publicHost) return undefined
  const ownPort = port === `:${client.port}` ? `:${sandbox.port}` : port
  return [scalar(name, `${scheme}${peerOf(host, context)}${ownPort}`)]
}

/** Maps hosts to nodes, one to one. A name that the sandbox has stays. */
function peerOf(host: string, { config, sandbox }: Context): string | undefined {
  const { peers, publicHost, nameOf } = sandbox
  const known = (each: string) =>
    [...peers, publicHost].includes(each) || LOOPBACK.test(each) ? each : nameOf?.(each)
  const hosts = settingsAt(storageOf(config), 'retry_join').map((join) => leaderOf(join).host)
  const free = peers.filter((peer) => !hosts.map(known).includes(peer))
  const unknown = [...new Set(hosts)].filter((each) => each && known(each) === undefined)
  return known(host) ?? free[unknown.indexOf(host)]
}

/** The first file device writes to the audit disk, and further ones beside it. */
function auditFile(...[setting, { config, sandbox }]: Parameters<Replace>) {
  const isFile = ({ value = '' }) => !/^(stdout|discard)$/.test(textOf(value))
  const files = settingsAt(config, 'audit', 'options', 'file_path').filter(isFile)
  const [usual = 'stdout'] = Object.values(sandbox.audit)
  const i = files.indexOf(setting)
  if (i < 0) return undefined
  return [scalar(setting.name, i === 0 || usual === 'stdout' ? usual : `${usual}.${i + 1}`)]
}

function inlineCertificate(...[{ name }, { sandbox }]: Parameters<Replace>) {
  const kind = name === 'leader_ca_cert' ? 'ca' : name === 'leader_client_key' ? 'key' : 'cert'
  return [scalar(`${name}_file`, sandbox.files[kind])]
}

/** Any auto-unseal becomes that of the sandbox. Without one, nothing is added. */
function seal(...[setting, { config, sandbox }]: Parameters<Replace>) {
  const [type] = setting.labels
  if (type === 'shamir') return undefined
  if (sandbox.seal === undefined || setting !== autoUnsealOf(config)) return []
  return type === 'awskms' && kmsOf(sandbox.seal) ? undefined : [sealBlock(sandbox.seal)]
}

function sealBlock(seal: AutoUnseal): ConfigSetting {
  const [type, settings] =
    'keyId' in seal
      ? ['awskms', { region: seal.region, kms_key_id: seal.keyId }]
      : ['transit', transitSettingsOf(seal)]
  const scalars = Object.entries(settings).map(([name, value]) => scalar(name, value))
  return block('seal', [type], scalars)
}

/** The `seal` stanza of a built-in configuration. Empty for a Shamir seal. */
export const sealStanza = (seal: AutoUnseal | undefined): string =>
  seal === undefined ? '' : `\n${write([sealBlock(seal)])}`

function kmsPlugin(...[setting, { sandbox }]: Parameters<Replace>) {
  return sandbox.plugin && !isOpaque(setting) ? [pluginBlock(sandbox.plugin)] : undefined
}

const pluginBlock = ({ command, sha256 }: NonNullable<Sandbox['plugin']>): ConfigSetting =>
  block('plugin', ['kms', 'awskms'], [scalar('command', command), scalar('sha256sum', sha256)])

/** The drill finds restores in the log, at level info. */
function quietLog({ name, value = '' }: ConfigSetting) {
  return /^(warn|warning|err|error)$/i.test(textOf(value)) ? [scalar(name, 'info')] : undefined
}

/** A container may not lock memory. OpenBao never does, and judges the setting itself. */
function mlock(...[setting, { sandbox }]: Parameters<Replace>) {
  return sandbox.product === 'vault' && !isOn(setting) ? [NO_MLOCK] : undefined
}

export const NO_MLOCK: ConfigSetting = { name: 'disable_mlock', labels: [], line: 0, value: 'true' }

function isOn({ value = '' }: ConfigSetting): boolean {
  return !/^(0|f|false|)$/i.test(textOf(value))
}

/** A setting of the sandbox has no line. */
export const scalar = (name: string, text: string): ConfigSetting => {
  return { name, labels: [], line: 0, value: JSON.stringify(text) }
}

export const block = (name: string, labels: string[], settings: ConfigSetting[]): ConfigSetting => {
  return { name, labels, line: 0, settings }
}

/** In the usual layout, which procedures edit with `sed`. */
const write = (settings: readonly ConfigSetting[], indent = ''): string =>
  settings
    .map((each) =>
      each.settings === undefined
        ? `${indent}${titleOf(each)} = ${each.value}\n`
        : `${indent}${titleOf(each)} {\n${write(each.settings, `${indent}  `)}${indent}}\n`,
    )
    .join('')

/** On one line. `…` stands for what is not recorded, and for a text of several lines. */
const show = (settings: readonly ConfigSetting[]): string =>
  settings
    .map((each) => {
      const { value = '…', settings: inner } = each
      const isHidden = each.name === 'token' || /\n|\\n/.test(value)
      if (inner === undefined) return `${titleOf(each)} = ${isHidden ? '…' : value}`
      // The user's transit seal is unread, and that of the sandbox is not.
      const isUnread = isOpaque(each) && inner.every(({ name }) => name === 'disabled')
      return `${titleOf(each)} { ${isUnread ? '…' : show(inner)} }`
    })
    .join(', ')
