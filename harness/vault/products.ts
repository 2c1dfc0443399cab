import type { Product } from '../record/plan.ts'

/** What differs between HashiCorp Vault (community edition) and OpenBao. */

type ProductFacts = {
  /** Display name. */
  readonly title: string
  /** The binary, which is both server and CLI. */
  readonly program: string
  /** `config`: audit devices are declared in the configuration, and the API cannot create them. */
  readonly auditBy: 'api' | 'config'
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
  },
}

/** For `sort`: `1.9.0` comes before `1.21.0`. */
export const compareVersions = (a: string, b: string): number =>
  a.localeCompare(b, 'en', { numeric: true })
