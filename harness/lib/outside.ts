/**
 * How our requests reach a service outside the sandbox: through the proxy of the environment, and
 * with the CAs that it names. `tidy.test.ts` forbids any other call of `fetch`.
 */

import { existsSync } from 'node:fs'
import tls from 'node:tls'
import { scanUserFile } from './read-file.ts'
import { say } from './say.ts'

// An `import` would also load the module's WebSocket client, which takes 50 ms in each process.
const http = process.getBuiltinModule('node:http')

/** Node itself reads only NODE_EXTRA_CA_CERTS. */
const CA_VARIABLES = ['SSL_CERT_FILE', 'CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE']

const trusted = new Set<string>()

/**
 * Makes this process trust the CAs of the environment, and returns its proxies in the form that Node
 * understands. The clients of a sandbox have their own CA, and use no proxy.
 */
export function prepareOutside(): Readonly<Record<string, string>> {
  for (const name of CA_VARIABLES) trustBundle(name)
  const read = (name: string) => process.env[name] || process.env[name.toUpperCase()] || ''
  const toUrl = (proxy: string) =>
    proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`
  // As for curl and Go, a domain includes its subdomains.
  const direct = read('no_proxy')
    .split(/[\s,]+/)
    .flatMap((entry) => (/^[a-z][^:]*$/i.test(entry) ? [entry, `.${entry}`] : entry))
  return {
    HTTP_PROXY: toUrl(read('http_proxy')),
    HTTPS_PROXY: toUrl(read('https_proxy')),
    NO_PROXY: direct.join(','),
  }
}

/** A variable that is meant for another program must not stop a request that needs no further CA. */
function trustBundle(variable: string): void {
  const path = process.env[variable]
  if (!path || trusted.has(path)) return
  trusted.add(path)
  const pems = existsSync(path) ? scanUserFile(path).match(CERTIFICATE) : null
  if (pems) tls.setDefaultCACertificates?.([...tls.getCACertificates(), ...pems])
  else say(`${variable} is ignored, because ${path} has no PEM certificate`)
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** Calls `fetch` as {@link prepareOutside} decides. The proxy needs Node 24.14. */
export async function fetchOutside(url: string, request: RequestInit): Promise<Response> {
  const restore = http.setGlobalProxyFromEnv?.(prepareOutside())
  const response = fetch(url, request)
  // `fetch` has its proxy by now. Calls to Docker's API must not get it.
  restore?.()
  return response
}
