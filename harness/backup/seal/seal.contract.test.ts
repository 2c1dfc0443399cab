import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { createServer } from 'node:tls'
import { DisableKeyCommand, ScheduleKeyDeletionCommand } from '@aws-sdk/client-kms'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { type OneServer, startOneServer } from '../../../tests/support/one-server.ts'
import {
  buildLocalStackEnvironment,
  CREDENTIALS,
  createKmsClient,
  prepareAccount,
  REGION,
} from '../../cluster/aws/aws.ts'
import { resolveSiteNames } from '../../cluster/cluster.ts'
import { readSnapshot } from '../../cluster/snapshot/snapshot.ts'
import { listKeys } from '../../cluster/vault/api.ts'
import { createAuthority, issueCertificate } from '../../lib/certificates.ts'
import { HttpClient } from '../../lib/http.ts'
import { until } from '../../lib/until.ts'
import { Container, createContainer } from '../../sandbox/engine/containers.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { buildRunLabels, removeRun } from '../../sandbox/engine/sweep.ts'
import { resolveImages, resolveRelease } from '../../sandbox/images/images.ts'
import { startIsolatedServer } from '../isolated-server.ts'
import { isolateInContainers } from '../isolation/containers.ts'
import { RestoreFailed, restore } from '../restore.ts'
import { resolveSealAccess } from './seal.ts'

const engine = await connectEngine()
const folder = mkdtempSync(join(tmpdir(), 'seal-'))
const started = new AsyncDisposableStack()
started.defer(() => rmSync(folder, { recursive: true }))
afterAll(() => started.disposeAsync())

function fileWith(content: string | Buffer): string {
  const path = join(folder, randomBytes(4).toString('hex'))
  writeFileSync(path, content)
  return path
}

type Saved = { readonly path: string; readonly shares: string }

/** A snapshot with one secret, of a server that is gone afterwards. */
async function saveUnder(options: Parameters<typeof startOneServer>[0]): Promise<Saved> {
  await using server = await startOneServer(options)
  await server.enableKv2('secret')
  await server.api.call('POST', 'secret/data/a', { body: { data: { name: 'a' } } })
  const path = fileWith('')
  await server.save(path)
  return { path, shares: fileWith(server.shares.map((share) => share.reveal()).join('\n')) }
}

const configWith = (seal?: object): string =>
  JSON.stringify({
    disable_mlock: true,
    api_addr: 'http://127.0.0.1:8200',
    cluster_addr: 'http://127.0.0.1:8201',
    storage: { raft: { path: '/tmp' } },
    listener: { tcp: { tls_disable: true } },
    seal,
  })

async function testSnapshot(
  { path, shares }: Saved,
  seal?: object,
  env: NodeJS.ProcessEnv = {},
  more: readonly string[] = [],
) {
  const descriptor = openSync(shares, 'r')
  onTestFinished(() => closeSync(descriptor))
  const config = seal ? ['--vault-config', fileWith(configWith(seal))] : []
  const options = [...config, '--shares-fd', String(descriptor)]
  const out = mkdtempSync(join(folder, 'out-'))
  const { stdout, stderr, status } = await callDrill(
    ['snapshot', 'test', path, '--offline', '--max-age=36500d', '--out', out, ...options, ...more],
    env,
  )
  return { said: stdout + stderr, status }
}

test('a snapshot under key shares passes', async () => {
  const { said, status } = await testSnapshot(await saveUnder({}))
  expect(said).toContain('the server can reach no other host')
  expect(status, said).toBe(0)
})

describe('under the static seal of OpenBao', () => {
  const key = randomBytes(32)
  const sealWith = (current_key: string) => ({ static: { current_key_id: 'one', current_key } })
  let saved: Saved
  beforeAll(async () => {
    saved = await saveUnder({ product: 'openbao', seal: sealWith(key.toString('hex')) })
  })

  test('a snapshot passes with the key in a file', async () => {
    const { said, status } = await testSnapshot(saved, sealWith(`file://${fileWith(key)}`))
    expect(said).toContain('seal "static": current_key names a copy in memory')
    expect(status, said).toBe(0)
  })

  test('another release starts on the same data with the same key', async () => {
    const more = ['--upgrade-to', resolveRelease('openbao')]
    const { said, status } = await testSnapshot(saved, sealWith(key.toString('base64')), {}, more)
    expect(said).toContain('becomes leader with this data: a leader')
    expect(status, said).toBe(0)
  })

  test('another key is not blamed on the snapshot', async () => {
    const env = { OTHER_KEY: randomBytes(32).toString('base64') }
    const { said, status } = await testSnapshot(saved, sealWith('env://OTHER_KEY'), env)
    expect(said).toContain('Not tested, because the seal cannot decrypt the snapshot')
    expect(status).toBe(2)
  })
})

describe('under a transit seal', () => {
  let other: OneServer
  let saved: Saved
  const key = { mount_path: 'transit/', key_name: 'unseal' }
  const sealWith = (settings: object) => ({ transit: { ...key, ...settings } })
  const addressOf = ({ api }: OneServer) =>
    `http://${api.http.endpoint.host}:${api.http.endpoint.port}`
  const asRoot = () => ({ address: addressOf(other), token: other.rootToken.reveal() })

  /** It may do only what the documentation of the seal asks for. */
  async function newToken(): Promise<string> {
    const body = { policies: ['unseal'], period: '1h' }
    type Created = { auth: { client_token: string } }
    return (await other.api.call<Created>('POST', 'auth/token/create', { body })).auth.client_token
  }

  beforeAll(async () => {
    other = started.use(await startOneServer())
    await other.api.call('POST', 'sys/mounts/transit', { body: { type: 'transit' } })
    await other.api.call('POST', 'transit/keys/unseal')
    const policy = 'path "transit/+/unseal" { capabilities = ["update"] }'
    await other.api.call('PUT', 'sys/policies/acl/unseal', { body: { policy } })
    saved = await saveUnder({ seal: sealWith({ ...asRoot(), address: other.address }) })
  })

  test('a snapshot passes through TLS on loopback, and the token is not renewed', async () => {
    const authority = await createAuthority()
    const issued = await issueCertificate(authority, { names: ['localhost'], ips: [] })
    const { host, port } = other.api.http.endpoint
    const proxy = createServer({ cert: issued.cert, key: issued.key.reveal() }, (client) => {
      client
        .on('error', () => {})
        .pipe(connect(port, host))
        .pipe(client)
    }).listen(0, '127.0.0.1')
    onTestFinished(() => void proxy.close())
    await once(proxy, 'listening')
    const address = `https://localhost:${(proxy.address() as AddressInfo).port}`
    const token = await newToken()
    const seal = sealWith({ address, tls_ca_cert: fileWith(authority.ca) })

    const { said, status } = await testSnapshot(saved, seal, { VAULT_TOKEN: token })
    expect(said).toMatch(/✓ the server can reach only its seal \(localhost:\d+\)/)
    expect(said).toContain('with version 1 of a transit key')
    expect(said).toContain('token comes from VAULT_TOKEN')
    expect(status, said).toBe(0)
    const found = await other.api.call<{ data: object }>('POST', 'auth/token/lookup', {
      body: { token },
    })
    expect(found.data).not.toHaveProperty('last_renewal')
  })

  test('the server reaches one port, Docker has no token, and a revoked one is no finding', async () => {
    const token = await newToken()
    const { seal, ...snapshot } = await readSnapshot(Readable.from([readFileSync(saved.path)]))
    if (seal === undefined) throw new Error('the snapshot names no seal')
    const access = await resolveSealAccess(
      seal,
      configWith(sealWith({ address: other.address, token })),
    )
    const { vault, base } = await resolveImages(engine, ['vault', 'base'])
    const run = `seal-${randomBytes(3).toString('hex')}`
    onTestFinished(() => removeRun(engine.docker, run))
    const { signal } = new AbortController()
    const server = await startIsolatedServer(
      await isolateInContainers(engine, run, base),
      vault,
      access,
      signal,
    )

    const [netns, program] = ['netns', 'server'].map(
      (name) => new Container(engine.docker, `drill-${run}-${name}`),
    ) as [Container, Container]
    const { hostname } = new URL(other.address)
    const call = (port: number) =>
      netns.script(
        `python3 -c 'import socket; socket.create_connection(("${hostname}", ${port}), 3)'`,
      )
    await call(8200)
    await expect(call(8201)).rejects.toThrow('Connection refused')
    const onDisk = [await netns.raw.inspect(), await program.raw.inspect()]
    expect(JSON.stringify(onDisk)).not.toContain(token)

    // The upload waits at the pipe until the server has used the token for its initialization.
    const pipe = join(folder, 'pipe')
    execFileSync('mkfifo', [pipe])
    const restored = restore(server, pipe, { ...snapshot, seal }, []).catch((error) => error)
    await using upload = await open(pipe, 'w')
    await other.api.call('POST', 'auth/token/revoke', { body: { token } })
    await upload.writeFile(readFileSync(saved.path))
    await upload.close()
    expect(await restored).not.toBeInstanceOf(RestoreFailed)
    expect(String(await restored)).toContain('has expired')
  })

  test.each([
    ['a token that is refused', { token: 'expired' }, /status 403.* has expired/],
    ['a seal that is unreachable', { address: 'http://127.0.0.1:1' }, /unreachable: ECONNREFUSED/],
    ['a mount that is not there', { mount_path: 'other' }, /status 404/],
  ])('%s is not tested', async (_, settings, why) => {
    const { said, status } = await testSnapshot(saved, sealWith({ ...asRoot(), ...settings }))
    expect(said).toMatch(why)
    expect(status).toBe(2)
  })

  test('a key that does not exist fails, and is not created', async () => {
    const { said, status } = await testSnapshot(saved, sealWith({ ...asRoot(), key_name: 'gone' }))
    expect(await listKeys(other.api, 'transit/keys')).toEqual(['unseal'])
    expect(said).toMatch(/transit\/keys\/gone at \S+ does not exist/)
    expect(status).toBe(1)
  })

  test('a key version that no longer decrypts fails', async () => {
    await other.api.call('POST', 'transit/keys/unseal/rotate')
    const body = { min_decryption_version: 2 }
    await other.api.call('POST', 'transit/keys/unseal/config', { body })
    const { said, status } = await testSnapshot(saved, sealWith(asRoot()))
    expect(said).toContain('vault write transit/keys/unseal/config min_decryption_version=1')
    expect(status).toBe(1)
  })
})

describe('under AWS KMS', () => {
  let saved: Saved
  let url: string
  let KeyId: string
  const { accessKeyId, secretAccessKey } = CREDENTIALS
  const credentials = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey }
  const withoutStanza = (backup = saved) =>
    testSnapshot(backup, undefined, { ...credentials, AWS_ENDPOINT_URL: url })

  beforeAll(async () => {
    const { localstack } = await resolveImages(engine, ['localstack'])
    const run = `seal-${randomBytes(3).toString('hex')}`
    const aws = await createContainer(engine.docker, {
      name: `drill-${run}-aws`,
      image: localstack,
      env: buildLocalStackEnvironment({}),
      labels: buildRunLabels(run),
      network: { name: 'bridge' },
      publish: [4566],
    })
    await started.use(aws).start()
    const { host, port } = await aws.endpoint(4566)
    url = `http://${host}:${port}`
    const http = new HttpClient({ host, port })
    const health = { method: 'GET', path: '/_localstack/health', withinMs: 5000 }
    await until('LocalStack starts', () => http.send(health), { withinMs: 120_000 })
    KeyId = await prepareAccount(url, resolveSiteNames({}))
    const [network] = Object.values((await aws.raw.inspect()).NetworkSettings.Networks)
    const endpoint = `http://${network?.IPAddress}:4566`
    const awskms = { kms_key_id: KeyId, region: REGION, endpoint }
    saved = await saveUnder({ seal: { awskms }, env: credentials })
  })

  test('a snapshot passes without a stanza', async () => {
    const { said, status } = await withoutStanza()
    expect(status, said).toBe(0)
  })

  test('a snapshot passes with a stanza that names an alias', async () => {
    const kms_key_id = resolveSiteNames({}).kmsAlias
    const awskms = {
      kms_key_id,
      endpoint: url,
      access_key: accessKeyId,
      secret_key: secretAccessKey,
    }
    const { said, status } = await testSnapshot(saved, { awskms })
    expect(said).toContain('seal "awskms": region comes from the snapshot\n')
    expect(status, said).toBe(0)
  })

  test('a snapshot under another key than that of the stanza gets no key and no server', async () => {
    using kms = await createKmsClient(url, REGION)
    const kms_key_id = (await kms.createKey({})).KeyMetadata?.KeyId
    const awskms = {
      kms_key_id,
      endpoint: url,
      access_key: accessKeyId,
      secret_key: secretAccessKey,
    }
    const { said, status } = await testSnapshot(saved, { awskms })
    expect(said).toMatch(new RegExp(`, but your seal has ${kms_key_id}\\.\\s+Check who can write`))
    expect(said).not.toContain('Start an isolated server')
    expect(status).toBe(2)
  })

  test("a snapshot that only claims the user's key is refused", async () => {
    using kms = await createKmsClient(url, REGION)
    const own = (await kms.createKey({})).KeyMetadata?.Arn ?? ''
    const { seal = expect.fail() } = await readSnapshot(Readable.from([readFileSync(saved.path)]))
    const awskms = {
      kms_key_id: own,
      endpoint: url,
      access_key: accessKeyId,
      secret_key: secretAccessKey,
    }
    const access = resolveSealAccess({ ...seal, keyIds: [own] }, configWith({ awskms }))
    await expect(access).rejects.toThrow('another key has encrypted it')
  })

  test('a key that does not exist fails', async () => {
    const path = join(import.meta.dirname, '../../../fixtures/snapshots/vault-awskms.snap')
    const { said, status } = await withoutStanza({ ...saved, path })
    expect(said).toMatch(
      /does not exist\.\n {2}Check the account.*recovery keys cannot open this backup/,
    )
    expect(status).toBe(1)
  })

  test('a key that is disabled fails', async () => {
    using kms = await createKmsClient(url)
    await kms.send(new DisableKeyCommand({ KeyId }))
    const { said, status } = await withoutStanza()
    expect(said).toMatch(/is disabled.*\n {2}"aws kms enable-key --key-id arn:/)
    expect(status).toBe(1)
  })

  test('a key that is pending deletion fails, with the day and how to cancel', async () => {
    using kms = await createKmsClient(url)
    const { DeletionDate } = await kms.send(
      new ScheduleKeyDeletionCommand({ KeyId, PendingWindowInDays: 7 }),
    )
    const { said, status } = await withoutStanza()
    const day = DeletionDate?.toISOString().slice(0, 10)
    expect(said).toContain(`On ${day} (UTC), all backups under this key become useless`)
    expect(said).toMatch(/aws kms cancel-key-deletion --key-id arn:.* && aws kms enable-key/)
    expect(status).toBe(1)
  })
})
