import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { downloadProgram } from './conda.ts'

test('a failed download names its host and its cause', async () => {
  const server = createServer((socket) => socket.once('data', () => socket.resetAndDestroy()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  await expect(downloadProgram(`http://${host}/k6.conda 0`, 'k6', 'unused')).rejects.toThrow(
    `the download from ${host} failed: read ECONNRESET`,
  )
})
