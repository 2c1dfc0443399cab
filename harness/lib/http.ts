import type { Agent as HttpAgent, IncomingHttpHeaders } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import type { Duplex, Readable, Writable } from 'node:stream'
import { createSecureContext, type SecureContext } from 'node:tls'
import { callbackify } from 'node:util'
import { TimedOut } from './until.ts'

// An `import` would also load the module's WebSocket client, which takes 50 ms in each process.
const http = process.getBuiltinModule('node:http')

/** The address and TLS settings of a server. If `ca` is unset, requests use plain HTTP. */
export type Endpoint = {
  readonly host: string
  readonly port: number
  readonly ca?: string | undefined
  /** The host name that the server's certificate must contain. */
  readonly servername?: string | undefined
  /** The client certificate and its private key, as PEM. */
  readonly client?: { readonly cert: string; readonly key: string } | undefined
  /** The URL of an HTTP proxy. It may hold a password. */
  readonly proxy?: string | undefined
  /**
   * Set for servers outside the sandbox: limits the response size, and keeps their text out of
   * errors.
   */
  readonly isUntrusted?: boolean
}

/** The size limit for untrusted responses. The largest valid one lists a drill's secrets. */
const MAX_UNTRUSTED_BYTES = 4 * 2 ** 20

type Request = {
  readonly method: string
  /** The URL path, with its leading slash. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Buffer | Readable | undefined
  /** If set, the response body is streamed here, and `body` of the response is empty. */
  readonly into?: Writable
  /** Timeout of the whole request, including the connection. */
  readonly withinMs: number
  readonly signal?: AbortSignal | undefined
}

export type HttpResponse = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** Where a connection goes. `place` names the location, such as the region. */
export type Resolved = Pick<Endpoint, 'host' | 'port'> & { readonly place: string }

/** Chooses the destination of a new connection. */
export type Lookup = () => Promise<Resolved>

/**
 * A client of one endpoint. One call is one request: no redirect is followed, nothing is sent
 * twice, and only the endpoint's own proxy is used.
 */
export class HttpClient {
  readonly endpoint: Endpoint
  readonly #agent: HttpAgent | HttpsAgent
  /** The `place` (such as the region) that `lookup` returned for the latest connection. */
  place: string | undefined

  /** `keepAlive: false` opens a new connection for every request. */
  constructor(
    endpoint: Endpoint,
    { keepAlive = true, lookup }: { keepAlive?: boolean; lookup?: Lookup | undefined } = {},
  ) {
    this.endpoint = endpoint
    const { ca, servername = '', proxy } = endpoint
    const options = {
      keepAlive,
      maxSockets: 64,
      scheduling: 'lifo',
      ...(proxy && { proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } }),
    } as const
    const secureContext = ca === undefined ? undefined : provideSecureContext(endpoint)
    this.#agent = secureContext
      ? new HttpsAgent({ ...options, secureContext, servername, rejectUnauthorized: true })
      : new http.Agent(options)
    if (lookup) this.#connectBy(lookup)
  }

  /** Node's own `lookup` option cannot choose the port, in which published ports differ. */
  #connectBy(lookup: Lookup): void {
    const connect = this.#agent.createConnection.bind(this.#agent)
    const open = async (options: object) => {
      const { host, port, place } = await lookup()
      this.place = place
      return connect({ ...options, host, port }) as Duplex
    }
    this.#agent.createConnection = (
      options: object,
      done: (error: Error | null, socket: Duplex) => void = () => {},
    ) => void callbackify(open)(options, done)
  }

  /** @throws {RequestFailed} when there is no complete response. */
  send({ method, path, headers, body, into, withinMs, signal }: Request): Promise<HttpResponse> {
    const { host, port, ca, proxy, isUntrusted } = this.endpoint
    return new Promise((resolve, reject) => {
      let isSent = false
      const fail = (error: NodeJS.ErrnoException) => {
        clearTimeout(timer)
        // Keep only the error code: Node's messages quote certificate names and proxy responses.
        const { code } = error
        const cause = isUntrusted && code ? Object.assign(new Error(code), { code }) : error
        reject(signal?.aborted ? signal.reason : new RequestFailed(host, cause, isSent))
        request.destroy()
      }
      const request = (ca === undefined ? http.request : httpsRequest)(
        {
          host,
          port,
          method,
          path,
          headers: { ...headers, ...buildLengthHeader(body) },
          agent: this.#agent,
          ...(signal && { signal }),
          ...(proxy && { timeout: withinMs }), // only this closes a tunnel that is never established
        },
        (response) => {
          const chunks: Buffer[] = []
          let bytes = 0
          const collect = (chunk: Buffer) => {
            bytes += chunk.length
            if (isUntrusted && bytes > MAX_UNTRUSTED_BYTES)
              fail(new Error('the response is too large'))
            else chunks.push(chunk)
          }
          if (into) response.pipe(into)
          else response.on('data', collect)
          response.on('error', fail)
          response.on('end', () => {
            clearTimeout(timer)
            if (!response.complete) return fail(new Error('the response was truncated'))
            const { statusCode = 0, headers } = response
            resolve({ status: statusCode, headers, body: Buffer.concat(chunks) })
          })
        },
      )
      const timeOut = () => fail(new TimedOut(`no response within ${withinMs} ms`))
      const timer = setTimeout(timeOut, withinMs)
      // The server can have received the request only if the connection was established.
      request.on('socket', (socket) => {
        isSent = !socket.connecting
        if (isSent) return
        socket.once(ca === undefined ? 'connect' : 'secureConnect', () => {
          isSent = true
        })
      })
      request.on('error', fail)
      if (body !== undefined && typeof body !== 'string' && !Buffer.isBuffer(body)) {
        body.on('error', fail)
        body.pipe(request)
      } else request.end(body)
    })
  }

  close(): void {
    this.#agent.destroy()
  }
}

/** The TLS key exchanges in a sandbox, in OpenSSL's notation. */
export const CLASSIC_CURVES = 'X25519:P-256:P-384'

const secureContexts = new Map<string, SecureContext>()

/**
 * Returns the TLS context for these certificates. Node would parse them again for each connection,
 * which takes longer than a request. A context holds no TLS sessions; each agent has its own.
 */
function provideSecureContext({ ca, client, isUntrusted }: Endpoint): SecureContext {
  // By default, each connection creates a post-quantum key, which triples its CPU time.
  const options = { ca, ...client, ...(!isUntrusted && { ecdhCurve: CLASSIC_CURVES }) }
  const key = JSON.stringify(options)
  const context = secureContexts.get(key) ?? createSecureContext(options)
  secureContexts.set(key, context)
  return context
}

/** Like `fetch`, for plain HTTP in a sandbox. It uses no proxy, even under NODE_USE_ENV_PROXY. */
export async function fetchDirect(url: string, request: Partial<Request> = {}): Promise<Response> {
  const { hostname: host, port, pathname, search } = new URL(url)
  const client = new HttpClient({ host, port: Number(port) }, { keepAlive: false })
  const defaults = { method: 'GET', path: pathname + search, withinMs: 300_000 }
  const { status, body } = await client.send({ ...defaults, ...request })
  return new Response(body.length > 0 ? body : null, { status })
}

/**
 * Returns the header that frames the body. Node omits it for some methods, and the server would
 * then parse the body as another request.
 */
function buildLengthHeader(body: Request['body']): Readonly<Record<string, string | number>> {
  if (body === undefined) return {}
  if (typeof body !== 'string' && !Buffer.isBuffer(body)) return { 'Transfer-Encoding': 'chunked' }
  return { 'Content-Length': Buffer.byteLength(body) }
}

/** No complete response arrived. If `isSent`, the server may still have applied the request. */
export class RequestFailed extends Error {
  override readonly name = 'RequestFailed'
  readonly isSent: boolean
  constructor(host: string, cause: Error, isSent: boolean) {
    super(`${host}: ${cause.message}`, { cause })
    this.isSent = isSent
  }

  get isTimeout(): boolean {
    return this.cause instanceof TimedOut
  }
}
