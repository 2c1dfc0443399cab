/**
 * The real node-vault and the real axios build each request and read each response. Only the part
 * of axios that opens connections is replaced, because that part uses the proxies of the
 * environment, cannot be aborted through node-vault, and puts the token into its errors.
 */

import type { AxiosAdapter, AxiosInstance, AxiosStatic } from 'axios'
import type nodeVault from 'node-vault'
import { explainError } from '../../lib/error-message.ts'
import { type HttpResponse, RequestFailed } from '../../lib/http.ts'
import { loadOnUse } from '../../lib/load-on-use.ts'
import type { Secret } from '../../lib/secret.ts'
import { WrongArgument } from '../../lib/wrong-input.ts'

/** Loading both takes 0.1 s. */
const loadNodeVault = loadOnUse<typeof nodeVault>('node-vault')
const loadAxios = loadOnUse<AxiosStatic>('axios')

/** The request options with which node-vault chooses the connection. */
const CONNECTION_OPTIONS = [
  'agentOptions',
  'ca',
  'cert',
  'httpAgent',
  'httpsAgent',
  'key',
  'passphrase',
  'pfx',
  'strictSSL',
]

/** The limit of axios. */
const MAX_REDIRECTS = 21

/** For axios, a timeout of 0 means none. This is the longest delay of a Node timer. */
const NO_TIMEOUT_MS = 2 ** 31 - 1

/** One HTTP request. `path` is URL-encoded, begins with a slash, and may include a query. */
export type RawRequest = {
  readonly method: string
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Buffer | undefined
  readonly withinMs: number
}

type Server = {
  /** The address, such as `http://127.0.0.1:8200`. */
  readonly endpoint: string
  readonly token: Secret | undefined
  /** The timeout of a request that has no `timeout` option. */
  readonly withinMs: number
  send(request: RawRequest): Promise<HttpResponse>
  /** Returns our message for a response with an error status. */
  describeError(method: string, path: string, status: number, body: unknown): string
}

/** What node-vault passes to its transport. It ignores all other options, and so do we. */
type Options = Readonly<Record<string, unknown>> & {
  readonly method: string
  readonly uri: string
  readonly headers: Readonly<Record<string, string>>
  readonly timeout?: number
}

/** What node-vault expects from its transport. */
type Response = {
  readonly statusCode: number
  readonly body: unknown
  readonly request: { readonly method: string; readonly path: string }
}

/**
 * Creates a node-vault client of one server, which takes nothing from the environment. Its calls
 * throw node-vault's errors, a {@link RequestFailed} with the `code` of axios if there is no
 * response, and a `TypeError` for what the client does not support.
 */
export function createNodeVault(server: Server): nodeVault.client {
  const axios = loadAxios().create({ adapter: createAdapter(server) })
  const client = loadNodeVault()({
    endpoint: server.endpoint,
    'request-promise': { defaults: () => (options: Options) => request(server, axios, options) },
    debug: () => {}, // the default prints bodies if DEBUG is set
  } as never)
  // node-vault has read these from VAULT_TOKEN, VAULT_NAMESPACE and VAULT_PREFIX.
  Object.assign(client, { token: server.token?.reveal(), namespace: undefined, pathPrefix: '' })
  // A client that is printed or serialized must not show its token.
  Object.defineProperty(client, 'token', { enumerable: false })

  const { handleVaultResponse } = client
  client.handleVaultResponse = (response: Response) =>
    handleVaultResponse(response).catch((error: Error) => {
      const { statusCode, body, request } = response
      // node-vault's message, such as "Status 404", does not name the request.
      const path = request.path.replace(/^\/v1\//, '')
      throw explainError(error, server.describeError(request.method, path, statusCode, body))
    })
  return client
}

/** Passes a request from node-vault to axios, as node-vault's own transport does. */
async function request(server: Server, axios: AxiosInstance, options: Options): Promise<Response> {
  const { method, uri, headers, json, timeout = server.withinMs } = options
  const unsupported = CONNECTION_OPTIONS.find((name) => options[name] !== undefined)
  if (unsupported !== undefined) {
    throw new WrongArgument(
      `the request option "${unsupported}" is not supported, because vault-drill opens the connections of this client; remove the option`,
    )
  }
  const { origin, pathname } = new URL(uri)
  if (origin !== new URL(server.endpoint).origin) {
    throw new WrongArgument(
      'the endpoint of this client cannot be changed; to reach one node, use cluster.vault(NODE)',
    )
  }
  const { status, data } = await axios.request({
    method,
    url: uri,
    headers,
    timeout,
    ...(json !== null && typeof json === 'object' && { data: json }),
  })
  return { statusCode: status, body: data, request: { method, path: pathname } }
}

function createAdapter(server: Server): AxiosAdapter {
  return async (config) => {
    const { method = '', url = '', headers, data, timeout } = config
    if (data !== undefined && typeof data !== 'string' && !Buffer.isBuffer(data)) {
      throw new WrongArgument('the body of a request must be a plain object, an array or a Buffer')
    }
    const response = await sendAndFollowRedirects(server, new URL(url), {
      method: method.toUpperCase(),
      headers: headers.normalize(false).toJSON(true) as Record<string, string>,
      body: data,
      withinMs: timeout || NO_TIMEOUT_MS,
    }).catch(rethrowWithCode)
    const { status, body } = response
    return { status, statusText: '', headers: {}, data: body.toString('utf8'), config }
  }
}

/**
 * Older releases redirect a path with a double slash, as in `read('/secret/a')`. A redirect to
 * another address is not followed, and so becomes an error with its status.
 */
async function sendAndFollowRedirects(
  server: Server,
  url: URL,
  request: Omit<RawRequest, 'path'>,
  redirectsLeft = MAX_REDIRECTS,
): Promise<HttpResponse> {
  const response = await server.send({ ...request, path: url.pathname + url.search })
  const { status, headers } = response
  const isRedirect = status >= 300 && status < 400 && headers.location !== undefined
  const next = isRedirect ? URL.parse(headers.location ?? '', url.href) : null
  if (next?.origin !== url.origin || redirectsLeft === 0) return response
  return sendAndFollowRedirects(server, next, redirect(request, status), redirectsLeft - 1)
}

/** Returns the request that follows a redirect. Some statuses turn it into a GET (RFC 9110, 15.4). */
function redirect(request: Omit<RawRequest, 'path'>, status: number): Omit<RawRequest, 'path'> {
  const becomesGet = status === 303 || ([301, 302].includes(status) && request.method === 'POST')
  if (!becomesGet) return request
  const headers = Object.entries(request.headers).filter(([name]) => !/^content-/i.test(name))
  return { ...request, method: 'GET', headers: Object.fromEntries(headers), body: undefined }
}

/** Users of node-vault tell network errors apart by `code`, such as `ECONNREFUSED`. */
function rethrowWithCode(error: unknown): never {
  if (!(error instanceof RequestFailed)) throw error
  const code = error.isTimeout ? 'ECONNABORTED' : (error.cause as NodeJS.ErrnoException).code
  throw Object.assign(error, { code })
}
