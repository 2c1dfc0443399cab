import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Endpoint } from '../../harness/lib/http.ts'

/** A status, and a body as text or as a value for JSON. `undefined` closes the connection instead. */
export type Reply = readonly [status: number, body?: unknown] | undefined

type Respond = (request: IncomingMessage, body: string) => Reply | Promise<Reply>

/** Starts an HTTP server on loopback, for responses that a real server does not give on demand. */
export async function startLocalServer(respond: Respond): Promise<Endpoint & Disposable> {
  const server = createServer(async (request, response) => {
    const reply = await respond(request, await text(request).catch(() => ''))
    if (reply === undefined) return void request.socket.destroy()
    const [status, body = {}] = reply
    response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  return { host: '127.0.0.1', port, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

/** Returns a function that responds to the clients' writes, reads and health checks as a KV store. */
export function createKvStore(): (request: IncomingMessage, body: string) => Reply {
  const secrets = new Map<string, unknown>()
  return ({ method, url = '' }, body) => {
    if (url === '/v1/sys/health') return [200]
    if (method === 'GET')
      return [200, { data: { data: secrets.get(url), metadata: { version: 1 } } }]
    if (body !== '') secrets.set(url, JSON.parse(body).data)
    return [200, { data: { version: 1 } }]
  }
}
