import { once } from 'node:events'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { createAuthority, issueCertificate } from './certificates.ts'
import { HttpClient } from './http.ts'

test.for([
  ['DELETE', '{"a":1}'],
  ['DELETE', Readable.from(['{"a":', '1}'])],
  ['POST', Buffer.from('{"a":1}')],
  ['PUT', Readable.from(['{"a":', '1}'])],
] as const)(
  'a %s with a body arrives complete, and the connection is reused',
  async ([method, body]) => {
    const server = createServer(async (request, response) => {
      response.end(`${request.method} ${request.socket.remotePort} ${await text(request)}`)
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    const client = new HttpClient({ host: '127.0.0.1', port })
    onTestFinished(() => {
      client.close()
      server.close()
    })
    const ask = async (asked: string, sent?: typeof body) => {
      const response = await client.send({ method: asked, path: '/', body: sent, withinMs: 5000 })
      return String(response.body).split(' ')
    }
    const [, connection, ...received] = await ask(method, body)
    expect(received).toEqual(['{"a":1}'])
    expect(await ask('GET')).toEqual(['GET', connection, ''])
  },
)

test('each new client makes a full handshake, and trusts only its own CA', async () => {
  const [own, other] = await Promise.all([createAuthority(), createAuthority()])
  const { cert, key } = await issueCertificate(own, { names: ['vault'], ips: [] })
  const server = createTlsServer({ cert, key: key.reveal() }, ({ socket }, response) => {
    response.end((socket as TLSSocket).isSessionReused() ? 'resumed' : 'full')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const connect = (ca: string) =>
    new HttpClient({ host: '127.0.0.1', port, ca, servername: 'vault' }, { keepAlive: false })
  const ask = async (client: HttpClient) =>
    String((await client.send({ method: 'GET', path: '/', withinMs: 5000 })).body)
  const first = connect(own.ca)
  expect([await ask(first), await ask(first)]).toEqual(['full', 'resumed'])
  expect(await ask(connect(own.ca))).toBe('full')
  await expect(ask(connect(other.ca))).rejects.toThrow(/certificate/)
})
