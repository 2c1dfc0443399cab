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
}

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
 * twice, and no proxy of the environment is used.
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
    const options = {
      keepAlive,
      maxSockets: 64,
      scheduling: 'lifo',
      ...(lookup && { lookup: this.#findBy(lookup) }),
    } as const
    this.#agent =
      endpoint.ca === undefined
        ? new HttpAgent(options)
        : new HttpsAgent({ ...options, ca: endpoint.ca, servername: endpoint.servername ?? '' })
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
    const { host, port, ca } = this.endpoint
    return new Promise((resolve, reject) => {
      let isSent = false
      const fail = (cause: Error) => {
        clearTimeout(timer)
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
        },
        (response) => {
          const chunks: Buffer[] = []
          if (into) response.pipe(into)
          else response.on('data', (chunk: Buffer) => chunks.push(chunk))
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
