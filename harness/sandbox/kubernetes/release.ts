/** Reads a Helm release from a values file, or from a Flux or Argo CD object. */

import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Document } from 'yaml'
import { z } from 'zod'
import { checkShape, Scalar } from '../../lib/check-shape.ts'
import { ensureHostProgramSync } from '../../lib/packages/host-programs.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { convertYaml, parseYaml } from '../../lib/yaml.ts'
import type { KubernetesOptions } from '../../spec/cluster-options.ts'
import { Product } from '../../spec/product.ts'

/** A release, as far as its file describes it. */
export type HelmRelease = Pick<KubernetesOptions, 'release' | 'namespace' | 'chartVersion'> & {
  /** The product whose official chart the file names. */
  readonly product?: Product | undefined
  readonly values: Yaml
}

/** The built-in chart, for when the official one is not available. */
export const BUILT_IN_CHART = join(import.meta.dirname, 'chart')

/** The hint for collecting all values in one file. Argo CD creates no Helm release to query. */
export const ALL_VALUES_HINT =
  'helm get values vault -n vault > all.yaml (with Argo CD: join your values files, separated by --- lines)'

/** Helm reads YAML 1.1, and takes the last value of a key that is written twice. */
const AS_HELM = { version: '1.1', uniqueKeys: false } as const

const Name = z
  .string()
  .regex(/^[a-z\d-]{0,53}$/, 'must be a name, without variables')
  .nullish()

/** Makes a schema optional. As in Helm templates, `""`, `false` and `[]` count as missing. */
const unlessEmpty = (schema: z.ZodType) =>
  z.preprocess(
    (value) => (!value || (Array.isArray(value) && value.length === 0) ? undefined : value),
    schema.optional(),
  )

const buildMapSchema = (fields: z.ZodRawShape) => unlessEmpty(z.object(fields))

/** Builds a schema for a list or a map of objects, because Helm's `range` accepts both. */
const buildItemsSchema = (fields: z.ZodRawShape) =>
  unlessEmpty(
    z.preprocess(
      (items) => (items instanceof Object ? Object.values(items) : items),
      z.array(z.object(fields)),
    ),
  )

/** The Helm values that vault-drill reads. Helm validates the rest. */
const Values = z.object({
  nameOverride: Name,
  fullnameOverride: Name,
  server: buildMapSchema({
    image: buildMapSchema({ tag: Scalar }),
    volumeMounts: buildItemsSchema({ mountPath: Scalar }),
    extraVolumes: buildItemsSchema({ name: Scalar, path: Scalar }),
    extraSecretEnvironmentVars: buildItemsSchema({ envName: Scalar }),
    extraEnvironmentVars: buildMapSchema({ VAULT_SEAL_TYPE: Scalar, BAO_SEAL_TYPE: Scalar }),
    readinessProbe: buildMapSchema({ port: Scalar }),
    livenessProbe: buildMapSchema({ port: Scalar }),
    dataStorage: buildMapSchema({ enabled: Scalar }),
    standalone: buildMapSchema({ enabled: Scalar }),
    ha: buildMapSchema({ enabled: Scalar, raft: buildMapSchema({ enabled: Scalar }) }),
  }),
})

/**
 * Parses YAML, which may have several documents. Those without a `kind` are values files.
 * @throws {WrongInput} for invalid YAML, a value of the wrong type, or an incomplete release
 */
export function readRelease(text: string): HelmRelease {
  const written = parseYaml(text, AS_HELM)
  const [error] = written.flatMap(({ errors }) => errors)
  if (error !== undefined) {
    const hint = /\{[{%]|\$\{/.test(text)
      ? '. If this file is a template, use the rendered file instead'
      : ''
    throw new WrongInput(`line ${error.linePos?.[0].line}: ${error.message}${hint}`)
  }
  const documents: readonly Yaml[] = written.map((each) => convertYaml(each, text) ?? {})
  const files = documents.filter(({ kind }) => kind === undefined).reduce(merge, {})
  const [object = {}, second] = documents
    .flatMap((each) => (each.kind === 'HelmRelease' ? readFlux(each, documents) : readArgo(each)))
    .filter(({ chart, values }) => findProduct(chart) ?? findValues(values))
  if (second !== undefined)
    throw new WrongInput('the file has several releases of Vault; keep only one')
  if (object.otherFiles?.length > 0 && Object.keys(files).length === 0) {
    throw new WrongInput(
      'this release refers to other values files (valuesFrom or valueFiles), which vault-drill does not read. They may set the seal or the number of nodes. Append each to a copy of this file, after a --- line, and use that copy',
    )
  }
  const found = findValues([merge(files, object.values ?? {}), ...documents])
  const kinds = new Set(documents.flatMap(({ kind }) => kind ?? []))
  if (!found && !object.chart && kinds.size > 0 && Object.keys(files).length === 0) {
    throw new WrongInput(
      `the file has no Helm values for the chart of Vault or OpenBao, only objects of the kind ${[...kinds].join(', ')}. The sandbox installs only those charts, and operators do not run. To drill only the server configuration, in Docker, save it as a file, and pass that file to "vault-drill init --vault-config"`,
    )
  }
  const values = found ?? {}
  checkShape(Values, values)
  const names = { release: object.release, namespace: values.global?.namespace || object.namespace }
  checkShape(z.object({ release: Name, namespace: Name }), names)
  const product = findProduct(object.chart)
  return { ...names, values, product, chartVersion: product && object.version?.toString() }
}

/** @param chart a chart's name or OCI address. A path in Git would be a chart of the user. */
const findProduct = (chart: unknown): Product | undefined =>
  Product.safeParse(String(chart).replace(/^oci:.*\//, '')).data

function readFlux({ metadata, spec }: Yaml, documents: readonly Yaml[]): Yaml {
  const { chart, chartRef, releaseName, targetNamespace, values, valuesFrom } = spec ?? {}
  const isSource = (each: Yaml) =>
    each.kind === chartRef?.kind && each.metadata?.name === chartRef?.name
  const source = chart?.spec ?? documents.find(isSource)?.spec
  return {
    chart: source?.chart ?? source?.url,
    version: source?.version ?? source?.ref?.tag ?? source?.ref?.semver,
    release:
      releaseName ?? (targetNamespace ? `${targetNamespace}-${metadata?.name}` : metadata?.name),
    namespace: targetNamespace ?? metadata?.namespace,
    values,
    otherFiles: valuesFrom,
  }
}

/** Reads each source of an Application, or of the template of an ApplicationSet. */
function readArgo(object: Yaml): readonly Yaml[] {
  const { metadata, spec } = object.spec?.template ?? object
  const toList = (items: Yaml): Yaml[] => [items].flat().filter(Boolean)
  const toValues = ({ name, value }: Yaml) =>
    String(name)
      .split(/(?<!\\)\./)
      .reduceRight(
        (inner, key) => ({ [key.replaceAll('\\', '')]: inner }),
        /^(true|false|\d+)$/.test(value) ? readText(String(value)) : value,
      )
  return toList(spec?.sources ?? spec?.source).map(({ chart, repoURL, targetRevision, helm }) => ({
    chart: chart ?? repoURL,
    version: targetRevision,
    release: helm?.releaseName ?? metadata?.name,
    namespace: spec.destination?.namespace,
    values: toList(helm?.parameters)
      .map(toValues)
      .reduce(merge, helm?.valuesObject ?? readText(helm?.values)),
    otherFiles: helm?.valueFiles ?? helm?.fileParameters,
  }))
}

/** Any YAML value. */
export type Yaml = ReturnType<Document['toJS']>

/**
 * Finds the Vault chart's values: the object with a mode, such as `server.ha`. It may be
 * nested in an umbrella chart's values, or in any Kubernetes object, even as a string. As in
 * Helm, the parent chart's `global` takes precedence.
 */
function findValues(place: Yaml, outer = {}): Yaml {
  const isText = typeof place === 'string' && /^ *server:/m.test(place)
  const all = isText ? readText(place) : place
  if (typeof all !== 'object' || all === null) return undefined
  const global = { ...all.global, ...outer }
  if (all.server?.ha || all.server?.standalone || all.server?.dev) return { ...all, global }
  return Object.values(all)
    .map((each) => findValues(each, global))
    .find((found) => found !== undefined)
}

/** Merges YAML documents as Helm does: maps recursively, and otherwise `b` wins. */
function merge(a: Yaml, b: Yaml): Yaml {
  if (![a, b].every((each) => each instanceof Object && !Array.isArray(each))) return b
  const merged = Object.entries(b).map(([key, each]) => [key, merge(a[key], each)])
  return { ...a, ...Object.fromEntries(merged) }
}

/** Parses embedded YAML. Ignores errors, because the text may configure some other program. */
function readText(text: string): Yaml {
  try {
    return convertYaml(parseYaml(text, AS_HELM)[0], text)
  } catch {
    return undefined
  }
}

/**
 * Lets Helm render a value, as the charts do with `tpl`. A text without templates needs no Helm.
 * @param chart the folder of the chart that provides default values and named templates
 * @throws {WrongInput} with Helm's message
 */
export function renderValue(
  text: string,
  { values, product = 'vault', release = product, namespace = 'vault' }: HelmRelease,
  chart = BUILT_IN_CHART,
): string {
  if (!text.includes('{{')) return text
  using stack = new DisposableStack()
  const folder = mkdtempSync(join(tmpdir(), 'vault-drill-chart-'))
  stack.defer(() => rmSync(folder, { recursive: true }))
  for (const file of ['values.yaml', 'templates/_helpers.tpl'])
    cpSync(join(chart, file), join(folder, file))
  writeFileSync(join(folder, 'Chart.yaml'), describeChart(product))
  writeFileSync(join(folder, 'templates/text.yaml'), 'text: {{ tpl .Values.text . | toJson }}')
  const args = ['template', release, folder, `--namespace=${namespace}`, '--values=-']
  const options = { input: JSON.stringify({ ...values, text }), encoding: 'utf8' } as const
  const { status, stdout, stderr, error } = spawnSync(ensureHostProgramSync('helm'), args, options)
  if (status === 0) return readText(stdout).text
  // Helm quotes the whole template, which may hold secrets.
  const says =
    error?.message ?? stderr.replace(/^.*"(?:[^"\\]|\\.)*\{\{(?:[^"\\]|\\.)*":|Use --debug.*/gs, '')
  throw new WrongInput(
    `Helm cannot render the server configuration: ${says.replaceAll(/\s+/g, ' ').trim()}. In a copy of the file, replace the failing {{ … }} expression with its value`,
  )
}

/** Returns `Chart.yaml` of the built-in chart. Like the official charts, it has the product's name. */
export const describeChart = (product: Product): string =>
  `{ apiVersion: v2, name: ${product}, version: 1.0.0 }`
