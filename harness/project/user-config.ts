import { type ConfigSetting, HclError, readHcl, unquoteHcl } from '../lib/hcl.ts'
import { AS_WRITTEN, readFile } from '../lib/read-file.ts'
import { hasCredential, isSecretName } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { ClusterOptions, UserConfig } from '../spec/cluster-options.ts'

/** Parses and queries the user's server configuration. `adapt-config.ts` makes all changes. */

/** Reads the file of a server configuration. @throws {WrongInput} see {@link readUserConfig} */
export const readConfigFile = (path: string): UserConfig =>
  readFile(path, readUserConfig, AS_WRITTEN)

/**
 * Parses a server configuration. Secret values are dropped, because plans store the result.
 * @param text HCL or JSON, as the server reads it
 * @param file the file name to show in messages
 * @throws {HclError} for a mistake in a specific line
 * @throws {WrongInput} if the text is no configuration, or lacks storage or a TCP listener
 */
export function readUserConfig(text: string, file: string): UserConfig {
  const config = { file, settings: read(text).map(dropSecrets) }
  checkStorage(config)
  readRaftMultiplier(config)
  if (listListeners(config).length === 0) {
    throw new WrongInput(
      `the configuration has no listener "tcp", so no client can reach the server; ${JOIN}`,
    )
  }
  return config
}

/** Matches blocks for external services. Their content is dropped, because it may hold secrets. */
const OPAQUE =
  /^(cloud|entropy|ha_storage|hcp|initialize|kms_library|replication|audit "(?!file")|plugin "(?!kms" "awskms")|seal "(?!awskms"|shamir")|service_registration "(?!kubernetes"))/

const HAS_SECRET = /:\/\/[^/\s]*@|PRIVATE KEY|(key|token|secret|password)=/i

function dropSecrets(setting: ConfigSetting): ConfigSetting {
  const { name, labels, line, value = '', settings } = setting
  const isRead = (it: ConfigSetting) => !isOpaque(setting) || /^disable(d|_renewal)$/.test(it.name)
  if (settings) return { ...setting, settings: settings.filter(isRead).map(dropSecrets) }
  const isKeyPath = name === 'leader_client_key' && /^"[\w./-]*\/[\w-]+\.\w+"$/.test(value)
  // In `auto_join`, `tag_key=` is the name of a tag, not a secret.
  const hasSecret = hasCredential(value) || HAS_SECRET.test(value.replaceAll('tag_key=', ''))
  return hasSecret || (isSecretName(name) && !isKeyPath) ? { name, labels, line } : setting
}

/** Whether a block's content is omitted from the record, because it may hold secrets. */
export const isOpaque = (block: ConfigSetting): boolean =>
  block.value === undefined && OPAQUE.test(formatSettingTitle(block))

/** Formats the name and labels of a setting, such as `seal "awskms"` or `api_addr`. */
export const formatSettingTitle = ({ name, labels }: ConfigSetting): string =>
  [/^[a-z_]\w*$/i.test(name) ? name : `"${name}"`, ...labels.map((each) => `"${each}"`)].join(' ')

export type Parent = { readonly settings?: readonly ConfigSetting[] | undefined } | undefined

/** Returns the settings at a path of names, such as `telemetry`, `disable_hostname`. */
export const findSettings = (parent: Parent, ...[name, ...rest]: string[]): ConfigSetting[] =>
  (parent?.settings ?? [])
    .filter((each) => each.name === name)
    .flatMap((each) => (rest.length === 0 ? [each] : findSettings(each, ...rest)))

/** Returns the last value at a path of names, without its quotes. */
export function findSettingValue(parent: Parent, ...path: string[]): string | undefined {
  const value = findSettings(parent, ...path).at(-1)?.value
  return value && unquoteHcl(value)
}

/** Parses a boolean as the servers do. */
export const isTrue = (value = ''): boolean => /^(1|t|true)$/i.test(value)

/** Lists all settings, recursively. */
export const flattenSettings = (parent: Parent): readonly ConfigSetting[] =>
  (parent?.settings ?? []).flatMap((each) => [each, ...flattenSettings(each)])

const listStorageBlocks = (config: Parent) =>
  ['storage', 'backend'].flatMap((name) => findSettings(config, name))

/** Returns the block `storage "raft"`. */
export const findStorageBlock = (config: Parent): ConfigSetting | undefined =>
  listStorageBlocks(config)[0]

const JOIN =
  'if your configuration is split into several files, join them: cat /etc/vault.d/*.hcl > all.hcl'

function checkStorage(config: UserConfig): void {
  const [storage, second] = listStorageBlocks(config)
  if (storage === undefined) throw new WrongInput(`the configuration has no storage block; ${JOIN}`)
  if (second !== undefined) throw new HclError(second.line, 'a second storage block')
  if (storage.labels[0] !== 'raft') {
    throw new HclError(storage.line, describeOtherBackend(storage.labels[0] ?? ''))
  }
}

/** Says that a storage backend is not supported. Raft in its place would prove nothing about it. */
export const describeOtherBackend = (type: string, origin?: string): string =>
  `the storage backend is "${type}"${origin ? ` (${origin})` : ''}, and vault-drill supports only integrated storage (Raft)`

const BACKEND = /^[ \t]*(?:storage|backend) +"?(\w+)"? *\{|"storage": *\[? *\{\s*"(\w+)"/gm

/** Lists the storage blocks of a text that may not parse, such as a template or a YAML file. */
export const scanBackends = (text: string): readonly { type: string; line: number }[] =>
  [...text.matchAll(BACKEND)].map(({ 1: inHcl, 2: inJson = '', index }) => ({
    type: inHcl ?? inJson,
    line: text.slice(0, index).split('\n').length,
  }))

/** Returns `performance_multiplier`, or the servers' default of 5. */
export function readRaftMultiplier(config: UserConfig | undefined): number {
  const [setting] = findSettings(findStorageBlock(config), 'performance_multiplier')
  if (setting === undefined) return 5
  if (TEMPLATE.test(setting.value ?? '')) throw new HclError(setting.line, IS_TEMPLATE)
  const multiplier = Number(unquoteHcl(setting.value ?? ''))
  if (Number.isInteger(multiplier) && multiplier >= 1 && multiplier <= 10) return multiplier
  throw new HclError(setting.line, 'performance_multiplier must be a whole number from 1 to 10')
}

/** Whether Vault 2 lets key holders generate a root token without a token. */
export const allowsGenerateRoot = (config: Parent): boolean =>
  /generate-root/.test(findSettingValue(config, 'enable_unauthenticated_access') ?? '')

/** Whether `disable_standby_reads` is set. Only OpenBao has this setting. */
export const disablesStandbyReads = (config: UserConfig): boolean =>
  isTrue(findSettingValue(config, 'disable_standby_reads'))

export type Listener = ReturnType<typeof readListener>

/**
 * Lists the TCP listeners, beginning with the one that clients use. In order of importance, that
 * listener is not for metrics, is not on loopback, and has the port of `api_addr`.
 */
export function listListeners(config: Parent): readonly Listener[] {
  const apiPort = parsePort(findSettingValue(config, 'api_addr')) ?? 8200
  const rank = ({ role, isLoopback, port }: Listener) =>
    (role?.includes('metrics') ? 4 : 0) + (isLoopback ? 2 : 0) + (port === apiPort ? 0 : 1)
  // With the key `type`, the label is only a name. NixOS writes listeners that way.
  const isTcp = (block: ConfigSetting) =>
    (findSettingValue(block, 'type') ?? block.labels[0]) === 'tcp'
  const blocks = findSettings(config, 'listener').filter(isTcp)
  return blocks.map(readListener).sort((a, b) => rank(a) - rank(b))
}

function readListener(block: ConfigSetting) {
  const address = findSettingValue(block, 'address') ?? '127.0.0.1:8200'
  const port = parsePort(address) ?? 8200
  return {
    block,
    port,
    clusterPort: parsePort(findSettingValue(block, 'cluster_address')) ?? port + 1,
    role: findSettingValue(block, 'role') ?? findSettingValue(block, 'purpose'),
    hasTls: !isTrue(findSettingValue(block, 'tls_disable')),
    isLoopback: LOOPBACK.test(address),
    /** Whether the listener serves metrics without a token, which also works while sealed. */
    showsMetrics: isTrue(findSettingValue(block, 'telemetry', 'unauthenticated_metrics_access')),
  }
}

const parsePort = (address?: string) => Number(splitAddress(address).port.slice(1)) || undefined

/** An address or a URL on the loopback interface. */
export const LOOPBACK = /^(\w+:\/\/)?(127\.|localhost\b|\[::1\])/

/** Finds a listener from which another host can scrape metrics without a token. */
export const findMetricsListener = (config: UserConfig | undefined): Listener | undefined =>
  config && listListeners(config).find((each) => each.showsMetrics && !each.isLoopback)

/** Whether scraping metrics requires a token. A sealed server then serves no metrics. */
export const hidesMetrics = (config: UserConfig | undefined): boolean =>
  config !== undefined && findMetricsListener(config) === undefined

/** Whether the servers keep metrics for Prometheus. */
export const hasMetrics = (config: UserConfig): boolean =>
  findSettings(config, 'telemetry').length > 0 &&
  Number.parseFloat(findSettingValue(config, 'telemetry', 'prometheus_retention_time') ?? '24h') !==
    0

/** Returns the active auto-unseal block, or `undefined` if the servers need key shares. */
export const findAutoUnseal = (config: UserConfig): ConfigSetting | undefined =>
  findSettings(config, 'seal').find(
    (seal) => seal.labels[0] !== 'shamir' && !isTrue(findSettingValue(seal, 'disabled')),
  )

const ADDRESS = /^(?<scheme>\w+:\/\/)?(?<host>.*?)(?<port>:\d+)?\/?$/

/** Splits a URL, which may be a template. The parts keep their separators: `https://`, `:8200`. */
export function splitAddress(url = '') {
  const { scheme = '', host = '', port = '' } = ADDRESS.exec(url)?.groups ?? {}
  return { scheme, host, port, isIp: /^([\d.]+|\[.*\])$/.test(host) }
}

/** Returns the address that a `retry_join` block contacts. `auto_join` finds IP addresses. */
export function parseJoinAddress(join: ConfigSetting) {
  const isAuto = findSettings(join, 'auto_join').length > 0
  if (!isAuto) return { ...splitAddress(findSettingValue(join, 'leader_api_addr')), isAuto }
  const scheme = `${findSettingValue(join, 'auto_join_scheme') ?? 'https'}://`
  const port = `:${findSettingValue(join, 'auto_join_port') ?? 8200}`
  return { scheme, host: '', port, isIp: true, isAuto }
}

/** Whether a `retry_join` block can work only if the leader's certificate has its IP address. */
export function needsIpSans(join: ConfigSetting): boolean {
  const { scheme, isIp } = parseJoinAddress(join)
  return isIp && scheme === 'https://' && !findSettingValue(join, 'leader_tls_servername')
}

/** Matches a URL that leads no other host to a node: loopback, or the unspecified address. */
export const UNREACHABLE = /^(\w+:\/\/)?(127\.|localhost\b|0\.0\.0\.0|\[::1?\])/

/** Whether the certificates have IP addresses: as `site.ip-sans` says, or as `api_addr` implies. */
export function hasIpSans({ config, names }: ClusterOptions): boolean {
  const { host, isIp } = splitAddress(findSettingValue(config, 'api_addr'))
  const isIpTemplate = host === 'POD_IP' || (TEMPLATE.test(host) && /ip(v[46])?(\b|_)/i.test(host))
  return names?.ipSans ?? ((isIp && !UNREACHABLE.test(host)) || isIpTemplate)
}

/** Whether a certificate setting has a path instead of PEM text, or PEM text instead of a path. */
export const hasWrongKind = ({ name, value = '-----BEGIN' }: ConfigSetting): boolean =>
  /^(tls|leader)_(\w+_file|ca_cert|client_cert|client_key)$/.test(name) &&
  !TEMPLATE.test(value) &&
  value !== '""' &&
  value.includes('-----BEGIN') === name.endsWith('_file')

/** Finds the setting whose name or value appears in a server's error. A missing setting has no line. */
export function findMentionedSetting(
  config: UserConfig,
  message: string,
): ConfigSetting | undefined {
  if (/must be (set|specified|configured|provided)|is required/.test(message)) return undefined
  return flattenSettings(config).findLast(
    ({ name, value }) =>
      value !== undefined &&
      (new RegExp(`\\b${RegExp.escape(name)}\\b`).test(message) ||
        message.includes(`"${unquoteHcl(value)}"`)),
  )
}

export const TEMPLATE = /\$\{|%\{|\{\{|\{%|<%/

function read(text: string): readonly ConfigSetting[] {
  try {
    const { settings } = readHcl(text)
    if (settings.length === 0)
      throw new WrongInput(
        'the configuration has no settings; name the file that your servers start with',
      )
    return settings
  } catch (error) {
    if (!(error instanceof HclError)) throw error
    // Nobody should have to render a template, only to learn that its backend is not supported.
    const [only, second] = scanBackends(text)
    if (only && !second && only.type !== 'raft') {
      throw new HclError(only.line, describeOtherBackend(only.type))
    }
    const lines = text.split('\n')
    const [line = ''] = (lines[error.line - 1] ?? '').split('\r')
    if (TEMPLATE.test(line)) throw new HclError(error.line, IS_TEMPLATE)
    if (text.startsWith('#!'))
      throw new WrongInput(`this is a script, not a server configuration; ${RENDERED}`)
    if (/^\s*(---|(- )?[\w.-]+:(\s|$))/.test(line)) {
      const inside = lines.findIndex((each) => /^\s*(storage|listener) +"/.test(each))
      const above = lines.slice(0, inside).findLastIndex((each) => /[|>]-?\s*$/.test(each))
      const hint =
        above < 0
          ? 'name the file that the server reads, such as /vault/config/local.json in a container'
          : `save the text below line ${above + 1} as a separate file. That leaves out a seal that is set elsewhere, as in a variable. To drill all of your Helm values, pass the file to "vault-drill init --helm-values"`
      throw new HclError(error.line, `this is YAML, and no server reads it; ${hint}`)
    }
    throw new HclError(error.line, `${error.problem}: ${line.trim().slice(0, 60)}`)
  }
}

const RENDERED =
  "use the configuration that it generates: /etc/vault.d/vault.hcl on a server, or in Kubernetes: kubectl -n vault get configmap vault-config -o jsonpath='{.data.*}' > vault.hcl"
export const IS_TEMPLATE = `this is a template; ${RENDERED}`
