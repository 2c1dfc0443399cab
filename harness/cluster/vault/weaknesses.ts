import type { ConfigSetting } from '../../lib/hcl.ts'
import { readYamlValues } from '../../lib/yaml.ts'
import { chooseScheme } from '../../project/network.ts'
import {
  allowsGenerateRoot,
  findAutoUnseal,
  findSettings,
  findSettingValue,
  findStorageBlock,
  flattenSettings,
  hasIpSans,
  hasWrongKind,
  hidesMetrics,
  isTrue,
  LOOPBACK,
  listListeners,
  needsIpSans,
  parseJoinAddress,
  TEMPLATE,
} from '../../project/user-config.ts'
import type { ClusterOptions, UserConfig } from '../../spec/cluster-options.ts'
import { hasFeature, type Release } from './products.ts'

/** Without a product or a version, the newest Vault is assumed. `values` are Helm values. */
type Servers = ClusterOptions & { readonly [Key in keyof Release | 'values']?: string | undefined }

type Weakness = {
  /** The scenario that shows the weakness, with its options. */
  readonly scenario: string
  readonly text: string
  /** What the scenario needs to show the weakness, because its built-in counterpart hides it. */
  readonly tests?: string
  /** The setting to write. It is set only if the weakness is a default of the server or chart. */
  readonly remedy?: string | undefined
}

/** Returns a sentence for each weakness that is present, and a falsy value for each other one. */
type Find = (
  servers: Servers,
) => readonly (string | Omit<Weakness, 'scenario'> | false | undefined)[]

const assumeRelease = ({ product, version = 'latest' }: Servers): Release => ({
  product: product === 'openbao' ? product : 'vault',
  version,
})

/** Limits a rule to the user's own configuration. */
const inConfig =
  (find: (config: UserConfig, servers: Servers) => ReturnType<Find>): Find =>
  (servers) =>
    servers.config ? find(servers.config, servers) : []

/** Limits a rule to Kubernetes, and passes it the Helm values below `server`. */
const inValues =
  (
    find: (server: ReturnType<typeof readYamlValues>[number], nodes: number) => ReturnType<Find>,
  ): Find =>
  ({ values, nodes = 3 }) =>
    values ? find(readYamlValues(values)[0]?.server ?? {}, nodes) : []

/** The known weaknesses of a configuration, by the scenario (and its options) that shows them. */
const WEAKNESSES = {
  'leader-crash': ({ raftMultiplier: multiplier = 1, config }) => [
    multiplier > 1 && {
      text: `performance_multiplier is ${multiplier}, so a failover takes about ${2 * multiplier} s: with 1, it takes about 2 s${config ? '' : '. If your servers have another value, set server.raft'}`,
      remedy: config && multiplier === 5 ? 'performance_multiplier = 1' : undefined,
    },
  ],
  'node-replacement:standby': inConfig(findJoinMistakes),
  'monitoring:sealed': inConfig((config) => {
    const retention = findSettingValue(config, 'telemetry', 'prometheus_retention_time') ?? ''
    const tests = 'your own alert rules (alerts.rules)'
    return [
      hidesMetrics(config) && {
        text: 'your servers show no metrics while they are sealed: write telemetry { unauthenticated_metrics_access = true } into the listener',
        tests,
        remedy: 'unauthenticated_metrics_access = true',
      },
      /^\d+s$/.test(retention) && {
        text: `your servers show a metric for only ${retention} after its last change (prometheus_retention_time)`,
        tests,
      },
      !isTrue(findSettingValue(config, 'telemetry', 'disable_hostname')) && {
        text: 'without disable_hostname = true in telemetry, the names of gauges contain the host name',
        tests,
        remedy: 'disable_hostname = true',
      },
    ]
  }),
  'runbook:generate-root-token': inConfig((config, servers) => {
    const needsToken = hasFeature(assumeRelease(servers), 'generateRootNeedsToken')
    const problem = 'if every token is lost, the key holders cannot generate a root token'
    const isDisabled = findSettingValue(
      config,
      'listener',
      'disable_unauthed_generate_root_endpoints',
    )
    return [
      servers.product === 'openbao'
        ? isTrue(isDisabled ?? `${needsToken}`) && {
            text: `${problem}: write disable_unauthed_generate_root_endpoints = false into the listener`,
            remedy: needsToken ? 'disable_unauthed_generate_root_endpoints = false' : undefined,
          }
        : needsToken &&
          !allowsGenerateRoot(config) && {
            text: `${problem}: write enable_unauthenticated_access = ["generate-root"]`,
            remedy: 'enable_unauthenticated_access = ["generate-root"]',
          },
    ]
  }),
  'full-restore --data bytes=15MB --bandwidth 3Mbit/s': inConfig((config) => {
    const timeout = findSettingValue(listListeners(config)[0]?.block, 'http_read_timeout') || '30s'
    return [
      /^([12]?\d|30)s?$/.test(timeout) && {
        text: 'a server ends the upload of a snapshot after 30 s or less: write http_read_timeout = "1h" into the listener',
        remedy: timeout.startsWith('30') ? 'http_read_timeout = "1h"' : undefined,
      },
    ]
  }),
  'network:leader-isolated': inValues(({ service, readinessProbe: probe }) => [
    String(service?.publishNotReadyAddresses) !== 'false' && {
      text: 'the Service keeps a leader that is not ready: set server.service.publishNotReadyAddresses=false',
      remedy: 'server.service.publishNotReadyAddresses=false',
    },
    (!probe?.path || probe.enabled === false) && {
      text: 'without an HTTP probe, a partitioned pod stays ready: set server.readinessProbe.path=/v1/sys/health?standbyok=true',
      remedy:
        probe?.enabled === false
          ? undefined
          : 'server.readinessProbe.path=/v1/sys/health?standbyok=true',
    },
  ]),
  'drain:your-values': inValues(({ ha, readinessProbe: probe }, nodes) => [
    (ha?.disruptionBudget?.enabled === false ||
      2 * countPods(`${ha?.disruptionBudget?.maxUnavailable}`, nodes) > nodes) &&
      'a drain can evict the quorum: set server.ha.disruptionBudget.enabled=true and maxUnavailable=1',
    probe?.enabled !== false &&
      /sys\/health(?!.*[?&]standby(ok|code=2))/.test(probe?.path) &&
      'standbys are never ready, so Kubernetes drains no host: add standbyok=true to server.readinessProbe.path',
  ]),
} satisfies Record<string, Find>

/** Resolves a number or a percentage of pods. Kubernetes rounds up. */
const countPods = (amount: string, nodes: number): number =>
  amount.endsWith('%') ? Math.ceil((Number.parseFloat(amount) * nodes) / 100) : Number(amount)

/** Lists the weaknesses of the servers' settings, each with the scenario that shows it. */
export const listWeaknesses = (servers: Servers): readonly Weakness[] =>
  Object.entries<Find>(WEAKNESSES).flatMap(([scenario, find]) =>
    find(servers)
      .filter((each) => each !== false && each !== undefined)
      .map((each) => ({ scenario, ...(typeof each === 'string' ? { text: each } : each) })),
  )

/** The page that explains each default. */
export const DEFAULTS_PAGE = 'docs/reference/server-configuration.md'

/**
 * Returns one line for each weakness. Several defaults share the last line, because almost every
 * configuration has them, and they would hide the user's own mistakes.
 * @param options more options for the commands, such as ` --on kubernetes`
 */
export function formatWeaknesses(all: readonly Weakness[], options: string): readonly string[] {
  const explain = ({ scenario, text, tests = 'it' }: Weakness) =>
    `${text}. Test ${tests} with: vault-drill run ${scenario}${options}`
  const remedies = all.flatMap(({ remedy }) => remedy ?? [])
  if (remedies.length < 2) return all.map(explain)
  return [
    ...all.filter(({ remedy }) => remedy === undefined).map(explain),
    `the servers keep ${remedies.length} defaults that can delay a recovery. Consider these settings: ${remedies.join(', ')}. See ${DEFAULTS_PAGE}#risky-defaults`,
  ]
}

/**
 * Warns of OpenBao's self-initialization, which no scenario can show. Seen with OpenBao 2.7.2, and
 * reported as openbao/openbao#3652.
 */
export function describeSelfInitialization(config: UserConfig | undefined): string | undefined {
  const [block] = findSettings(config, 'initialize')
  if (config === undefined || block === undefined) return undefined
  return `${config.file}:${block.line}: with an "initialize" block, a node with an empty disk can ignore retry_join and start a second cluster. The sandbox leaves the block out, so no drill shows that. Remove the block once the cluster exists`
}

/** Warns of a seal that the release has only as a plugin. Such a server does not start. */
export function describeMissingSealPlugin(servers: Servers): string | undefined {
  const { config, version } = servers
  if (config === undefined || version === undefined) return undefined
  if (!hasFeature(assumeRelease(servers), 'kmsOnlyAsPlugin')) return undefined
  const seal = findAutoUnseal(config)
  const hasPlugin = findSettings(config, 'plugin').some(({ labels }) => labels[1] === 'awskms')
  if (seal?.labels[0] !== 'awskms' || hasPlugin) return undefined
  return `${config.file}:${seal.line}: OpenBao 2.7 has the seal awskms only as a plugin, so the server does not start. Add plugin_directory and a block plugin "kms" "awskms"`
}

/** Returns the weaknesses that a scenario shows, to explain a failure. */
export const describeWeaknesses = (
  scenario: keyof typeof WEAKNESSES,
  servers: Servers,
): readonly string[] =>
  listWeaknesses(servers).flatMap((each) => (each.scenario === scenario ? each.text : []))

/** Returns the same weaknesses for the end of a message, each after a semicolon. */
export const quoteWeaknesses = (scenario: keyof typeof WEAKNESSES, servers: Servers): string =>
  describeWeaknesses(scenario, servers)
    .map((text) => `; ${text}`)
    .join('')

/** Quotes the mistakes of `retry_join`, if a node stays empty although there is a leader. */
export function explainNoJoin(healths: ReadonlyMap<string, unknown>, servers: Servers): string {
  const isLeftOut = new Set(healths.values()).isSupersetOf(new Set(['leader', 'uninitialized']))
  return isLeftOut ? quoteWeaknesses('node-replacement:standby', servers) : ''
}

/** Finds the reasons why a node with an empty disk does not join by itself. */
function findJoinMistakes(config: UserConfig, { names }: Servers): ReturnType<Find> {
  const cite = ({ name, line }: ConfigSetting) => `${name} in line ${line} of ${config.file}`
  const storage = findStorageBlock(config)
  const joins = findSettings(storage, 'retry_join')
  if (joins.length === 0) {
    const where = `the block storage "raft" in line ${storage?.line}`
    const misplaced = flattenSettings(config).find(({ name }) => name === 'retry_join')
    return [
      misplaced === undefined
        ? {
            text: `${config.file} has no retry_join, so no node joins by itself: add one for each node to ${where}`,
            tests: 'your own procedure replace-node',
            remedy: 'retry_join for each peer',
          }
        : `the server ignores ${cite(misplaced)}, so no node joins by itself: move it into ${where}`,
    ]
  }
  const served = listListeners(config).map((it) => `${chooseScheme(it.hasTls)}://HOST:${it.port}`)
  const wrongKind = flattenSettings(storage).find(hasWrongKind)
  const byIp = !hasIpSans({ config, names }) && joins.find(needsIpSans)
  const astray = joins.find((join) => {
    const { scheme, host, port } = parseJoinAddress(join)
    if (host === names?.hostname || TEMPLATE.test(host)) return false
    return LOOPBACK.test(host) || !served.includes(`${scheme}HOST${port || ':443'}`)
  })
  return [
    wrongKind &&
      `${cite(wrongKind)} cannot work: a setting that ends in _file takes a path, and the others take PEM text`,
    byIp &&
      `${cite(byIp)} contacts IP addresses with TLS, which needs a server name or IP SANs: add leader_tls_servername, or set site.ip-sans: true if your certificates have them`,
    astray && `${cite(astray)} reaches no other node: they listen at ${served[0]}`,
  ]
}
