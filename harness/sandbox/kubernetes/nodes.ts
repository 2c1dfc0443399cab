import { readYamlValues } from '../../lib/yaml.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import type { Product } from '../../spec/product.ts'

const parsedValues = new Map<string, { nameOverride?: string; fullnameOverride?: string }>()

/** Returns the names of the Helm release. `fullName` begins the names of its pods and Services. */
export function nameRelease(product: Product, { kubernetes }: ClusterOptions) {
  const { release = product, namespace = 'vault', values = '' } = kubernetes ?? {}
  // An audit plans each scenario with the same values, and parsing them took a third of that time.
  const parsed = parsedValues.get(values) ?? readYamlValues(values)[0] ?? {}
  parsedValues.set(values, parsed)
  const { nameOverride, fullnameOverride } = parsed
  const name: string = nameOverride || product
  const usual = release.includes(name) ? release : `${release}-${name}`
  return { release, namespace, fullName: String(fullnameOverride || usual) }
}

/** Lists the pod names of the StatefulSet. */
export function listPodNames(product: Product, options: ClusterOptions = {}): readonly string[] {
  const { fullName } = nameRelease(product, options)
  return Array.from({ length: options.nodes ?? 3 }, (_, i) => `${fullName}-${i}`)
}
