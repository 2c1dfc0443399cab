import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { saveWithBallast } from '../../tests/support/ballast.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { type OneServer, startOneServer } from '../../tests/support/one-server.ts'
import { ask } from '../backup/requests.ts'
import type { Secret } from '../lib/secret.ts'

type Backup = { readonly path: string; readonly share: Secret; readonly token?: string | undefined }

function newPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'contents-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, 'vault.snap')
}

const names = Array.from({ length: 42 }, (_, i) => `s${i}`)

/** A backup of a Vault with 42 secrets. `plant` changes it, and may return the token for the test. */
async function save(
  plant: (server: OneServer) => Promise<string | undefined>,
  options: Parameters<typeof startOneServer>[0] = {},
): Promise<Backup> {
  await using server = await startOneServer({ ...options, keyShares: { shares: 1, threshold: 1 } })
  await server.enableKv2('secret')
  for (const name of names) await ask(server.api, `secret/data/${name}`, { data: { name } })
  const token = await plant(server)
  const path = newPath()
  await server.save(path)
  return { path, share: server.shares[0] as Secret, token }
}

function testSnapshot({ path, share, token }: Backup, ...options: readonly string[]) {
  const open = (name: string, text: string) => {
    writeFileSync(`${path}.${name}`, text)
    const descriptor = openSync(`${path}.${name}`, 'r')
    onTestFinished(() => closeSync(descriptor))
    return [`--${name}-fd`, String(descriptor)]
  }
  const keys = [...open('shares', share.reveal()), ...(token ? open('token', token) : [])]
  return callDrill(['snapshot', 'test', path, ...keys, '--out', `${path}.out`, ...options])
}

test('a backup whose values are all destroyed fails', async () => {
  const backup = await save(async ({ api }) => {
    for (const name of names) await ask(api, `secret/destroy/${name}`, { versions: [1] })
  })
  const { stdout, status } = await testSnapshot(backup)
  expect(stdout).toContain('In secret/, 42 of 42 secrets have no value (42 destroyed')
  expect(status).toBe(1)
})

test.for([
  { state: 'intact', status: 0 },
  { state: 'destroyed', status: 1 },
])("the guide's own check exits with $status if its secret is $state", async (row) => {
  const backup = await save(async ({ api }) => {
    await ask(api, 'secret/data/shop/db', { data: { password: 'example' } })
    if (row.state === 'destroyed') await ask(api, 'secret/destroy/shop/db', { versions: [1] })
  })
  const guide = readFileSync(join(CHECKOUT, 'docs/guides/snapshots.md'), 'utf8')
  const [, page = ''] = /^````markdown\n(.*?)^````/ms.exec(guide) ?? []
  writeFileSync(`${backup.path}.md`, page)
  const { status } = await testSnapshot(backup, '--procedure', `${backup.path}.md`)
  expect(status).toBe(row.status)
})

test('a backup of Vault with the engine aws fails on OpenBao', async () => {
  const backup = await save(({ api }) => ask(api, 'sys/mounts/aws', { type: 'aws' }), {
    version: '1.21.4',
  })
  const { stdout, status } = await testSnapshot(backup, '--product', 'openbao')
  expect(stdout).toContain('aws/ cannot be used: this server has no plugin "aws"')
  expect(status).toBe(1)
})

test('a token that may read nothing is inconclusive, unless only the unsealing is tested', async () => {
  const backup = await save(async ({ api }) => {
    const body = { policies: ['default'] }
    type Created = { auth: { client_token: string } }
    return (await api.call<Created>('POST', 'auth/token/create', { body })).auth.client_token
  })
  const stdout = expect.stringContaining('the token may read none of its data')
  expect(await testSnapshot(backup)).toMatchObject({ status: 2, stdout })
  const project = `${backup.path}.yaml`
  writeFileSync(
    project,
    'objectives: { rto: 1h, rpo: 1h }\nbackups: { test: unsealing }\nserver: { seal: shamir }',
  )
  const { status, stdout: narrowed } = await testSnapshot(backup, '--project', project)
  expect(narrowed).toMatch(/^PASSED .*only the unsealing was tested/m)
  expect(status).toBe(0)
})

test('an upgrade from a release that is not available is not tested', async () => {
  const backup = await save(
    async ({ api }) => {
      const value = JSON.stringify({ Version: '1.21.99', TimestampInstalled: new Date() })
      await ask(api, 'sys/raw/core/versions/1.21.99', { value })
    },
    { version: '1.21.4' },
  )
  const { stdout, status } = await testSnapshot(backup, '--upgrade-to', '2.0.1', '--offline')
  expect(stdout).toContain('HashiCorp Vault 1.21.99 is not available here')
  expect(status).toBe(2)
})

test('a backup with 200,000 secrets in one folder passes', async () => {
  const path = newPath()
  const { share } = await saveWithBallast(path, { secrets: 200_000 })
  const { stdout, status } = await testSnapshot({ path, share })
  expect(stdout).toMatch(/✓ its secrets can be read: 200,000 of 200,000 values returned/)
  expect(status).toBe(0)
})

/** With so many leases, the server is the leader for a while before it reaches the damaged one. */
const BUSY = { secrets: 3, leases: 60_000 }
const LEASE = 'auth/token/create-orphan/hffffffff'

test.each(['vault', 'openbao'] as const)('one damaged lease fails on %s', async (product) => {
  const path = newPath()
  const plant = ({ api }: OneServer) => ask(api, `sys/raw/sys/expire/id/${LEASE}`, { value: '?' })
  const { share } = await saveWithBallast(path, { ...BUSY, product, plant })
  const { stdout, status } = await testSnapshot({ path, share })
  expect(stdout).toMatch(
    new RegExp(`^FAILED .*\n.*has sealed itself\\.\n.*lease entry ${LEASE}`, 'm'),
  )
  expect(status).toBe(1)
  const record = readFileSync(`${path}.out/latest/snapshot-test/events.jsonl`, 'utf8')
  const events = record
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(events).toContainEqual(
    expect.objectContaining({
      message: expect.stringContaining('the server has sealed itself'),
      explanation: [
        expect.stringContaining('error restoring leases, failed to decode lease entry'),
      ],
    }),
  )
  expect(record).not.toContain('hffffffff')
})

test('the same leases pass without the damaged one', async () => {
  const path = newPath()
  const { share } = await saveWithBallast(path, BUSY)
  expect(await testSnapshot({ path, share })).toMatchObject({ status: 0 })
})

test("a server that is sealed after the user's checks fails", async () => {
  const backup = await save(async () => undefined)
  writeFileSync(`${backup.path}.md`, '# Seal\n\n```sh\nvault operator seal\n```\n')
  const { stdout, status } = await testSnapshot(backup, '--procedure', `${backup.path}.md`)
  expect(stdout).toMatch(/^FAILED .*\n.*The server has sealed itself/m)
  expect(status).toBe(1)
})
