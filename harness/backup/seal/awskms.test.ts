import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { omitForeign } from '../../lib/foreign-text.ts'
import { resolveSealAccess } from './seal.ts'

const KEY = 'arn:aws:kms:us-east-1:000000000000:key/a'

/** Starts a KMS on loopback that denies one action, which LocalStack never does. */
async function startKms(denied: string): Promise<string> {
  const server = createServer(({ headers }, response) => {
    const isDenied = headers['x-amz-target'] === `TrentService.${denied}`
    const message = `hunter2 is not authorized to perform: kms:${denied}`
    const body = isDenied
      ? { __type: 'AccessDeniedException', message }
      : { KeyMetadata: { KeyState: 'Enabled', Arn: KEY } }
    response.writeHead(isDenied ? 400 : 200).end(JSON.stringify(body))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test.each(['DescribeKey', 'Decrypt'])('a denied kms:%s is recorded with its code', async (name) => {
  const stored = { type: 'awskms', shares: 1, threshold: 1, keyIds: [KEY] }
  const settings = { endpoint: await startKms(name), access_key: 'a', secret_key: 'b' }
  const { message } = await resolveSealAccess(
    { ...stored, ciphertexts: [Buffer.from('a')] },
    JSON.stringify({ seal: { awskms: settings } }),
  ).catch((error) => error)
  expect(omitForeign(message)).toContain(
    `AccessDeniedException (HTTP 400). These credentials lack kms:${name}`,
  )
  expect(message).not.toContain('hunter2')
})
