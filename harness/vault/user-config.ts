import {
  type Block,
  isBlock,
  NotHcl,
  readHcl,
  type Setting,
  scalarsIn,
  textOf,
  type Value,
  writeHcl,
} from '../lib/hcl.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { UserConfig } from '../record/plan.ts'

/** The user's server configuration, adapted to the sandbox. */
export type AdaptedConfig = {
  readonly config: UserConfig
  /** `performance_multiplier`; 5 where the file has none, as in the products. */
  readonly raftMultiplier: number
  /** Settings that the sandbox replaces: `api_addr`, `storage.path`, `seal "awskms"`. */
  readonly replaced: readonly string[]
  /** Settings that make sense only where the user's servers run. */
  readonly leftOut: readonly string[]
  /** Settings that are kept. */
  readonly kept: readonly Setting[]
}

type Place = 'top' | 'storage' | 'listener' | 'telemetry'

/** The sandbox sets names, addresses, storage paths, certificates, seal and logs. */
const REPLACED: Readonly<Record<Place, RegExp>> = {
  top: /^(api_addr|audit|cluster_(addr|name)|disable_mlock|log_(file|format|level|rotate_.*)|pid_file|seal)$/,
  storage: /^(path|node_id|retry_join|autopilot_(reconcile|update)_interval)$/,
  listener: /^(address|cluster_address|disable_unauthed_generate_root_endpoints|telemetry|tls_.*)$/,
  telemetry: /^disable_hostname$/,
}

/** Settings that need other hosts, files or a licence, or that would lock out the test clients. */
const LEFT_OUT: Readonly<Record<Place, RegExp>> = {
  top: /^(cloud|disable_clustering|entropy|ha_storage|hcp|initialize|kms_library|license_.*|performance_multiplier|plugin.*|replication|reporting|sentinel|service_registration)$/,
  storage: /^(autopilot_(redundancy_zone|upgrade_version)|retry_join_as_non_voter)$/,
  listener:
    /^(agent_api|chroot_namespace|proxy_.*|purpose|redact_.*|require_request_header|role|socket_.*|x_forwarded_for_.*)$/,
  telemetry: /^(circonus|dogstatsd|stackdriver|statsd|statsite)_/,
}

/** Blocks that are handled separately, and what `multiplierOf` reads. */
const ELSEWHERE = /^(storage|backend|listener|telemetry|performance_multiplier)$/

/** A path, a URL or an address with a port refers to production. */
const REFERS_TO_PRODUCTION = /^\/|:\/\/|^[\w.[\]:-]+:\d{2,5}$/

/**
 * Adapts the user's configuration to the sandbox. Timeouts, limits, telemetry and Raft settings are
 * kept.
 * @param text HCL or JSON, as the server reads it
 * @throws {WrongInput} for other input, and for a configuration that the sandbox cannot run
 */
export function adaptConfig(text: string): AdaptedConfig {
  const sorted = sortSettings(text)
  return { ...sorted, leftOut: sorted.leftOut.map(({ title, line }) => `${title} (line ${line})`) }
}

/** `title` is written as in HCL: `listener "tcp"`, `telemetry.statsd_address`. */
type LeftOut = { readonly title: string; readonly line: number }

/**
 * As `adaptConfig`, for a caller that names the lines itself.
 * @throws {BadConfig} for a mistake in a line, else {WrongInput}
 */
export function sortSettings(
  text: string,
): Omit<AdaptedConfig, 'leftOut'> & { readonly leftOut: readonly LeftOut[] } {
  const settings = read(text)
  const replaced: string[] = []
  const leftOut: LeftOut[] = []
  const allKept: Setting[] = []
  const keep = (place: Place, all: readonly Setting[]): string => {
    const fates = Map.groupBy(all, (each) => fateOf(place, each))
    const titleIn = ({ name, value }: Setting) =>
      place === 'top' ? titleOf(name, value) : `${place}.${name}`
    replaced.push(...(fates.get('replaced') ?? []).map(titleIn))
    leftOut.push(
      ...(fates.get('left out') ?? []).map((each) => ({ title: titleIn(each), line: each.line })),
    )
    const kept = fates.get('kept') ?? []
    refuseTemplates(kept)
    allKept.push(...kept)
    return writeHcl(kept)
  }

  const storage = storageOf(settings)
  const listeners = blocksOf(settings, 'listener')
  const port = portOf(settings.find(({ name }) => name === 'api_addr')?.value)
  const [listener, ...others] = listeners.toSorted((a, b) => rankOf(a, port) - rankOf(b, port))
  leftOut.push(...others.map(({ type, line }) => ({ title: `listener "${type}"`, line })))
  const multiplier = storage.settings.find(({ name }) => name === 'performance_multiplier')
  const telemetry = settings
    .filter(({ name }) => name === 'telemetry')
    .flatMap(({ value }) => inside(value))
  const showsMetrics = scalarsIn(listeners.flatMap((each) => each.settings)).some(
    ({ name, value }) =>
      name === 'unauthenticated_metrics_access' && /^"?(true|1)/.test(String(value)),
  )
  return {
    config: {
      storage: keep('storage', storage.settings),
      listener: keep('listener', listener?.settings ?? []),
      telemetry: keep('telemetry', telemetry),
      top: keep('top', settings),
      hidesMetrics: listeners.length > 0 && !showsMetrics,
    },
    raftMultiplier: multiplierOf(multiplier),
    replaced: [...new Set(replaced)],
    leftOut,
    kept: allKept,
  }
}

/** Whether a setting is replaced, left out or kept. */
function fateOf(place: Place, { name, value }: Setting) {
  if (REPLACED[place].test(name)) return 'replaced'
  const text = typeof value === 'string' ? textOf(value) : ''
  const hasNoMetrics = name === 'prometheus_retention_time' && Number.parseInt(text, 10) === 0
  if (LEFT_OUT[place].test(name) || REFERS_TO_PRODUCTION.test(text) || hasNoMetrics)
    return 'left out'
  return ELSEWHERE.test(name) ? 'elsewhere' : 'kept'
}

/** @throws {WrongInput} unless there is one storage block, and it is that of Raft. */
function storageOf(settings: readonly Setting[]): Labelled {
  const [storage, secondStorage] = blocksOf(settings, 'storage', 'backend')
  if (storage === undefined) {
    throw new WrongInput(
      'it has no storage block, so it is only a part of a configuration; join the parts: cat /etc/vault.d/*.hcl > all.hcl',
    )
  }
  if (secondStorage !== undefined) throw new BadConfig(secondStorage.line, 'a second storage block')
  if (storage.type !== 'raft') {
    throw new BadConfig(
      storage.line,
      `the storage backend is "${storage.type}", and vault-drill supports only integrated storage. To test the other settings, write here: storage "raft" {}`,
    )
  }
  return storage
}

function multiplierOf(setting: Setting | undefined): number {
  if (setting === undefined) return 5
  refuseTemplates([setting])
  const multiplier = Number(textOf(String(setting.value)))
  if (Number.isInteger(multiplier) && multiplier >= 1 && multiplier <= 10) return multiplier
  throw new BadConfig(setting.line, 'performance_multiplier must be a whole number from 1 to 10')
}

/** The setting that a server's message is about, by its name or its value. */
export function settingIn({ kept }: AdaptedConfig, message: string): Setting | undefined {
  return scalarsIn(kept).findLast(
    ({ name, value }) =>
      new RegExp(`\\b${RegExp.escape(name)}\\b`).test(message) ||
      message.includes(`"${textOf(String(value))}"`),
  )
}

type Labelled = Block & { readonly type: string; readonly line: number }

/** Blocks with a label, such as `storage "raft"`. */
const blocksOf = (settings: readonly Setting[], ...names: readonly string[]): readonly Labelled[] =>
  settings
    .filter(({ name }) => names.includes(name))
    .flatMap(({ value }) => inside(value))
    .map(({ name: type, line, value }) => ({ type, line, settings: inside(value) }))

const inside = (value: Value): readonly Setting[] => (isBlock(value) ? value.settings : [])

const titleOf = (name: string, value: Value): string => {
  const [label] = inside(value)
  return label !== undefined && isBlock(label.value) ? `${name} "${label.name}"` : name
}

/** 8200 where an address names none, as in the products. */
const portOf = (address: Value = ''): string => /:(\d+)"?$/.exec(String(address))?.[1] ?? '8200'

/** The client listener ranks first: on the port of `api_addr`, and not only on loopback. */
function rankOf({ type, settings }: Labelled, port: string): number {
  const settingOf = (wanted: string) => settings.find(({ name }) => name === wanted)?.value
  const address = String(settingOf('address') ?? '')
  return (
    (type === 'tcp' ? 0 : 8) +
    (/metrics/.test(String(settingOf('role') ?? settingOf('purpose') ?? '')) ? 4 : 0) +
    (portOf(address) === port ? 0 : 2) +
    (/127\.|localhost|::1/.test(address) ? 1 : 0)
  )
}

const TEMPLATE = /\$\{|%\{|\{\{|\{%|<%/

function read(text: string): readonly Setting[] {
  try {
    const settings = readHcl(text)
    if (settings.length === 0) throw new WrongInput('it has no settings')
    return settings
  } catch (error) {
    if (!(error instanceof NotHcl)) throw error
    const lines = text.split('\n')
    const line = lines[error.line - 1] ?? ''
    if (TEMPLATE.test(line)) throw new BadConfig(error.line, IS_TEMPLATE)
    if (text.startsWith('#!')) throw new WrongInput(`this is a script; ${RENDERED}`)
    if (/^\s*(---|(- )?[\w.-]+:(\s|$))/.test(line)) {
      const inside = lines.findIndex((each) => /^\s*(storage|listener) +"/.test(each))
      const above = lines.slice(0, inside).findLastIndex((each) => /[|>]-?\s*$/.test(each))
      const wayOut =
        above < 0
          ? 'name the file that the server reads, such as /vault/config/local.json in a container'
          : `save the text below line ${above + 1} as a separate file`
      throw new BadConfig(error.line, `this is YAML, and no server reads it; ${wayOut}`)
    }
    throw new BadConfig(error.line, `${error.message}: ${line.trim().slice(0, 60)}`)
  }
}

const RENDERED =
  "use the text that was rendered from it: /etc/vault.d/vault.hcl on a server, or in Kubernetes: kubectl -n vault get configmap vault-config -o jsonpath='{.data.*}' > vault.hcl"
const IS_TEMPLATE = `this is a template; ${RENDERED}`

/** A template is harmless in a setting that the sandbox replaces. */
function refuseTemplates(settings: readonly Setting[]): void {
  for (const { value, line } of settings) {
    if (isBlock(value)) refuseTemplates(value.settings)
    else if (TEMPLATE.test(String(value))) throw new BadConfig(line, IS_TEMPLATE)
  }
}

/** Why a line of a configuration cannot be used, and how to fix it. */
export class BadConfig extends WrongInput {
  readonly line: number
  readonly problem: string

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`)
    this.line = line
    this.problem = problem
  }
}
