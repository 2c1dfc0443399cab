/** The connection settings of the user's cluster: the project file, then the variables of the Vault CLI. */

import { readdirSync, statSync } from 'node:fs'
import { BlockList, isIP } from 'node:net'
import { join } from 'node:path'
import { createSecureContext, getCACertificates } from 'node:tls'
import { getErrorMessage } from '../lib/error-message.ts'
import type { Endpoint } from '../lib/http.ts'
import { readUserText, scanUserFile } from '../lib/read-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { getClusterEntry } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { Namespace } from '../project/schema.ts'

type Env = NodeJS.ProcessEnv

/**
 * Resolves the address of a cluster and of each node. It sends no request, and needs no token.
 * `VAULT_SKIP_VERIFY` is ignored: a record must prove which cluster it measured.
 * @throws {WrongInput} with the name of a variable that cannot be used
 */
export function resolveEndpoints(
  name: string,
  project: Project,
  env: Env = process.env,
): { readonly endpoint: Endpoint; readonly nodes: Readonly<Record<string, Endpoint>> } {
  const entry = getClusterEntry(name, project)
  const resolve = (address: string): Endpoint => {
    const url = new URL(address)
    const hasTls = url.protocol === 'https:'
    const host = url.hostname.replace(/[[\]]/g, '')
    const port = Number(url.port || (hasTls ? 443 : 80))
    const plain = { host, port, proxy: findProxy(host, port, hasTls, env), isUntrusted: true }
    if (!hasTls) return plain
    return {
      ...plain,
      ca: entry.ca === undefined ? readAuthorities(env) : readUserText(entry.ca),
      servername: readSetting(env, 'TLS_SERVER_NAME') ?? (isIP(host) ? '' : host),
      client: readClientCertificate(env),
    }
  }
  const nodes = Object.entries(entry.nodes).map(([node, address]) => [node, resolve(address)])
  return { endpoint: resolve(entry.address), nodes: Object.fromEntries(nodes) }
}

/** Returns the namespace of a cluster as a prefix of API paths: `team/app/`, or an empty string. */
export function resolveNamespace(name: string, project: Project, env: Env = process.env): string {
  const parse = (text: string) => {
    const path = text.replace(/^\/|\/$/g, '')
    if (path === '' || Namespace.safeParse(path).success) return path
    throw new Error('expected a namespace such as team/app')
  }
  const namespace = getClusterEntry(name, project).namespace ?? readSetting(env, 'NAMESPACE', parse)
  return namespace && namespace !== 'root' ? `${namespace}/` : ''
}

/** Reads `VAULT_<setting>` or `BAO_<setting>`. The product is still unknown, so both must agree. */
function readSetting(env: Env, setting: string, read = (value: string) => value) {
  const [name, other] = [`VAULT_${setting}`, `BAO_${setting}`].filter((each) => env[each])
  if (name === undefined) return undefined
  if (other !== undefined && env[name] !== env[other]) {
    throw new WrongInput(`${name} and ${other} differ; unset one of them`)
  }
  try {
    return read(env[name] as string)
  } catch (cause) {
    throw new WrongInput(`${name} cannot be used: ${getErrorMessage(cause)}`, { cause })
  }
}

function readAuthorities(env: Env): string {
  const readFolder = (folder: string) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map((name) => join(folder, name))
      .filter((path) => statSync(path).isFile())
      .map((path) => scanUserFile(path))
      .join('\n')
  const pem =
    readSetting(env, 'CACERT', readUserText) ??
    readSetting(env, 'CACERT_BYTES') ??
    readSetting(env, 'CAPATH', readFolder) ??
    [...new Set([...getCACertificates(), ...getCACertificates('system')])].join('\n')
  // With an empty string, Node would trust its default CAs.
  if (pem === '') {
    const names = ['VAULT_CACERT', 'BAO_CACERT', 'VAULT_CAPATH', 'BAO_CAPATH']
    const name = names.find((each) => env[each])
    const source = name ? `${name} is ${env[name]}, which` : "this host's trust store"
    throw new WrongInput(`${source} holds no certificate`)
  }
  return pem
}

function readClientCertificate(env: Env): Endpoint['client'] {
  const cert = readSetting(env, 'CLIENT_CERT', readUserText)
  const key = readSetting(env, 'CLIENT_KEY', readUserText)
  if (cert === undefined && key === undefined) return undefined
  const expected =
    'VAULT_CLIENT_CERT and VAULT_CLIENT_KEY must name a PEM certificate and its unencrypted key'
  if (!cert || !key) throw new WrongInput(expected)
  try {
    createSecureContext({ cert, key })
  } catch (cause) {
    throw new WrongInput(expected, { cause })
  }
  return { cert, key }
}

function findProxy(host: string, port: number, hasTls: boolean, env: Env): string | undefined {
  const general = hasTls ? env.HTTPS_PROXY || env.https_proxy : env.HTTP_PROXY || env.http_proxy
  const exceptions = `localhost,127.0.0.0/8,::1,${env.NO_PROXY || env.no_proxy || ''}`.split(',')
  const isDirect = exceptions.some((entry) => bypassesProxy(entry.trim().toLowerCase(), host, port))
  const proxy =
    readSetting(env, 'PROXY_ADDR') ?? readSetting(env, 'HTTP_PROXY') ?? (isDirect ? '' : general)
  if (!proxy) return undefined
  const url = URL.parse(proxy.includes('://') ? proxy : `http://${proxy}`)
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url.href
  const names = ['VAULT_PROXY_ADDR', 'BAO_PROXY_ADDR', 'VAULT_HTTP_PROXY', 'BAO_HTTP_PROXY']
  const name = names.find((each) => env[each]) ?? (hasTls ? 'HTTPS_PROXY' : 'HTTP_PROXY')
  // The URL may hold a password, so the message leaves it out.
  throw new WrongInput(`the proxy for ${host} must be an http or https URL; correct ${name}`)
}

/** Matches an entry of `NO_PROXY` as Go does. Node's own matching lacks CIDR blocks and bare domains. */
function bypassesProxy(entry: string, host: string, port: number): boolean {
  const [, network = '', bits] = /^(.*)\/(\d+)$/.exec(entry) ?? []
  if (isIP(network) && Number(bits) <= (isIP(network) === 4 ? 32 : 128)) {
    const family = isIP(network) === 4 ? 'ipv4' : 'ipv6'
    const block = new BlockList()
    block.addSubnet(network, Number(bits), family)
    return block.check(host, family)
  }
  if (entry === '' || entry === '*') return entry === '*'
  const suffix = entry.replace(/^(\*?\.)?/, '.')
  return [host, `${host}:${port}`].some((name) => name === entry || name.endsWith(suffix))
}
