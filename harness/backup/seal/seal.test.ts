import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest'
import { resolveSealAccess, withoutSealSecrets } from './seal.ts'

const folder = mkdtempSync(join(tmpdir(), 'seal-'))
afterAll(() => rmSync(folder, { recursive: true }))
beforeEach(() => {
  const ofSeals = Object.keys(process.env).filter((name) => /^(VAULT|BAO|AZURE|GOOGLE)_/.test(name))
  for (const name of ofSeals) vi.stubEnv(name, undefined)
})
afterEach(() => void vi.unstubAllEnvs())

function fileWith(name: string, content: string): string {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

async function accessTo(type: string, config: string) {
  const access = await resolveSealAccess({ type, shares: 5, threshold: 3, keyIds: ['v1'] }, config)
  if (access === undefined) throw new Error('it is no auto-unseal')
  const hosts = access.routes.map(({ url, port }) => `${url.hostname}:${port}`)
  return { ...access, hosts, secrets: access.secrets.map((secret) => secret.reveal()) }
}

const transit = (settings: string) =>
  `seal "transit" {\n key_name = "k"\n mount_path = "transit/"\n ${settings}\n}\n`

test('a stanza is passed on as written, and wins over the environment', async () => {
  vi.stubEnv('VAULT_TOKEN', 'of-the-shell')
  const config = transit('address = "https://a.example:8200" token = "written" priority = 1')
  const { settings, hosts, secrets, replacements } = await accessTo('transit', config)
  expect(settings).toEqual({
    key_name: 'k',
    mount_path: 'transit/',
    address: 'https://a.example:8200',
    token: 'written',
    priority: '1',
    disable_renewal: 'true',
  })
  expect(hosts).toEqual(['a.example:8200'])
  expect(secrets).toEqual(['written'])
  expect(replacements).toEqual([expect.stringMatching(/^disable_renewal /)])
})

test("a seal at the server's own address gets another port", async () => {
  const { settings, routes } = await accessTo(
    'transit',
    transit('address = "http://127.0.0.1:8200"'),
  )
  expect(settings.address).toBe('http://127.0.0.1:18200')
  expect(routes).toMatchObject([{ port: 8200, portInside: 18200 }])
})

test('a disabled stanza is used only where its type has no other', async () => {
  const old = transit('address = "https://old" disabled = "true"')
  const both = await accessTo('transit', old + transit('address = "https://new"'))
  expect(both.hosts).toEqual(['new:443'])
  const { hosts, settings } = await accessTo('transit', `seal "awskms" {}\n${old}`)
  expect(hosts).toEqual(['old:443'])
  expect(settings).not.toHaveProperty('disabled')
})

test('Azure gets its secret from the environment, and reaches its vault and the login', async () => {
  vi.stubEnv('AZURE_CLIENT_SECRET', 'hidden')
  const config =
    'seal "azurekeyvault" { vault_name = "v" key_name = "k" tenant_id = "t" client_id = "c" }'
  const { hosts, secrets, replacements, env } = await accessTo('azurekeyvault', config)
  expect(hosts).toEqual(['v.vault.azure.net:443', 'login.microsoftonline.com:443'])
  expect(secrets).toEqual(['hidden'])
  expect(JSON.stringify([replacements, env])).not.toContain('hidden')
})

test('GCP gets a copy of its key file', async () => {
  vi.stubEnv('GOOGLE_APPLICATION_CREDENTIALS', fileWith('account.json', 'hidden'))
  const config = 'seal "gcpckms" { project = "p" key_ring = "r" crypto_key = "k" }'
  const { settings, files, secrets } = await accessTo('gcpckms', config)
  expect(files).toEqual([{ path: settings.credentials, content: Buffer.from('hidden') }])
  expect(secrets).toEqual(['hidden'])
})

test('OCI gets copies of its configuration and of the key that this names', async () => {
  vi.stubEnv('OCI_CONFIG_FILE', fileWith('oci', `key_file = ${fileWith('key.pem', 'hidden')}\n`))
  const config =
    'seal "ocikms" { key_id = "k" crypto_endpoint = "https://c" management_endpoint = "https://m" }'
  const { hosts, files, env } = await accessTo('ocikms', config)
  const [key, copy] = files
  expect(hosts).toEqual(['c:443', 'm:443'])
  expect(String(key?.content)).toBe('hidden')
  expect(copy).toEqual({
    path: env?.OCI_CONFIG_FILE,
    content: Buffer.from(`key_file = ${key?.path}\n`),
  })
})

test.each([
  ['pkcs11', '', /can use only shamir, awskms, transit/],
  ['transit', transit(''), /address .* is missing: .*--vault-config FILE, or set VAULT_ADDR/],
  ['transit', transit('address = "unix:///agent"'), /must be an HTTP URL/],
  ['static', 'seal "static" { current_key = "env://BAO_NONE" }', /needs the variable BAO_NONE/],
  [
    'static',
    'seal "static" { current_key = "file:///none" }',
    /current_key .* cannot be read: .ENOENT/,
  ],
])('%s with %j is refused with the way out', async (type, config, why) => {
  await expect(accessTo(type, config)).rejects.toThrow(why)
})

test('a configuration for a disk has no secret of a seal', () => {
  const config = (token: string, key: string) =>
    `${transit(`token = "${token}"`)}seal "static" { current_key = "${key}" previous_key = "env://OLD" }`
  expect(withoutSealSecrets(config('hvs.xy', '/b+Z=='))).toBe(config('aaaaaa', 'aaaa=='))
})

test.each([
  'arn:aws:kms:a.example/:000000000000:key/a',
  'file:///etc/passwd',
  'a; id',
  '--profile',
])('the KMS key %s of a snapshot is refused', async (keyId) => {
  const seal = { type: 'awskms', shares: 5, threshold: 3, keyIds: [keyId] }
  const config = 'seal "awskms" { endpoint = "http://127.0.0.1:1" access_key = "a" }'
  await expect(resolveSealAccess(seal, config)).rejects.toThrow('names no valid KMS key')
})

test('a seal that is named like a property of every object is unknown', async () => {
  await expect(accessTo('constructor', '')).rejects.toThrow('can use only shamir')
})
