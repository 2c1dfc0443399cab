import { mkdirSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { rootCertificates } from 'node:tls'
import type { File } from '../lib/files.ts'
import type { Cluster } from './cluster.ts'

type Variables = Readonly<Record<string, string>>

/** OpenBao's clients prefer their own variables, which may lead to a real cluster. */
const OF_ADDRESS = ['VAULT_ADDR', 'BAO_ADDR']
const OF_CA = ['VAULT_CACERT', 'BAO_CACERT', 'NODE_EXTRA_CA_CERTS']
/** These replace the trust store of a program, so their file has the public CAs too. */
const OF_BUNDLE = ['CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE']

/** The names of all variables. A site without TLS has only the addresses. */
export const CLIENT_VARIABLES = [...OF_ADDRESS, ...OF_CA, ...OF_BUNDLE]

/** The variables with which a container reaches the load balancer, and the files that they name. */
export const containerEnvironmentOf = (cluster: Cluster) =>
  environmentFor(cluster.need('applications').url, cluster, '/etc/vault-drill')

/**
 * The variables with which a program on this host reaches the load balancer. They have no token.
 * @param folder gets the certificates
 */
export function writeHostEnvironment(cluster: Cluster, folder: string): Variables {
  const { host, port, ca } = cluster.endpoint('balancer')
  const url = `${ca === undefined ? 'http' : 'https'}://${host}:${port}`
  const { variables, files } = environmentFor(url, cluster, resolve(folder))
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  for (const { path, content } of files) writeFileSync(path, content)
  // A corporate proxy cannot reach a local container.
  const { no_proxy, NO_PROXY } = process.env
  const direct = [no_proxy ?? NO_PROXY, host].filter(Boolean).join(',')
  return { ...variables, NO_PROXY: direct, no_proxy: direct }
}

function environmentFor(
  url: string,
  cluster: Cluster,
  folder: string,
): { readonly variables: Variables; readonly files: readonly File[] } {
  const set = (names: readonly string[], value: string) =>
    Object.fromEntries(names.map((name) => [name, value]))
  const { ca } = cluster.endpoint('balancer')
  if (ca === undefined) return { variables: set(OF_ADDRESS, url), files: [] }
  const own = { path: `${folder}/ca.pem`, content: ca }
  const bundle = { path: `${folder}/bundle.pem`, content: [ca, ...rootCertificates, ''].join('\n') }
  return {
    variables: { ...set(OF_ADDRESS, url), ...set(OF_CA, own.path), ...set(OF_BUNDLE, bundle.path) },
    files: [own, bundle],
  }
}
