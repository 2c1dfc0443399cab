import { existsSync } from 'node:fs'
import type { ServerFiles, Servers } from '../../cluster/target.ts'
import { products } from '../../cluster/vault/products.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { fetchOutside } from '../../lib/outside.ts'
import { readFile } from '../../lib/read-file.ts'
import { seconds } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { parseYaml } from '../../lib/yaml.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import type { Product } from '../../spec/product.ts'
import {
  adaptValues,
  BUILT_IN_VALUES,
  BUILT_IN_VALUES_FOR_LOAD,
  isRepositoryUrl,
} from './values.ts'

/**
 * Reads the user's Helm values, which hold the configuration of the servers, and checks their chart.
 * @throws {WrongInput} for values or a chart that the drill cannot use
 */
export function readHelmFiles(
  { values, chart, namespace, release }: ServerFiles,
  product: string | undefined,
): Servers {
  if (/^https?:\/\/[^/]*@/.test(chart ?? '')) {
    throw new WrongInput(
      'the address in targets.kubernetes.chart has credentials, which each run would record. Download the chart with "helm pull --untar", and name its folder instead',
    )
  }
  const folder = isRepositoryUrl(chart) ? undefined : chart
  const version = folder && checkChart(folder, product)
  const names = { ...(namespace && { namespace }), ...(release && { release }) }
  const adapted = values
    ? readFile(values, (text) => adaptValues(text, values, folder, names))
    : undefined
  const { chartVersion = '' } = adapted?.kubernetes ?? {}
  if (folder && /^\d+\.\d+\.\d+$/.test(chartVersion) && chartVersion !== version) {
    throw new WrongInput(
      `${folder} has version ${version} of the chart, but ${values} installs ${chartVersion}. Download that version with "helm pull CHART --untar --version ${chartVersion}"`,
    )
  }
  return {
    options: {
      kubernetes: { values: BUILT_IN_VALUES, ...names, ...adapted?.kubernetes, chart },
      ...(adapted && { nodes: adapted.nodes }),
      caveats: [
        QUICK_KUBERNETES,
        ...(chart ? [] : [BUILT_IN_CHART]),
        ...(adapted ? [] : [BUILT_IN_JOIN]),
      ],
    },
    config: adapted?.config,
    replacements: adapted?.replacements,
  }
}

/**
 * Returns the options that differ in a load test. The charts' default probe runs `vault status`. With
 * all pods on one small host, those processes decide the 99th percentile. A user's values are kept.
 */
export function adaptToLoad({ kubernetes, caveats = [] }: ClusterOptions): ClusterOptions {
  if (kubernetes?.values !== BUILT_IN_VALUES) return {}
  return {
    kubernetes: { ...kubernetes, values: BUILT_IN_VALUES_FOR_LOAD },
    caveats: [...caveats, HTTP_PROBE],
  }
}

const HTTP_PROBE =
  'other readiness probe: the readiness probe uses HTTP, because the default command of the charts takes CPU time from the load test'
const BUILT_IN_JOIN =
  'retry_join assumed: the pods have retry_join, which the default values of the charts lack'
const QUICK_KUBERNETES =
  'local Kubernetes: it attaches no volumes, pulls no remote images, and forgets a deleted pod sooner than by default'
const BUILT_IN_CHART =
  'built-in chart: the servers were installed with the minimal Helm chart of vault-drill. To test the official chart, set targets.kubernetes.chart'

/**
 * Checks the chart's name, from which the names of pods and Services are derived.
 * @returns the chart's version
 * @throws {WrongInput} unless the folder has the official chart of this product
 */
function checkChart(folder: string, product: string | undefined): string {
  const file = `${folder}/Chart.yaml`
  const chart = existsSync(file) ? readFile(file, (text) => parseYaml(text)[0]) : undefined
  const name = chart?.get('name')
  if (!Object.keys(products).some((each) => each === name)) {
    throw new WrongInput(
      `${folder} does not contain the official chart of Vault or OpenBao. To download it: helm pull hashicorp/vault --untar`,
    )
  }
  if (name !== product) {
    throw new WrongInput(
      `${folder} contains the Helm chart "${name}", which does not match server.product; set server.product to ${name}, or use another chart`,
    )
  }
  return String(chart?.get('version'))
}

/** @throws {WrongInput} unless the chart repository responds, and has a chart for each product */
export async function checkRepository(
  { chart: address }: ServerFiles,
  wanted: readonly { readonly product: Product }[],
): Promise<void> {
  if (address === undefined || !isRepositoryUrl(address)) return
  const index = `${address.replace(/\/$/, '')}/index.yaml`
  const text = await fetchOutside(index, { signal: AbortSignal.timeout(seconds(30)) })
    .then((response) => {
      if (!response.ok) throw new Error(`HTTP status ${response.status}`)
      return response.text()
    })
    .catch((error) => {
      throw new WrongInput(
        `${index} cannot be downloaded: ${getErrorMessage(error.cause ?? error)}`,
      )
    })
  const missing = wanted.find(({ product }) => !new RegExp(`^ *"?${product}"?:`, 'm').test(text))
  if (missing === undefined) return
  throw new WrongInput(
    `${index} has no chart "${missing.product}"; change targets.kubernetes.chart or server.product`,
  )
}
