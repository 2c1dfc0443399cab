import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { Agent, createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { inspect, promisify } from 'node:util'
import nodeVault from 'node-vault'
import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { getErrorMessage, isBug } from '../../lib/error-message.ts'
import { HttpClient } from '../../lib/http.ts'
import { Secret } from '../../lib/secret.ts'
import { collectRequests, VaultApi } from './api.ts'

type Schema = {
  readonly type?: string
  readonly items?: Schema
  readonly properties?: Readonly<Record<string, Schema>>
}
type Command = { readonly path: string; readonly schema?: Readonly<Record<string, Schema>> }

/** The library's types omit many of its members, such as `namespace` and `commands`. */
// biome-ignore lint/suspicious/noExplicitAny: the test calls each member by its name
type Client = Record<string, any>
type Use = (vault: Client) => unknown
type Reply = readonly [status: number, body: unknown]

const ROOT = 'the-root-token'
const LOGIN: Reply = [200, { auth: { client_token: 'shop' }, data: { ttl: 60 } }]
const REPLIES: Readonly<Record<string, Reply>> = {
  'a token': LOGIN,
  'no content': [204, ''],
  'a text': [200, '-----BEGIN CERTIFICATE-----'],
  'status 202': [202, { warnings: ['later'] }],
  'a refusal': [403, { errors: ['permission denied', 'invalid token'] }],
  'a deleted secret': [404, { data: { metadata: { version: 2 } } }],
  'the health of a standby': [429, { standby: true }],
  'the page of a load balancer': [503, '<h1>Service Unavailable</h1>'],
}

let reply = LOGIN
let requests: { readonly url: string; readonly headers: object }[] = []

const server = createServer(respond).listen(0, '127.0.0.1')
// Node's parser does not know the method LIST.
server.on('clientError', (error: Error & { rawPacket?: Buffer }, socket) => {
  const [first = '', ...lines] = String(error.rawPacket).trim().split('\r\n')
  const headers = lines.map((line) => line.split(': '))
  record(first, Object.fromEntries(headers.map(([name, value]) => [name?.toLowerCase(), value])))
  socket.end(`HTTP/1.1 ${reply[0]} X\r\nConnection: close\r\n\r\n${formatBody()}`)
})
await once(server, 'listening')
const { port } = server.address() as AddressInfo
const endpoint = `http://127.0.0.1:${port}`
const http = new HttpClient({ host: '127.0.0.1', port })
const api = new VaultApi('balancer', http, new Secret(ROOT))

async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url = '', headers } = request
  record(url, headers, { method, body: await text(request) })
  const [, status, location = ''] = /redirect\/(\d+)\/(.*)/.exec(url) ?? []
  if (status !== undefined) response.writeHead(Number(status), { location }).end()
  else if (url.endsWith('reset')) request.socket.destroy()
  else if (url.endsWith('slow')) setTimeout(() => response.end('{}'), 100)
  else if (!url.endsWith('silent')) response.writeHead(reply[0]).end(formatBody())
}

/** Only these two headers differ: we do not claim to be axios, and ask for no compression. */
function record(url: string, headers: object, more: object = {}): void {
  const compared = { ...headers, 'user-agent': undefined, 'accept-encoding': undefined }
  requests.push({ url, headers: compared, ...more })
}

const formatBody = () => (typeof reply[1] === 'string' ? reply[1] : JSON.stringify(reply[1]))

beforeEach(() => {
  reply = LOGIN
  requests = []
  // The plain client must not see the developer's shell either.
  for (const name of ['VAULT_NAMESPACE', 'VAULT_PREFIX']) vi.stubEnv(name, undefined)
  for (const name of ['no_proxy', 'npm_config_no_proxy']) vi.stubEnv(name, '*')
  return () => void vi.unstubAllEnvs()
})

afterAll(() => {
  http.close()
  server.close().closeAllConnections()
})

/** Returns all that a caller and the server can see of a use. */
async function observe(vault: Client, use: Use) {
  requests = []
  const outcome = await Promise.try(use, vault).then(
    (result) => ({ result }),
    ({ name, message, code, response, isAxiosError, isSent }) =>
      isAxiosError || isSent !== undefined ? { code } : { name, message, code, response },
  )
  return { requests, outcome, token: vault.token }
}

async function compare(use: Use) {
  const theirs = await observe(nodeVault({ endpoint, token: ROOT }), use)
  expect(await observe(api.verbs(), use)).toEqual(theirs)
  return theirs
}

/** Gives each parameter of a command a value. */
function buildArguments({ path, schema = {} }: Command): object {
  const inPath = [...path.matchAll(/\{\{[#^]?(\w+)/g)].map(([, name]) => [name, {}] as const)
  const inSchema = Object.entries({ ...schema.req?.properties, ...schema.query?.properties })
  const all: (readonly [unknown, Schema])[] = [...inPath, ...inSchema]
  return Object.fromEntries(all.map(([name, schema]) => [name, buildValue(schema)]))
}

function buildValue({ type = '', items = {} }: Schema): unknown {
  if (type === 'array') return [buildValue(items)]
  // The text needs escaping in a path and in a query.
  return { boolean: true, integer: 1, object: { a: 1 } }[type] ?? 'a/b ü'
}

const { commands } = nodeVault() as Client

test.for(Object.entries<Command>(commands))(
  'the command %s sends, returns and throws the same as in node-vault',
  async ([name, command]) => {
    const seen = [await compare((vault) => vault[name]())]
    for (reply of Object.values(REPLIES)) {
      seen.push(await compare((vault) => vault[name](buildArguments(command))))
    }
    // Equal errors of the validation would prove little.
    expect(seen.flatMap((each) => each.requests)).not.toEqual([])
  },
)

describe.for(['read', 'list', 'write', 'update', 'delete', 'help'])('%s()', (name) => {
  test.for(Object.entries(REPLIES))('handles %s as node-vault does', async ([, each]) => {
    reply = each
    const { requests } = await compare((vault) => vault[name]('secret/a b/ü', { data: { a: 1 } }))
    expect(requests).toHaveLength(1)
  })
})

const withFields = (fields: object) => (vault: Client) => Object.assign(vault, fields).list('a')
const withOptions = (options: object) => (vault: Client) => vault.write('a', {}, options)
const withBody = (body: unknown) => (vault: Client) => vault.write('a', body)

test.for<readonly [string, Use]>([
  [
    'a read after a login',
    (vault) => vault.approleLogin({ role_id: 'a' }).then(() => vault.read('a')),
  ],
  ['a read after tokenCreate()', (vault) => vault.tokenCreate().then(() => vault.read('a'))],
  [
    'a read after a login by write()',
    (vault) => vault.write('auth/a/login', {}).then(() => vault.read('a')),
  ],
  ['an assigned token', withFields({ token: 'shop' })],
  ['a token with a line break', withFields({ token: 'shop\n' })],
  ['an empty token', withFields({ token: '' })],
  ['a removed token', withFields({ token: undefined })],
  ['a namespace', withFields({ namespace: 'team' })],
  ['a path prefix', withFields({ pathPrefix: '/team' })],
  ['another API version', withFields({ apiVersion: 'v2' })],
  ['a path in the endpoint', withFields({ endpoint: `${endpoint}/vault` })],
  ['noCustomHTTPVerbs', withFields({ noCustomHTTPVerbs: true })],
  ['a header', withOptions({ headers: { 'X-Vault-Wrap-TTL': 60, 'X-Unset': undefined } })],
  ['a token in a header', withOptions({ headers: { 'X-Vault-Token': 'shop' } })],
  ['a token in a lower-case header', withOptions({ headers: { 'x-vault-token': 'shop' } })],
  ['options that node-vault ignores', withOptions({ qs: { version: 1 }, proxy: 'http://a' })],
  [
    'the options of a command',
    (vault) => vault.mounts({ requestOptions: { headers: { a: 'b' } } }),
  ],
  ['no body', withBody(undefined)],
  ['null as the body', withBody(null)],
  ['a text as the body', withBody('{}')],
  ['an array as the body', withBody([1, new Date(0)])],
  ['a Buffer as the body', withBody(Buffer.from('snapshot'))],
  ['a query', (vault) => vault.read('secret/data/a?version=1#b')],
  ['dots and a percent sign in a path', (vault) => vault.read('a/../b/100%/%2F')],
  ['request()', (vault) => vault.request({ method: 'put', path: '/a', json: { a: 1 } })],
  ['request() without a method', (vault) => vault.request({ path: '/a' })],
  [
    'a generated command',
    (vault) => {
      vault.generateFunction('own', { method: 'PUT', path: '/own/{{name}}' })
      return vault.own({ name: 'a' })
    },
  ],
  [
    'a token renewal',
    async (vault) => {
      await vault.startTokenRenewal({ ttl: 1 })
      return once(vault as never, 'token:renewed')
    },
  ],
  ...[301, 302, 303, 307, 308].flatMap((status): (readonly [string, Use])[] => [
    [`a read that gets ${status}`, (vault) => vault.read(`redirect/${status}//v1/a`)],
    [`a write that gets ${status}`, (vault) => vault.write(`redirect/${status}//v1/a`, { a: 1 })],
    [`a delete that gets ${status}`, (vault) => vault.delete(`redirect/${status}//v1/a`)],
  ]),
  ['a timeout', (vault) => vault.read('silent', { timeout: 300 })],
  ['a connection that is reset', (vault) => vault.read('reset')],
])('ours and node-vault agree on %s', async ([, use]) => {
  await compare(use)
})

test.for<readonly [string, Use, string]>([
  ['another endpoint', withFields({ endpoint: 'http://127.0.0.1:1' }), 'cannot be changed'],
  ['a client certificate', withOptions({ cert: 'PEM' }), '"cert" is not supported'],
  ['an agent', withOptions({ httpAgent: new Agent() }), '"httpAgent" is not supported'],
  ['a stream as the body', withBody(Readable.from([])), 'must be a plain object'],
])('%s is refused as a mistake of the code', async ([, use, message]) => {
  const error = await Promise.try(use, api.verbs()).catch((thrown) => thrown)
  expect(getErrorMessage(error)).toContain(message)
  expect(isBug(error)).toBe(true)
  expect(requests).toEqual([])
})

test('a redirect to another address is not followed', async () => {
  const read = api.verbs().read(`redirect/307/http://localhost:${port}/v1/a`)
  await expect(read).rejects.toMatchObject({ response: { statusCode: 307 } })
  expect(requests).toHaveLength(1)
})

test('a request has a default timeout, and its own timeout replaces that', async () => {
  const vault = api.verbs({ withinMs: 20 })
  await expect(vault.read('silent')).rejects.toThrow('no response within 20 ms')
  expect(await vault.read('slow', { timeout: 0 })).toEqual({})
})

test('an abort ends a request with its reason', async () => {
  const [stop, reason] = [new AbortController(), new Error('the run was stopped')]
  const read = api.verbs({ signal: stop.signal }).read('silent')
  stop.abort(reason)
  await expect(read).rejects.toBe(reason)
})

test('our message of an error names the request', async () => {
  reply = [404, { errors: [] }]
  const message = await api.verbs().read('shop/db').catch(getErrorMessage)
  expect(message).toBe('balancer returned 404 for GET shop/db: no such path, or no data at it')
})

test.for(['refused', 'reset'])(
  'a %s request shows neither its token nor its body',
  async (path) => {
    reply = [403, { errors: ['permission denied'] }]
    const vault = api.verbs()
    const error = await vault.write(path, { password: 'CANARY' }).catch((thrown) => thrown)
    expect(error).toBeInstanceOf(Error)
    const shown = inspect([vault, error], { depth: null }) + JSON.stringify([vault, error])
    expect(shown).not.toMatch(new RegExp(`${ROOT}|CANARY`))
  },
)

test.for<readonly [string, Use]>([
  ['write a b/ü', (vault) => vault.update('a b/ü?c=d', {})],
  ['delete sys/policy/a/b', (vault) => vault.removePolicy({ name: 'a/b' })],
  ['list team/app/a', withFields({ namespace: '/team/app/' })],
  ['list a', withFields({ noCustomHTTPVerbs: true })],
  ['read a', (vault) => vault.read('a?list=false')],
])('a request is collected as "%s", as in the audit log', async ([name, use]) => {
  const names = new Set<string>()
  await collectRequests(names, () => use(api.verbs()))
  expect([...names]).toEqual([name])
})

// Some libraries read their variables when they are loaded, so this needs a new process.
test("nothing of the user's shell reaches a client", async () => {
  const from = (path: string) => JSON.stringify(new URL(path, import.meta.url))
  const program = `
    import { HttpClient } from ${from('../../lib/http.ts')}
    import { VaultApi } from ${from('./api.ts')}
    const http = new HttpClient({ host: '127.0.0.1', port: ${port} }, { keepAlive: false })
    await new VaultApi('balancer', http).verbs().write('a', { password: 'CANARY' })`
  const run = async (env: NodeJS.ProcessEnv) => {
    requests = []
    const args = ['--no-warnings', '--input-type=module', '--eval', program]
    return { output: await promisify(execFile)(process.execPath, args, { env }), requests }
  }
  const elsewhere = 'http://127.0.0.1:1'
  const inShell = await run({
    VAULT_ADDR: elsewhere,
    VAULT_TOKEN: 'production',
    VAULT_NAMESPACE: 'production',
    VAULT_PREFIX: '/production',
    VAULT_SKIP_VERIFY: '1',
    HTTP_PROXY: elsewhere,
    ALL_PROXY: elsewhere,
    NODE_USE_ENV_PROXY: '1',
    DEBUG: '*',
  })
  expect(inShell).toEqual(await run({}))
  expect(inShell.requests).toMatchObject([{ url: '/v1/a' }])
}, 30_000)
