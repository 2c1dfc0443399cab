import type { Product } from '../../spec/product.ts'

/** What differs between HashiCorp Vault (community edition) and OpenBao. */

type ProductFacts = {
  /** Display name. */
  readonly title: string
  /** The binary, which is both server and CLI. */
  readonly program: string
  /** Whether audit devices are created through the API, or must be declared in the configuration. */
  readonly auditBy: 'api' | 'config'
  /** The first release whose standbys serve reads by default. */
  readonly standbyReadsFrom?: string
  /** The first release in which a cluster can create a namespace safely. */
  readonly namespacesFrom?: string
}

export const products: Readonly<Record<Product, ProductFacts>> = {
  vault: {
    title: 'HashiCorp Vault',
    program: 'vault',
    auditBy: 'api',
  },
  openbao: {
    title: 'OpenBao',
    program: 'bao',
    auditBy: 'config',
    standbyReadsFrom: '2.5.0',
    // Namespaces exist since 2.3, but up to 2.6.1 creating one can crash standbys (openbao #3662).
    namespacesFrom: '2.6.2',
  },
}

export type Release = { readonly product: Product; readonly version: string }

/** Whether a release has a feature in its default configuration. */
export function hasFeature(
  { product, version }: Release,
  feature: 'standbyReads' | 'namespaces',
): boolean {
  const first = products[product][`${feature}From`]
  return first !== undefined && compareVersions(version, first) >= 0
}

/** Returns the version that a user's server sent, or `unknown` if it is malformed or redacted. */
export const readVersion = (sent: unknown): string =>
  typeof sent === 'string' && /^\d{1,4}\.\d{1,4}\.\d{1,4}([+-][\w.+-]{1,32})?$/.test(sent)
    ? sent
    : 'unknown'

/** Compares versions numerically, so that `1.9.0` sorts before `1.21.0`. */
export const compareVersions = (a: string, b: string): number =>
  a.localeCompare(b, 'en', { numeric: true })
