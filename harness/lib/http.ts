import { Agent as HttpAgent, request as httpRequest, type IncomingHttpHeaders } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import type { LookupFunction } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import { TimedOut } from './until.ts'

/** The address of a server, and how its certificate is verified. Without `ca`: plain HTTP. */
export type Endpoint = {
  readonly host: string
  readonly port: number
  readonly ca?: string | undefined
  /** The name in the certificate. */
  readonly servername?: string | undefined
  /** The client certificate and its private key, as PEM. */
  readonly client?: { readonly cert: string; readonly key: string } | undefined
  /** The URL of an HTTP proxy. It may hold a password. */
  readonly proxy?: string | undefined
  /** The server is outside the sandbox. Its responses are bounded, and no error repeats its text. */
  readonly isUntrusted?: boolean
}

/** The largest expected response lists the secrets of a drill, at about 10 bytes each. */
const MAX_UNTRUSTED_BYTES = 4 * 2 ** 20

type Request = {
  readonly method: string
  /** With the leading slash. */
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Buffer | Readable | undefined
  /** Takes the body of a large response, which then has an empty `body`. */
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

/** Resolves the address for a new connection. `place` names its location, such as the region. */
export type Lookup = () => Promise<{ readonly address: string; readonly place: string }>

/**
 * A client of one endpoint. One call is one request: no redirect is followed, nothing is sent
 * twice, and only the endpoint's own proxy is used.
 */
export class HttpClient {
  readonly endpoint: Endpoint
  readonly #agent: HttpAgent | HttpsAgent
  /** The location of the latest connection, if there is a `lookup`. */
  place: string | undefined

  /** `keepAlive: false` opens a new connection for every request. */
  constructor(
    endpoint: Endpoint,
    { keepAlive = true, lookup }: { keepAlive?: boolean; lookup?: Lookup | undefined } = {},
  ) {
    this.endpoint = endpoint
    const { ca, servername = '', client, proxy } = endpoint
    const options = {
      keepAlive,
      maxSockets: 64,
      scheduling: 'lifo',
      ...(lookup && { lookup: this.#findBy(lookup) }),
      ...(proxy && { proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } }),
    } as const
    this.#agent =
      ca === undefined
        ? new HttpAgent(options)
        : new HttpsAgent({ ...options, ...client, ca, servername, rejectUnauthorized: true })
  }

  #findBy =
    (lookup: Lookup): LookupFunction =>
    (_, { all }, done) => {
      lookup().then(
        ({ address, place }) => {
          this.place = place
          if (all) done(null, [{ address, family: 4 }])
          else done(null, address, 4)
        },
        (error) => done(error, ''),
      )
    }

  /** @throws {RequestFailed} when there is no complete response. */
  send({ method, path, headers, body, into, withinMs, signal }: Request): Promise<HttpResponse> {
    const { host, port, ca, proxy, isUntrusted } = this.endpoint
    return new Promise((resolve, reject) => {
      let isSent = false
      const fail = (error: NodeJS.ErrnoException) => {
        clearTimeout(timer)
        // Node's messages quote the names in a certificate, and the status line of a proxy.
        const { code } = error
        const cause = isUntrusted && code ? Object.assign(new Error(code), { code }) : error
        reject(signal?.aborted ? signal.reason : new RequestFailed(host, cause, isSent))
        request.destroy()
      }
      const request = (ca === undefined ? httpRequest : httpsRequest)(
        {
          host,
          port,
          method,
          path,
          headers: { ...headers, ...lengthOf(body) },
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
      const timer = setTimeout(
        () => fail(new TimedOut(`no response within ${withinMs} ms`)),
        withinMs,
      )
      // A request can have reached the server only when its connection was ready.
      request.on('socket', (socket) => {
        if (!socket.connecting) {
          isSent = true
          return
        }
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

/** Node sends the length only for some methods. Without it, servers read the body as a request. */
function lengthOf(body: Request['body']): Readonly<Record<string, string | number>> {
  if (body === undefined) return {}
  const isStream = typeof body !== 'string' && !Buffer.isBuffer(body)
  return isStream
    ? { 'Transfer-Encoding': 'chunked' }
    : { 'Content-Length': Buffer.byteLength(body) }
}

/** There was no complete response. `isSent`: the server may have received and applied the request. */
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
