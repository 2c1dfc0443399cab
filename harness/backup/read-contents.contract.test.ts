import { generateKeyPairSync } from 'node:crypto'
import { createReadStream, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { BACKUP } from '../../tests/records/small-run.ts'
import { type OneServer, startOneServer } from '../../tests/support/one-server.ts'
import { readSnapshot } from '../cluster/snapshot/snapshot.ts'
import { Secret } from '../lib/secret.ts'
import { listHeadlinePhrases } from '../verdict/caveats.ts'
import { FORMAT } from '../verdict/record/format.ts'
import { judgeContents } from './judge/contents.ts'
import { listContentCaveats } from './judge/gaps.ts'
import { readContents } from './read-contents.ts'
import { ask, list } from './requests.ts'

const PUBLIC_KEY = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({
  type: 'spki',
  format: 'pem',
})

const folder = mkdtempSync(join(tmpdir(), 'read-contents-'))
afterAll(() => rmSync(folder, { recursive: true }))

// A server that has saved a snapshot holds the same data as one that has restored it.
describe.each(['vault', 'openbao'] as const)('the contents of %s', (product) => {
  let server: OneServer
  const post = <T>(path: string, body: object = {}) => ask<T>(server.api, path, body)
  const names = Array.from({ length: 40 }, (_, i) => `team ${i % 2}/a#${i}`).map(encodeURIComponent)

  beforeAll(async () => {
    server = await startOneServer({ product })
    await server.enableKv2('secret')
    await Promise.all(names.map((name) => post(`secret/data/${name}`, { data: { a: 'b' } })))
    await server.api.call('DELETE', `secret/data/${names[0]}`)
    await post(`secret/destroy/${names[1]}`, { versions: [1] })
    const engines = { old: 'kv', transit: 'transit', signing: 'transit', pki: 'pki', totp: 'totp' }
    for (const [path, type] of Object.entries({ ...engines, narrow: 'pki', 'no-ca': 'pki' })) {
      await post(`sys/mounts/${path}`, { type })
    }
    for (const name of ['a', 'b/c']) await post(`old/${name}`, { a: 'b' })
    await post('transit/keys/a', { type: 'ed25519' })
    await post('transit/keys/b', { derived: true, convergent_encryption: true })
    await post('signing/keys/a', { type: 'ecdsa-p256' })
    await post('signing/keys/b', { type: 'hmac', key_size: 32 })
    await post('signing/keys/c', { type: 'ed25519', derived: true })
    await post('signing/keys/d', { type: 'rsa-2048' })
    await post('signing/keys/e/import', { type: 'ecdsa-p256', public_key: PUBLIC_KEY })
    await ask(server.api, 'signing/wrapping_key')
    await post('totp/keys/a', { generate: true, issuer: 'a', account_name: 'b' })
    for (const path of ['pki', 'narrow']) {
      const generateCa = 'root/generate/internal'
      await post(`${path}/${generateCa}`, { common_name: 'ca', key_type: 'ec' })
    }
    const role = { allowed_domains: 'example.com', allow_subdomains: true, key_type: 'ec' }
    await post('pki/roles/web', role)
    await post('no-ca/roles/web', role)
    await post('narrow/roles/none', { allow_localhost: false })
    await post('sys/auth/approle', { type: 'approle' })
    await post('auth/approle/role/app', { token_ttl: '1h' })
  })
  afterAll(() => server?.[Symbol.asyncDispose]())

  async function read(token: Secret | undefined, budgetMs = 600_000, keepsAudit = false) {
    const path = join(folder, 'saved.snap')
    await server.save(path)
    const snapshot = await readSnapshot(createReadStream(path))
    const options = { path, hasToken: token !== undefined, budgetMs, keepsAudit }
    const contents = await readContents(server.api.withToken(token), snapshot, options)
    const rows = Object.fromEntries(judgeContents(contents).map((row) => [row.id, row]))
    const mount = (name: string) => contents.mounts.find((each) => each.path === name)
    const events = [{ type: 'contents', at: 0, ...contents } as const]
    const caveats = listContentCaveats({ plan: { format: FORMAT, backup: BACKUP }, events })
    const outcomes = (name: string) => mount(name)?.probe?.items?.map(({ outcome }) => outcome)
    return { contents, rows, mount, outcomes, gaps: listHeadlinePhrases(caveats) }
  }

  async function tokenWith(policy: string): Promise<Secret> {
    await post('sys/policies/acl/reader', { policy })
    type Created = { auth: { client_token: string } }
    const body = { policies: ['reader'] }
    const { auth } = await server.api.call<Created>('POST', 'auth/token/create', { body })
    return new Secret(auth.client_token)
  }

  test('are counted by value, and each mount is used if its settings allow it', async () => {
    const { rows, mount, outcomes, gaps } = await read(server.rootToken)
    const counts = { stored: 40, listed: 40, returned: 38, deleted: 1, destroyed: 1 }
    expect(mount('secret/')?.secrets).toMatchObject(counts)
    expect(mount('old/')?.secrets).toMatchObject({ stored: 2, listed: 2, returned: 2 })
    expect(['transit/', 'signing/', 'totp/', 'pki/', 'narrow/', 'no-ca/'].map(outcomes)).toEqual([
      ['used', 'used'],
      ['used', 'used', 'used', 'used', 'idle'],
      ['used'],
      ['used', 'used'],
      ['idle', 'used'],
      ['refused'],
    ])
    expect(mount('auth/approle/')?.probe?.text).toBe('read 1 of 1 role')
    expect(gaps).toEqual(['1 mount not fully checked'])
    expect(rows['entries-read']?.result).toBe('met')
    expect(rows['secrets-read']?.result).toBe('met')
    expect(rows['policies-parsed']?.result).toBe('met')
  })

  test.each([
    ['nothing', 'path "none" { capabilities = ["read"] }', undefined],
    ['one mount', 'path "old/*" { capabilities = ["read", "list"] }', '40 of 42 secrets not read'],
    ['names', 'path "secret/*" { capabilities = ["list"] }', undefined],
  ])('are not shown by a token that may read %s', async (_, policy, gap) => {
    const { rows, gaps } = await read(await tokenWith(policy))
    expect(gaps[0]).toBe(gap)
    expect(Object.values(rows).filter(({ isInformational }) => !isInformational)).toEqual([])
  })

  test('are not shown without a token', async () => {
    const { rows } = await read(undefined)
    expect(rows['secrets-read']?.result).toBe('inconclusive')
  })

  test('are a sample when the time is up, but never with a root token', async () => {
    const token = await tokenWith(
      'path "secret/*" { capabilities = ["read", "list"] }\npath "old/*" { capabilities = ["read", "list"] }',
    )
    const { gaps } = await read(token, 0)
    expect(gaps[0]).toBe('41 of 42 secrets not read (a random sample of 1 was read)')
    expect((await read(server.rootToken, 0)).contents.isSample).toBe(false)
  })

  if (product === 'openbao') {
    test('include nested namespaces', async () => {
      await post('sys/namespaces/team')
      await post('team/sys/namespaces/app')
      await post('team/app/sys/mounts/inner', { type: 'kv' })
      await post('team/app/inner/a', { a: 'b' })
      const { mount, rows, gaps } = await read(server.rootToken)
      expect(mount('inner/')).toMatchObject({
        namespace: 'team/app/',
        secrets: { stored: 1, returned: 1 },
      })
      expect(gaps).toEqual(['1 mount not fully checked'])
      expect(rows['secrets-read']?.result).toBe('met')
    })
  }

  // OpenBao's API creates no audit devices.
  if (product === 'vault') {
    test('are read without an audit log, unless the devices are needed afterwards', async () => {
      await post('sys/audit/a/b', { type: 'file', options: { file_path: '/tmp/audit.log' } })
      await read(server.rootToken, undefined, true)
      expect(await ask(server.api, 'sys/audit')).toHaveProperty(['a/b/'])
      const { contents } = await read(server.rootToken)
      expect(await ask(server.api, 'sys/audit')).toEqual({})
      expect(contents.entries).toMatchObject({ removed: 0, damaged: 0 })
    })
  }

  test('are all read under a rate limit quota', async () => {
    const quota = 'sys/quotas/rate-limit/secrets'
    await post(quota, { path: 'secret/', rate: 10 })
    const reader = await tokenWith('path "secret/*" { capabilities = ["read", "list"] }')
    expect((await read(reader)).mount('secret/')?.secrets).toMatchObject({ returned: 38 })
    // Without an exemption, the root token would wait for longer than a request may take.
    await post(quota, { path: 'secret/', rate: 1, interval: '1h' })
    const { mount } = await read(server.rootToken)
    await server.api.call('DELETE', quota)
    expect(mount('secret/')?.secrets).toMatchObject({ returned: 38, unreadable: 0 })
  })

  test('leave a PKI unchecked whose intermediate CA is not signed yet', async () => {
    await post('no-ca/intermediate/generate/internal', { common_name: 'ca', key_type: 'ec' })
    const { outcomes } = await read(server.rootToken)
    expect(outcomes('no-ca/')).toEqual(['refused'])
  })

  test('include a certificate of the current issuer, after a rotation', async () => {
    await post('sys/mounts/rotated', { type: 'pki' })
    for (const name of ['2024', '2025', '2026']) {
      const issuer = { common_name: name, issuer_name: name, key_type: 'ec' }
      await post('rotated/issuers/generate/root/internal', issuer)
      await post(`rotated/roles/${name}`, { issuer_ref: name, key_type: 'ec' })
    }
    await server.api.call('DELETE', 'rotated/issuer/2024')
    await post('rotated/issuer/2025', { issuer_name: '2025', usage: 'read-only,crl-signing' })
    const { mount } = await read(server.rootToken)
    expect(mount('rotated/')?.probe?.text).toBe('used 1 of 3 roles, used 1 of 2 issuers')
  })

  test('fail when a stored secret or role is damaged', async () => {
    const { mount } = await read(server.rootToken)
    const damage = (key: string) => post(`sys/raw/logical/${key}`, { value: 'damaged' })
    await damage(`${mount('old/')?.id}/a`)
    const roles = `${mount('pki/')?.id}/role/`
    await damage(`${roles}${await list(server.api, `sys/raw/logical/${roles}`)}`)
    const { rows } = await read(server.rootToken)
    expect(rows['secrets-read']?.because).toMatch(/^1 secret in old\/ cannot be read: /)
    expect(rows['mounts-used']?.because).toMatch(/^the role .*web.* in pki\/ fails: /)
  })
})
