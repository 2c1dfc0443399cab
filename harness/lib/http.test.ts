import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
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
