import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import http, { createServer } from 'node:http'
import https from 'node:https'
import { type AddressInfo, connect, type Server } from 'node:net'
import { join } from 'node:path'
import tls from 'node:tls'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { createAuthority, issueCertificate } from './certificates.ts'
import { fetchOutside, prepareOutside } from './outside.ts'

beforeEach(() => {
  for (const name of ['http_proxy', 'https_proxy', 'no_proxy'])
    for (const each of [name, name.toUpperCase()]) vi.stubEnv(each, '')
  return () => vi.unstubAllEnvs()
})

async function listen(server: Server & { closeAllConnections(): void }): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

/** Starts a proxy that leads each request to one local port, and lists the hosts that were asked for. */
async function startProxy(port: number) {
  const hosts: string[] = []
  const proxy = createServer().on('connect', ({ url = '' }, socket) => {
    hosts.push(url)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket
      .on('error', () => {})
      .pipe(connect(port, '127.0.0.1'))
      .pipe(socket)
  })
  return { hosts, address: `127.0.0.1:${await listen(proxy)}` }
}

test('a request and its redirect use the proxy, and other requests meanwhile do not', async () => {
  const server = createServer(({ url }, response) => {
    response.writeHead(url === '/' ? 302 : 200, { location: moved, connection: 'close' }).end(url)
  })
  const port = await listen(server)
  const moved = `http://localhost:${port}/file`
  const { hosts, address } = await startProxy(port)
  vi.stubEnv('HTTP_PROXY', address)
  const agent = http.globalAgent
  const response = fetchOutside(`http://127.0.0.1:${port}/`, {})
  expect(http.globalAgent).toBe(agent)
  expect(await (await response).text()).toBe('/file')
  expect(hosts).toEqual([`127.0.0.1:${port}`, `localhost:${port}`])
})

test('a domain in NO_PROXY includes its subdomains', () => {
  vi.stubEnv('no_proxy', 'example.com, 10.0.0.1')
  expect(prepareOutside().NO_PROXY).toBe('example.com,.example.com,10.0.0.1')
})

test.for(['SSL_CERT_FILE', 'CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE'])(
  'the CA in %s is trusted behind a proxy',
  async (name) => {
    const before = tls.getCACertificates()
    onTestFinished(() => tls.setDefaultCACertificates(before))
    const authority = await createAuthority()
    const { cert, key } = await issueCertificate(authority, { names: ['localhost'], ips: [] })
    const port = await listen(
      https.createServer({ cert, key: key.reveal() }, (_, response) =>
        response.writeHead(200, { connection: 'close' }).end('ok'),
      ),
    )
    const { hosts, address } = await startProxy(port)
    vi.stubEnv('https_proxy', `http://${address}`)
    const get = () => fetchOutside(`https://localhost:${port}/`, {})
    await expect(get()).rejects.toThrow('fetch failed')
    const path = join(newFolder(), 'ca.pem')
    writeFileSync(path, authority.ca)
    vi.stubEnv(name, path)
    expect(await (await get()).text()).toBe('ok')
    expect(hosts).toHaveLength(2)
  },
)
