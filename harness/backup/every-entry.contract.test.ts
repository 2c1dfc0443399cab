import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { damageEntry, listStorageKeys } from '../../tests/support/damaged-entry.ts'
import { type OneServer, startOneServer } from '../../tests/support/one-server.ts'
import { runShell } from '../../tests/support/run-shell.ts'
import type { Product } from '../spec/product.ts'
import { ask } from './requests.ts'

const root = mkdtempSync(join(tmpdir(), 'every-entry-'))
afterAll(() => rmSync(root, { recursive: true }))

const ONE_SHARE = { shares: 1, threshold: 1 }
const PRODUCTS = ['vault', 'openbao'] as const

/** Tests a snapshot as the newest one of the location `name`, after its earlier tests. */
async function testAs(name: string, snapshot: Buffer, { shares }: OneServer, options = '') {
  const folder = join(root, name)
  mkdirSync(join(folder, 'backups'), { recursive: true })
  writeFileSync(join(folder, 'backups/latest.snap'), snapshot)
  writeFileSync(join(folder, 'key'), shares[0]?.reveal() ?? '')
  const command = `vault-drill snapshot test backups --shares-fd 0 ${options} < key`
  const { status, printed } = await runShell(command, folder, { limitMinutes: 2 })
  const result = printed.slice(printed.search(/^(PASSED|FAILED|INCONCLUSIVE|ERROR)/m))
  const record = readFileSync(join(folder, 'reports/latest/snapshot-test/events.jsonl'), 'utf8')
  return { status, result: result.replaceAll(/\n +(?![ ✓✗?])/g, ' '), record }
}

async function save(server: OneServer): Promise<Buffer> {
  const path = join(root, `${server.container.name}.snap`)
  await server.save(path)
  return readFileSync(path)
}

const ROLE = { allowed_domains: 'example.com', allow_subdomains: true, key_type: 'ec' }

/** Starts a server with the data of a small team. */
async function startSite(product: Product): Promise<OneServer> {
  const server = await startOneServer({ product, keyShares: ONE_SHARE })
  const post = (path: string, body: object = {}) => ask(server.api, path, body)
  await server.enableKv2('secret')
  for (const type of ['transit', 'pki', 'ssh']) await post(`sys/mounts/${type}`, { type })
  for (const type of ['approle', 'userpass']) await post(`sys/auth/${type}`, { type })
  await post('sys/policies/acl/shop', { policy: 'path "secret/*" { capabilities = ["read"] }' })
  for (let i = 0; i < 10; i++) {
    for (const a of ['old', 'new']) await post(`secret/data/s${i}`, { data: { a } })
    await post(`auth/userpass/users/private-${i}`, { password: 'example', token_ttl: '2s' })
  }
  await post('auth/approle/role/shop', { secret_id_ttl: '2s', token_ttl: '1h' })
  await post('transit/keys/private-orders', { auto_rotate_period: '1h' })
  await post('transit/keys/releases', { type: 'ed25519' })
  await post('transit/keys/digests', { type: 'hmac', key_size: 32 })
  await post('pki/root/generate/internal', { common_name: 'ca', key_type: 'ec', ttl: '700h' })
  await post('pki/roles/web', ROLE)
  await post('pki/roles/any', { ...ROLE, key_type: 'any' })
  await post('pki/roles/own', {
    allowed_domains: '{{identity.entity.name}}',
    allow_localhost: false,
  })
  await post('sys/mounts/constrained', { type: 'pki' })
  await post('constrained/root/generate/internal', {
    common_name: 'constrained ca',
    key_type: 'ec',
    ttl: '700h',
    permitted_dns_domains: 'example.com',
  })
  await post('constrained/roles/web', { ...ROLE, allowed_domains: 'other.test,example.com' })
  await post('identity/group', { name: 'shop', policies: 'shop' })
  return server
}

/** One day of ordinary use. What has a TTL of 2 s has expired by the next one. */
async function useForADay({ api }: OneServer, day: number): Promise<void> {
  const post = <T>(path: string, body: object = {}) => ask<T>(api, path, body)
  type Issued = { serial_number: string }
  const issue = (ttl: string) =>
    post<Issued>('pki/issue/web', { common_name: 'a.example.com', ttl })
  const { role_id } = await ask<{ role_id: string }>(api, 'auth/approle/role/shop/role-id')
  for (let i = 0; i < (day % 3 === 0 ? 10 : 1); i++) {
    await post(`auth/userpass/login/private-${i}`, { password: 'example' })
    const { secret_id } = await post<{ secret_id: string }>('auth/approle/role/shop/secret-id')
    await post('auth/approle/login', { role_id, secret_id })
    await post(`secret/data/s${i}`, { data: { day } })
    await issue('2s')
  }
  const { serial_number } = await issue('200h')
  if (day % 2 === 0) await post('pki/revoke', { serial_number })
  for (const key of ['private-orders', 'releases', 'digests'])
    await post(`transit/keys/${key}/rotate`)
  if (day === 4) await post('sys/rotate')
  if (day === 5) {
    await post('pki/root/rotate/internal', { common_name: 'ca 2', key_type: 'ec', ttl: '700h' })
    await post('pki/root/replace', { default: 'next' })
  }
  if (day % 3 !== 1) return
  await post('pki/tidy', { tidy_cert_store: true, tidy_revoked_certs: true, safety_buffer: '1s' })
  await post('auth/approle/tidy/secret-id')
  await post('auth/token/tidy')
}

describe.concurrent.for(PRODUCTS)('on %s', (product) => {
  test('ten daily snapshots of ordinary use pass, and leave nothing unchecked', async ({
    expect,
  }) => {
    await using server = await startSite(product)
    for (let day = 0; day < 10; day++) {
      await useForADay(server, day)
      const { status, result } = await testAs(`${product}-daily`, await save(server), server)
      expect(status, result).toBe(0)
      expect(result).toContain(day === 0 ? 'no earlier test' : 'compared with the test')
      expect(result).toContain('pki/ (used 2 of 3 roles')
      expect(result).toContain('constrained/ (used 1 of 1 role')
      expect(result).not.toMatch(/not (fully )?(checked|read)/)
    }
  })

  test('what worked must still work, until the change is accepted', async ({ expect }) => {
    await using server = await startSite(product)
    const post = (path: string, body: object = {}) => ask(server.api, path, body)
    const run = async (options = '') =>
      testAs(`${product}-keys`, await save(server), server, options)
    await post('transit/keys/private-orders/rotate')
    expect(await run()).toMatchObject({ status: 0 })
    await post('transit/keys/private-orders/config', { min_decryption_version: 2 })
    await post('transit/keys/digests/config', { deletion_allowed: true })
    await server.api.call('DELETE', 'transit/keys/digests')
    await post('transit/keys/digests', { type: 'hmac', key_size: 32 })
    await post('pki/roles/web', { ...ROLE, issuer_ref: 'none' })
    const { status, result, record } = await run()
    expect(status).toBe(1)
    expect(result).toContain('the key private-orders in transit/ has lost version 1')
    expect(result).toContain('the key digests in transit/ has other key material in version 1')
    expect(result).toContain('the role web in pki/ no longer works (its issuer does not exist)')
    expect(record).not.toMatch(/private-|vault:v\d|BEGIN/)
    expect(await run('--accept reports/latest')).toMatchObject({ status: 0 })
  })
})

/** The server replaces these before it reads them, or does not encrypt them with its keyring. */
const NOT_DATA = /^core\/(lock|leader\/.*|seal-config|seal-gen-info|hsm\/.*|cluster\/local\/.*)$/

describe.for(PRODUCTS)('a flipped bit on %s', (product) => {
  let server: OneServer
  let snapshot: Buffer
  beforeAll(async () => {
    await using site = await startSite(product)
    await ask(site.api, 'pki/issue/web', { common_name: 'a.example.com', ttl: '200h' })
    await ask(site.api, 'auth/token/create', { policies: ['shop'], ttl: '200h' })
    server = site
    snapshot = await save(site)
  })

  // The storage keys are sorted by random UUIDs, so the seed fixes only their positions.
  const draw = (seed: string) => hash('sha256', seed, 'buffer').readUInt32BE() / 2 ** 32
  const seeds = Array.from({ length: 10 }, (_, i) => `${product} ${i}`)

  test.concurrent.for(seeds)('is found in the entry of the seed "%s"', async (seed, { expect }) => {
    const keys = listStorageKeys(snapshot).filter((key) => !NOT_DATA.test(key))
    const key = keys[Math.floor(draw(seed) * keys.length)] ?? ''
    const damaged = damageEntry(snapshot, key, draw(`${seed} byte`))
    const { status, result, record } = await testAs(seed, damaged, server)
    expect(status, `${key}\n${result}`).toBe(1)
    expect(result, key).toMatch(/1 of \d+ stored entries is damaged|The server |The keyring /)
    expect(record).not.toContain('private-')
  })
})

test('a namespace with its own seal is named, and hides no damage elsewhere', async () => {
  await using server = await startOneServer({ product: 'openbao', keyShares: ONE_SHARE })
  const post = <T>(path: string, body: object) => ask<T>(server.api, path, body)
  const seal = 'seal "shamir" {\nshares = 3\nthreshold = 2\n}'
  const { key_shares } = await post<{ key_shares: string[] }>('sys/namespaces/tenant', { seal })
  for (const key of key_shares.slice(0, 2)) await post('sys/namespaces/tenant/unseal', { key })
  await post('tenant/sys/namespaces/app', {})
  for (const namespace of ['', 'tenant/', 'tenant/app/']) {
    await post(`${namespace}sys/mounts/kv`, { type: 'kv' })
    await post(`${namespace}kv/a`, { a: 'b' })
  }
  const snapshot = await save(server)
  const { status, result } = await testAs('sealed', snapshot, server)
  expect(status, result).toBe(0)
  expect(result).toMatch(
    /namespace tenant\/ is sealed.* a restore also needs 2 of its 3 key shares/s,
  )
  const key = listStorageKeys(snapshot).find((each) => /^logical\/.*\/a$/.test(each)) ?? ''
  const damaged = await testAs('sealed-damaged', damageEntry(snapshot, key), server)
  expect(damaged.result).toContain('kv/: the secret a cannot be decrypted')
})
