import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { Visit } from '../../cluster/infrastructure.ts'
import { SshCluster } from './ssh-cluster.ts'

test.for([
  ['1.19.5+ent.hsm', '1.19.5+ent.hsm'],
  ['any text of the server', 'unknown'],
  [7, 'unknown'],
])('a live server with the version %j is recorded as %j', async ([version, recorded]) => {
  await using server = createServer((_, response) => response.end(JSON.stringify({ version })))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const visit = { data: { options: {} }, endpoints: { a: { host: '127.0.0.1', port } } }
  const cluster = new SshCluster(visit as unknown as Visit, [], async () => {})
  onTestFinished(() => cluster.close())
  expect(await cluster.runningOn('a')).toEqual({ version: recorded })
})
