import { once } from 'node:events'
import http, { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { fetchOutside, HttpClient } from './http.ts'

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

test('fetchOutside uses the proxy, and other requests meanwhile do not', async () => {
  const proxy = createServer((_, response) => response.end('from the proxy'))
    .on('connect', (_, socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      proxy.emit('connection', socket)
    })
    .listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  onTestFinished(() => {
    vi.unstubAllEnvs()
    proxy.close().closeAllConnections()
  })
  vi.stubEnv('http_proxy', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  vi.stubEnv('no_proxy', 'other.invalid')
  const agent = http.globalAgent
  const response = fetchOutside('http://127.0.0.1:9009/', {})
  expect(http.globalAgent).toBe(agent)
  expect(await (await response).text()).toBe('from the proxy')
})
