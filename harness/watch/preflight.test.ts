import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createProxy } from 'node:http'
import { createServer } from 'node:https'
import { type AddressInfo, createConnection, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { createAuthority, issueCertificate } from '../lib/certificates.ts'
import { HttpClient } from '../lib/http.ts'
import { Clock } from '../lib/time.ts'
import { loadProject } from '../project/project.ts'
import { Recorder } from '../runner/recorder.ts'
import { resolveEndpoints } from './endpoints.ts'
import { preflight } from './preflight.ts'

/** The server of these tests requires a client certificate, and responds as no real one would. */

const folder = mkdtempSync(join(tmpdir(), 'preflight-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = await createAuthority()
const issued = await issueCertificate(authority, { names: ['vault.test'], ips: [] })
const tls = { ca: authority.ca, cert: issued.cert, key: issued.key.reveal() }

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

function setVariables(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
}

mkdirSync(join(folder, 'cas'))
beforeEach(() =>
  setVariables({
    VAULT_TOKEN: 'test',
    VAULT_CACERT: write('cas/ca.pem', tls.ca),
    VAULT_CLIENT_CERT: write('cert.pem', tls.cert),
    VAULT_CLIENT_KEY: write('key.pem', tls.key),
    VAULT_TLS_SERVER_NAME: 'vault.test',
  }),
)
afterEach(() => void vi.unstubAllEnvs())

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

function writeProject({ objectives: own, ...entry }: Readonly<Record<string, unknown>>) {
  const overrides = [{ target: 'own', ...(own as object) }]
  const objectives = { rto: '30min', rpo: '1h', failover: '15s', overrides }
  const clusters = { own: { path: 'apps/drill', ...entry } }
  return loadProject(write('vault-drill.yaml', stringify({ objectives, clusters })))
}

const ID = '0f8fad5b-d9cb-469f-a165-70867728950e'
const MOUNT = { type: 'kv', path: 'apps/', uuid: ID, options: { version: '2' } }
const TOKEN = {
  ttl: 0,
  creation_ttl: 0,
  creation_time: 0,
  explicit_max_ttl: 0,
  num_uses: 0,
  policies: ['root'],
}
/** The first key that is part of the method and the URL applies. */
type Responses = Record<string, readonly [status: number, body: unknown]>
const PERFORMANCE_STANDBY: Responses = {
  perfstandbyok: [200, { version: '1.21.0+ent', cluster_id: ID }],
  health: [473, {}],
  leader: [200, { ha_enabled: true, leader_address: 'https://a.test' }],
  lookup: [200, { data: TOKEN }],
  mounts: [200, { data: MOUNT }],
  apps: [200, { data: { created_time: '2026-01-01T00:00:00Z' } }],
}

async function serve(responses: Responses = {}, entry: object = {}) {
  const all = [...Object.entries(responses), ...Object.entries(PERFORMANCE_STANDBY)]
  const server = createServer({ ...tls, requestCert: true }, ({ method, url }, response) => {
    const [status, body] = all.find(([part]) => `${method} ${url}`.includes(part))?.[1] ?? [404, {}]
    response.writeHead(status, { location: 'https://127.0.0.1:1/CANARY' }).end(JSON.stringify(body))
  })
  return writeProject({ address: `https://127.0.0.1:${await listen(server)}`, ...entry })
}

const REQUEST = { expects: 'failover', perSecond: 2, forMs: 60_000, out: folder } as const

test("a watch starts on a performance standby, with the CLI's settings and the cluster's limit", async () => {
  setVariables({ VAULT_CACERT: '', BAO_CAPATH: join(folder, 'cas'), VAULT_NAMESPACE: 'team/' })
  const project = await serve({}, { objectives: { failover: '200ms' } })
  const watched = await preflight('own', project, REQUEST)
  expect(watched.folder.mount).toBe('team/apps/')
  expect(watched.objectives[0]).toMatchObject({ id: 'failover', withinMs: 200 })
  expect(watched.warnings.join()).toMatch(/root token.*raise --rate/)
})

test.each<[Record<string, string>, string]>([
  [{ VAULT_CLIENT_CERT: '', VAULT_CLIENT_KEY: '' }, 'requires a client certificate'],
  [{ VAULT_CLIENT_KEY: '' }, 'its unencrypted key'],
  [{ VAULT_TLS_SERVER_NAME: '' }, 'set VAULT_TLS_SERVER_NAME'],
  [{ VAULT_CACERT: '', VAULT_SKIP_VERIFY: 'true' }, 'VAULT_SKIP_VERIFY is ignored'],
  [{ BAO_CACERT: 'other.pem' }, 'VAULT_CACERT and BAO_CACERT differ'],
  [{ VAULT_NAMESPACE: '../sys' }, 'VAULT_NAMESPACE cannot be used'],
  [{ VAULT_PROXY_ADDR: 'socks5://127.0.0.1:1' }, 'must be an http or https URL'],
])('the settings %j are refused', async (variables, message) => {
  setVariables(variables)
  await expect(preflight('own', await serve(), REQUEST)).rejects.toThrow(message)
})

test.each<[string, Responses, object?]>([
  ['not below the mount', { mounts: [200, { data: { ...MOUNT, path: 'CANARY/' } }] }],
  ['Redirects are not followed', { mounts: [307, {}] }],
  ['returned 500', { mounts: [500, { errors: ['CANARY'] }] }],
  ['too large', { mounts: [200, 'CANARY'.repeat(1e6)] }],
  ['is not valid', { perfstandbyok: [200, { version: '2.0.1', cluster_id: 'CANARY' }] }],
  ['no server could confirm', { leader: [200, { ha_enabled: true }] }],
  ['expires in 12 s', { lookup: [200, { data: { ...TOKEN, ttl: 12, creation_ttl: 12 } }] }],
  [
    'a and b have the same address',
    {},
    { nodes: { a: 'https://a.test', b: 'https://A.test:443' } },
  ],
  [
    'deletes each version after 59 s',
    {
      'POST /v1/apps': [
        200,
        { data: { created_time: '2026-01-01T00:00:00Z', deletion_time: '2026-01-01T00:00:59Z' } },
      ],
    },
  ],
  ['gone does not serve', {}, { nodes: { gone: 'https://127.0.0.1:1' } }],
  ['is informational', {}, { objectives: { failover: { limit: '1s', informational: true } } }],
])('a watch is refused with "%s"', async (expected, responses, entry = {}) => {
  const project = await serve(responses, entry)
  const { message } = await preflight('own', project, REQUEST).catch((error) => error)
  expect(message).toContain(expected)
  expect(message).toMatch(/vault-drill.yaml:\d/)
  expect(message).not.toContain('CANARY')
})

test('a watch starts although a standby does not have its test secret yet', async () => {
  const project = await serve({ 'GET /v1/apps/data': [404, { errors: [] }] })
  await expect(preflight('own', project, REQUEST)).resolves.toBeDefined()
})

test('a watch is refused if its record cannot be written', async () => {
  const out = join(folder, 'cert.pem', 'reports')
  await expect(preflight('own', await serve(), { ...REQUEST, out })).rejects.toThrow('--out')
})

test('probes use the proxy and the certificate, and record no text of the server', async () => {
  let tunnels = 0
  const proxy = createProxy().on('connect', ({ url = '' }, socket) => {
    tunnels++
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    const onward = createConnection(Number(url.split(':')[1]), '127.0.0.1')
    for (const each of [socket, onward]) each.on('error', () => {})
    socket.pipe(onward).pipe(socket)
  })
  setVariables({ VAULT_PROXY_ADDR: `http://127.0.0.1:${await listen(proxy)}` })
  const secret = { data: { data: { password: 'CANARY' }, metadata: { version: 1 } } }
  const project = await serve({
    secret: [200, { ...secret, errors: ['CANARY permission denied'] }],
  })
  const { endpoint } = resolveEndpoints('own', project)
  const [clock, http] = [new Clock(), new HttpClient(endpoint)]
  const recorder = new Recorder(folder, clock, { path: 'secret/data/', token: () => 'test' })
  const request = { client: 'watch', lane: 'write', key: 'a', via: 'balancer', due: 0 } as const
  const written = await recorder.send(http, { ...request, f: 'write' }, 60_000)
  const health = await recorder.send(http, { ...request, f: 'health' }, 60_000)
  const read = await recorder.send(http, { ...request, lane: 'read', f: 'read' }, 60_000)
  recorder.close()
  expect([written.error, health.outcome]).toEqual(['HTTP 200, permission denied', 'unknown'])
  const history = readFileSync(join(folder, 'history.jsonl'), 'utf8')
  expect(tunnels).toBeGreaterThan(0)
  expect(read.outcome).toBe('ok')
  expect(history).not.toContain('CANARY')
})

test.each([
  ['vault.corp.test', '', true],
  ['vault.corp.test', 'other.test, corp.test', false],
  ['vault.notcorp.test', 'corp.test', true],
  ['10.1.2.3', '10.0.0.0/8', false],
  ['127.0.0.1', '', false],
])('%s with NO_PROXY=%s uses HTTPS_PROXY: %s', (host, NO_PROXY, isProxied) => {
  const env = { HTTPS_PROXY: 'proxy.test:3128', NO_PROXY }
  const { endpoint } = resolveEndpoints('own', writeProject({ address: `https://${host}` }), env)
  expect(endpoint.proxy).toBe(isProxied ? 'http://proxy.test:3128/' : undefined)
})
