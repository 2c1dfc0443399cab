import { Document, parseAllDocuments, parseDocument, stringify } from 'yaml'
import { z } from 'zod'
import { checkShape, Scalar } from '../lib/check-shape.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { plainValueOf } from '../lib/yaml.ts'
import type { KubernetesOptions } from '../record/plan.ts'
import { type AdaptedConfig, BadConfig, sortSettings } from '../vault/user-config.ts'

/**
 * The values that decide how Vault behaves in Kubernetes. They are stored in each run's plan, so
 * none may be a secret. The built-in chart supports them all.
 */
export const KEPT = [
  'global.tlsDisable',
  'server.affinity',
  'server.extraLabels',
  'server.ha.disruptionBudget',
  'server.ha.raft.setNodeId',
  'server.livenessProbe',
  'server.podManagementPolicy',
  'server.preStop',
  'server.preStopSleepSeconds',
  'server.readinessProbe',
  'server.service.publishNotReadyAddresses',
  'server.terminationGracePeriodSeconds',
  'server.tolerations',
  'server.topologySpreadConstraints',
]

/** Values that the sandbox sets for every chart. */
const SANDBOX_VALUES: Readonly<Record<string, unknown>> = {
  csi: { enabled: false },
  'global.enabled': true,
  injector: { enabled: false },
  'server.authDelegator.enabled': true,
  'server.dataStorage': { mountPath: '/vault/data' },
  'server.enabled': true,
  'server.ha.enabled': true,
  'server.ha.raft.enabled': true,
  'server.ha.replicas': 3,
  'server.image': { registry: 'docker.io', repository: 'vault-drill/pod', tag: '1' },
  'server.service.active.enabled': true,
  'server.service.enabled': true,
  'server.service.externalTrafficPolicy': 'Cluster',
  'server.service.instanceSelector.enabled': true,
  'server.service.port': 8200,
  'server.service.standby.enabled': true,
  'server.service.targetPort': 8200,
  'server.service.type': 'NodePort',
  'server.serviceAccount.create': true,
  'server.serviceAccount.serviceDiscovery.enabled': true,
  'server.updateStrategyType': 'OnDelete',
}

/** Dev, standalone and non-Raft settings: the chart ignores them in Raft mode. */
const UNUSED = ['server.dev', 'server.ha.config', 'server.standalone']

/** What must be enabled, with the chart's defaults. */
const NEEDED = {
  'server.dataStorage.enabled': true,
  'server.ha.enabled': false,
  'server.ha.raft.enabled': false,
}

const CONFIG = 'server.ha.raft.config'
const REGISTRATION = 'service_registration "kubernetes"'
/** Helm merges several files, and what `--set` adds. Argo CD leaves no release that Helm knows. */
const HELM_GOT =
  'helm get values vault -n vault > all.yaml (with Argo CD: your files in one, with a line --- between them)'
const DEFAULT_VALUES = 'server: { ha: { enabled: true, raft: { enabled: true } } }'
const DEFAULT_CONFIG = `storage "raft" {}\n${REGISTRATION} {}`

/** Helm reads YAML 1.1, where `yes` is true. So a text "yes" has to keep its quotes. */
const AS_HELM = { version: '1.1' } as const
const FOR_HELM = { compat: 'yaml-1.1' }
/** Rules about nodes and pods of the user's cluster. Here they would leave all pods pending. */
const FOREIGN = {
  'server.affinity': /^(nodeAffinity|podAffinity):/,
  'server.topologySpreadConstraints':
    /topologyKey: +["']?((?!kubernetes\.io\/hostname|topology\.kubernetes\.io\/zone)[\w./-]+)/,
}

/** Charts skip `""`, `false` and `[]` as they skip a missing value. */
const unlessEmpty = (schema: z.ZodType) =>
  z.preprocess(
    (value) => (!value || (Array.isArray(value) && value.length === 0) ? undefined : value),
    schema.optional(),
  )

const mapOf = (fields: z.ZodRawShape) => unlessEmpty(z.object(fields))

/** Charts iterate over a list and a map in the same way. */
const itemsOf = (fields: z.ZodRawShape) =>
  unlessEmpty(
    z.preprocess(
      (items) => (items instanceof Object ? Object.values(items) : items),
      z.array(z.object(fields)),
    ),
  )

/** Only the fields that we read. Helm validates the rest. */
const Values = z.object({
  server: mapOf({
    image: mapOf({ tag: Scalar }),
    volumeMounts: itemsOf({ mountPath: Scalar }),
    extraVolumes: itemsOf({ name: Scalar, path: Scalar }),
    extraEnvironmentVars: mapOf({ VAULT_SEAL_TYPE: Scalar, BAO_SEAL_TYPE: Scalar }),
    readinessProbe: mapOf({ port: Scalar }),
    livenessProbe: mapOf({ port: Scalar }),
    dataStorage: mapOf({ enabled: Scalar }),
    ha: mapOf({ enabled: Scalar, raft: mapOf({ enabled: Scalar }) }),
  }),
})

/** Whether a chart comes from a repository, and not from a folder. */
export const isAddress = (chart = ''): boolean => /^https?:\/\//.test(chart)

/**
 * The values of the Vault chart in a YAML text, which may have several documents.
 * @throws {WrongInput} for invalid YAML, and for a value of the wrong type
 */
export function readValues(text: string): Yaml {
  const written = [...parseAllDocuments(text, AS_HELM)]
  const [error] = written.flatMap(({ errors }) => errors)
  if (error !== undefined) {
    const [says] = error.message.split(':\n')
    throw new WrongInput(`${says}. Is it a template? Name the file that was rendered from it`)
  }
  const documents: readonly Yaml[] = written.map((each) => plainValueOf(each, text) ?? {})
  const plain = documents.filter(({ kind }) => kind === undefined)
  const user = findValues([plain.reduce(merge, {}), ...documents]) ?? {}
  checkShape(Values, user)
  return user
}

/**
 * Adapts chart values to the sandbox's Kubernetes.
 * @param text YAML, as `helm install --values` reads it. Default: the chart's defaults in HA mode
 * @throws {WrongInput} for invalid YAML, and for a Vault without HA, integrated storage or service
 *   registration
 */
export function adaptValues(text = DEFAULT_VALUES): {
  readonly kubernetes: KubernetesOptions
  /** The configuration of the servers that is in the values. */
  readonly config: AdaptedConfig
} {
  const user = readValues(text)
  const get = (path: string) => path.split('.').reduce<Yaml>((value, name) => value?.[name], user)
  for (const [path, usual] of Object.entries(NEEDED)) {
    if (String(get(path) ?? usual) === 'true') continue
    const wayOut =
      get(path) === false
        ? 'To test your other values, set it to true in a copy of the file'
        : `If your cluster has that, put all values of the release into the file that targets.kubernetes.values names: ${HELM_GOT}`
    throw new WrongInput(
      `${path} is not true: the drill needs three nodes with integrated storage on disks. ${wayOut}`,
    )
  }
  const raft = get(CONFIG) ?? DEFAULT_CONFIG
  const config = adaptRaftConfig(typeof raft === 'string' ? raft : JSON.stringify(raft))

  const values = new Document({}, FOR_HELM)
  const set = (path: string, value: unknown) =>
    // No aliases: their anchor may be in a part that is left out.
    values.setIn(path.split('.'), values.createNode(value, { aliasDuplicateObjects: false }))
  for (const [path, value] of Object.entries(SANDBOX_VALUES)) set(path, value)
  // Without its script, a probe would put each server into a crash loop.
  const folders = foldersOf(user.server)
  const needsVolume = (path: string) => {
    const text = isOff(get(path)) ? '' : JSON.stringify(get(path))
    return folders.some((folder) => text.includes(folder))
  }
  for (const path of KEPT) {
    if (get(path) !== undefined && !needsVolume(path)) set(path, get(path))
  }
  const others = settingsIn(user).filter((path) => ![...KEPT, ...UNUSED, CONFIG].includes(path))
  const isReplaced = (path: string) => !isOff(SANDBOX_VALUES[path])
  const isSwitchedOn = (path: string) =>
    SANDBOX_VALUES[path] === true && String(get(path)) === 'false'
  const replaced = [
    ...others.filter(isReplaced),
    ...Object.keys(SANDBOX_VALUES).filter(isSwitchedOn),
  ]
  const replace = (path: string) => {
    if (values.hasIn(path.split('.'))) values.deleteIn(path.split('.'))
    replaced.push(path)
  }
  const leftOut = [...KEPT.filter(needsVolume), ...others.filter((path) => !isReplaced(path))]
  // A frequent mistake. No chart warns of it.
  if (!get(CONFIG) && /^\s*storage +"raft"/m.test(get('server.ha.config'))) {
    leftOut.push(`server.ha.config (with Raft, the chart reads only ${CONFIG})`)
  }
  const variables = get('server.extraEnvironmentVars') ?? {}
  const seal = variables.VAULT_SEAL_TYPE ?? variables.BAO_SEAL_TYPE
  if (seal !== undefined) replaced.push(`seal "${seal}"`)
  // A disruption budget for five replicas would allow evicting two of three.
  const budget = 'server.ha.disruptionBudget.maxUnavailable'
  if (replaced.includes('server.ha.replicas') && (get(budget) ?? '') !== '') replace(budget)
  // Only the client listener exists here. With a probe of another port, no pod would be ready.
  for (const port of ['server.readinessProbe.port', 'server.livenessProbe.port']) {
    const isOther = !['8200', 'http', 'https'].includes(String(get(port) ?? 8200))
    if (isOther && values.hasIn(port.split('.'))) replace(port)
  }
  // The configuration can name nodes after their pods, too.
  if (config.replaced.includes('storage.node_id')) set('server.ha.raft.setNodeId', true)
  for (const [path, foreign] of Object.entries(FOREIGN)) {
    if (get(path) === undefined) continue
    const kept = rulesOf(get(path)).replace(/^\S.*\n?(?:[ \t].*\n?|\n)*/gm, (rule) => {
      const [, what] = foreign.exec(rule) ?? []
      if (what === undefined) return rule
      leftOut.push(`${path} (${what})`)
      return ''
    })
    set(path, kept)
  }
  const [release] = /^\d+\.\d+\.\d+/.exec(get('server.image.tag')) ?? []
  return {
    kubernetes: { values: String(values) },
    config: {
      ...config,
      replaced: [...replaced, ...config.replaced].map((each) =>
        each === 'server.image' && release
          ? `${each} (to test ${release}, set server.version in vault-drill.yaml)`
          : each,
      ),
      leftOut: [...leftOut, ...config.leftOut],
    },
  }
}

/**
 * Scheduling rules as a Helm template. Here the release and chart are named after the product, so a
 * rule with another name would match no pod.
 */
const rulesOf = (rules: Yaml): string =>
  (typeof rules === 'string' ? rules : stringify(rules, FOR_HELM))
    .replace(
      /(app\.kubernetes\.io\/(?:name|instance)["']?(?::|\s+operator: In\s+values:\s*[-[]) *)["']?(?:\{\{.*?\}\}|[\w.-]+)["']?/g,
      '$1"{{ .Release.Name }}"',
    )
    // The built-in chart has no such named templates.
    .replace(/\{\{[^}]*"(vault|openbao)\.(full)?name"[^}]*\}\}/g, '{{ .Release.Name }}')

/** Any YAML value. */
type Yaml = ReturnType<Document['toJS']>

/**
 * Finds the values of this chart: those with `server.ha`. They may be a part of a larger chart, or
 * of an object for Flux or Argo CD, there also as a text. As in Helm, `global` of a larger chart wins.
 */
function findValues(place: Yaml, outer = {}): Yaml {
  const isText = typeof place === 'string' && /^ *server:/m.test(place)
  const all = isText ? readText(place) : place
  if (typeof all !== 'object' || all === null) return undefined
  const global = { ...all.global, ...outer }
  if (all.server?.ha) return { ...all, global }
  return Object.values(all)
    .map((each) => findValues(each, global))
    .find((found) => found !== undefined)
}

/** Helm merges the documents of a file like that. */
function merge(a: Yaml, b: Yaml): Yaml {
  if (![a, b].every((each) => each instanceof Object && !Array.isArray(each))) return b
  const merged = Object.entries(b).map(([key, each]) => [key, merge(a[key], each)])
  return { ...a, ...Object.fromEntries(merged) }
}

/** A text with a line `server:` may also be the configuration of another program. */
function readText(text: string): Yaml {
  try {
    return plainValueOf(parseDocument(text, { ...AS_HELM, logLevel: 'error' }), text)
  } catch {
    return undefined
  }
}

/**
 * Most Helm templates are in `retry_join`, which the sandbox replaces. Line numbers in errors are
 * those of the setting, not of the file.
 */
function adaptRaftConfig(text: string): AdaptedConfig {
  const plain = text
    .replace(/^[ \t]*\{\{-? *(range|end)\b.*\}\}[ \t]*$/gm, '')
    .replace(/\{\{.*?\}\}/g, '{{}}')
  try {
    const config = sortSettings(plain)
    const leftOut = config.leftOut
      .filter(({ title }) => title !== REGISTRATION)
      .map(({ title, line }) => `${title} (line ${line} of ${CONFIG})`)
    if (leftOut.length < config.leftOut.length) return { ...config, leftOut }
  } catch (error) {
    if (!(error instanceof BadConfig)) throw error
    throw new WrongInput(`line ${error.line} of ${CONFIG}: ${error.problem}`)
  }
  throw new WrongInput(
    `${CONFIG} has no ${REGISTRATION} {}, so no Service can find the leader; add it`,
  )
}

type Mounts = readonly { readonly [name: string]: string }[] | null

/** Mount points of the user's volumes, which do not exist here. */
const foldersOf = ({ volumeMounts, extraVolumes }: Readonly<Record<string, Mounts>>) => [
  ...Object.values(volumeMounts ?? []).map(({ mountPath }) => String(mountPath)),
  ...Object.values(extraVolumes ?? []).map(({ path = '/userconfig', name }) => `${path}/${name}`),
]

/** The paths of all settings that do something, such as `server.ingress`. */
function settingsIn(value: unknown, path = ''): readonly string[] {
  // A chart replaces `-` with its default.
  const isSame = value === '-' || JSON.stringify(value) === JSON.stringify(SANDBOX_VALUES[path])
  if (isSame || (isOff(value) && isOff(SANDBOX_VALUES[path]))) return []
  const start = path === '' ? '' : `${path}.`
  const isGroup = [...KEPT, CONFIG, ...Object.keys(SANDBOX_VALUES)].some((name) =>
    name.startsWith(start),
  )
  if (!isGroup || typeof value !== 'object') return [path]
  return Object.entries(value ?? {}).flatMap(([name, each]) => settingsIn(each, `${start}${name}`))
}

/** Values files often repeat all defaults of the chart. */
const isOff = (value: unknown): boolean =>
  ['', '-', false, null, undefined].includes(value as string) ||
  (typeof value === 'object' &&
    value !== null &&
    (('enabled' in value && value.enabled === false) || Object.values(value).every(isOff)))
