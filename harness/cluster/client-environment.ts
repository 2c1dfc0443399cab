import { mkdirSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { rootCertificates } from 'node:tls'
import type { File } from '../lib/files.ts'
import type { Cluster } from './cluster.ts'

type Variables = Readonly<Record<string, string>>

/** OpenBao's clients prefer BAO_ADDR, so an inherited value could lead them to a real cluster. */
const ADDRESS_VARIABLES = ['VAULT_ADDR', 'BAO_ADDR']
const CA_VARIABLES = ['VAULT_CACERT', 'BAO_CACERT', 'NODE_EXTRA_CA_CERTS']
/** These variables replace a program's trust store, so their file includes the public CAs. */
const BUNDLE_VARIABLES = ['CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE']

/** All variables that are set for a client. Without TLS, only the addresses are set. */
export const CLIENT_VARIABLES = [...ADDRESS_VARIABLES, ...CA_VARIABLES, ...BUNDLE_VARIABLES]

/** Returns the variables and CA files that a container needs to reach the load balancer. */
export const buildContainerEnvironment = (cluster: Cluster) =>
  buildClientEnvironment(cluster.applications.url, cluster, '/etc/vault-drill')

/**
 * Writes the CA files to `folder`, and returns the variables that a program on this host needs to
 * reach the load balancer. No token is included.
 */
export function writeHostEnvironment(
  cluster: Cluster,
  folder: string,
  { host, port, ca } = cluster.endpoint('balancer'),
): Variables {
  const url = `${ca === undefined ? 'http' : 'https'}://${host}:${port}`
  const { variables, files } = buildClientEnvironment(url, cluster, resolve(folder))
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  for (const { path, content } of files) writeFileSync(path, content)
  // A corporate proxy cannot reach a local container.
  const { no_proxy, NO_PROXY } = process.env
  const direct = [no_proxy ?? NO_PROXY, host].filter(Boolean).join(',')
  return { ...variables, NO_PROXY: direct, no_proxy: direct }
}

function buildClientEnvironment(
  url: string,
  cluster: Cluster,
  folder: string,
): { readonly variables: Variables; readonly files: readonly File[] } {
  const set = (names: readonly string[], value: string) =>
    Object.fromEntries(names.map((name) => [name, value]))
  const { ca } = cluster.endpoint('balancer')
  if (ca === undefined) return { variables: set(ADDRESS_VARIABLES, url), files: [] }
  const own = { path: `${folder}/ca.pem`, content: ca }
  const bundle = { path: `${folder}/bundle.pem`, content: [ca, ...rootCertificates, ''].join('\n') }
  return {
    variables: {
      ...set(ADDRESS_VARIABLES, url),
      ...set(CA_VARIABLES, own.path),
      ...set(BUNDLE_VARIABLES, bundle.path),
    },
    files: [own, bundle],
  }
}
