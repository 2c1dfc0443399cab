import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { HttpClient, RequestFailed } from '../../lib/http.ts'
import { Secret } from '../../lib/secret.ts'
import { fetchSnapshot } from './from-server.ts'

async function fetchFrom(respond: RequestListener) {
  await using server = createServer(respond).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const http = new HttpClient({ host: '127.0.0.1', port }, { keepAlive: false })
  return await fetchSnapshot(http, new Secret('token'))
}

test('all of a response is read, also if it is no snapshot', async () => {
  const found = await fetchFrom((_, response) => response.writeHead(500).end(Buffer.alloc(1e6, 1)))
  expect(found).toMatchObject({
    status: 500,
    bytes: 1e6,
    snapshot: { problem: expect.any(String) },
  })
})

test('a download that breaks off is not a truncated snapshot', async () => {
  const fetched = fetchFrom((_, response) => response.write('begin', () => response.destroy()))
  await expect(fetched).rejects.toThrow(RequestFailed)
})
