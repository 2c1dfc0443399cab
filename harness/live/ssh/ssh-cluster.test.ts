import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { createHostlessCluster } from '../../../tests/support/hostless-cluster.ts'
import { STEP_LIMIT_MS } from '../../cluster/shell.ts'

test.for([
  ['1.19.5+ent.hsm', '1.19.5+ent.hsm'],
  ['any text of the server', 'unknown'],
  [7, 'unknown'],
])('a live server with the version %j is recorded as %j', async ([version, recorded]) => {
  await using server = createServer((_, response) => response.end(JSON.stringify({ version })))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const cluster = createHostlessCluster({ endpoints: { a: { host: '127.0.0.1', port } } })
  onTestFinished(() => cluster.close())
  expect(await cluster.readRelease('a')).toEqual({ version: recorded })
})

test('a confirmed fault is refused if the check before it was left out', async () => {
  const server = createHostlessCluster({ faults: ['kill'] }).server('vault-1')
  await expect(server.kill('SIGKILL')).rejects.toThrow('a fault without a health check')
})

test('steps have a timeout only until the repair begins', () => {
  const cluster = createHostlessCluster()
  const host = cluster.createProcedureHost({ add() {} })
  expect(host.getStepTimeoutMs()).toBe(STEP_LIMIT_MS)
  cluster.stop.beginRepair()
  expect(host.getStepTimeoutMs()).toBe(Number.POSITIVE_INFINITY)
})
