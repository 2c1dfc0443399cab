import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DEFAULT_NAMES } from '../spec/site-names.ts'
import { fitHosts, formatNodeAddress, formatPublicAddress, listHostAliases } from './network.ts'
import { loadProject, resolveSiteNames } from './project.ts'

/** `site` is in line 2 of the project file. The settings of `listener` begin in line 2 of vault.hcl. */
function load(site: string, { listener = '', server = '' } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'network-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'vault.hcl'), `listener "tcp" {\n${listener}\n}`)
  writeFileSync(
    join(folder, 'vault-drill.yaml'),
    `objectives: { rto: 1h, rpo: 1h }\nsite: { ${site} }\nserver: { ${listener ? 'config: vault.hcl' : server} }`,
  )
  return loadProject(folder)
}

const PLAIN = 'address = "0.0.0.0:8300"\ntls_disable = 1'

test.each([
  ['', '', 'https://vault.example.com:8200 https://a:8200 8201'],
  ['address: "https://kv.acme.io"', '', 'https://kv.acme.io https://a:8200 8201'],
  ['address: "http://acme.io:81/"', '', 'http://acme.io:81 http://a:8200 8201'],
  ['port: 443, tls: false', '', 'http://vault.example.com:443 http://a:443 444'],
  ['', PLAIN, 'http://vault.example.com:8300 http://a:8300 8301'],
  ['address: "https://kv.acme.io", port: 8300', PLAIN, 'https://kv.acme.io http://a:8300 8301'],
  ['', 'cluster_address = "[::]:9000"', 'https://vault.example.com:8200 https://a:8200 9000'],
  ['port: 81', 'address = "{{ address }}"', 'https://vault.example.com:81 https://a:81 82'],
])('the site { %s } with the listener { %s } has the addresses %s', (site, listener, expected) => {
  const names = resolveSiteNames(load(site, { listener }))
  expect(
    `${formatPublicAddress(names)} ${formatNodeAddress('a', names)} ${names.clusterPort}`,
  ).toBe(expected)
})

test.each([
  [
    'port: 8200',
    /:2: site.port: the value is 8200, but the listener at .*vault.hcl:2 uses port 8300;/,
  ],
  [
    'tls: true',
    /:2: site.tls: the value is true, but the listener at .*vault.hcl:3 has TLS disabled;/,
  ],
  [
    'cluster-port: 8201',
    /:2: site\["cluster-port"\]: the value is 8201, but .*vault.hcl:1 uses cluster port 8301;/,
  ],
])('{ %s } must not contradict the listener', (site, message) => {
  expect(() => load(site, { listener: PLAIN })).toThrow(message)
})

test.each([
  ['hosts: [a, b]', 'site.hosts: expected 1, 3 or 5 host names'],
  ['hosts: [a, b, a]', 'site.hosts[2]: a is in the list twice'],
  ['hosts: [a, b, 10.0.0.3]', 'site.hosts[2]: expected a host name'],
  ['hosts: [a, b, "$(id)"]', 'site.hosts[2]: expected a host name'],
  ['hosts: [a, b, operator]', 'site.hosts[2]: the sandbox uses the name "operator" itself'],
  ['hosts: [a, b, majority]', 'site.hosts[2]: the sandbox uses the name "majority" itself'],
  ['hosts: [a, b, lb]', 'site.balancer: lb is a node'],
  ['hosts: [a, b, c.io], address: "https://c.io"', 'site.address: c.io is a node'],
  ['node-ids: [a, b]', 'site["node-ids"]: expected 3 different IDs'],
  ['node-ids: [a, b, a]', 'site["node-ids"]: expected 3 different IDs'],
  ['address: kv.acme.io', 'site.address: expected an address'],
  ['address: "https://kv.acme.io/v1"', 'site.address: expected an address'],
  ['address: "https://kv.acme.io:99999"', 'site.address: expected an address'],
  ['port: 8201, cluster-port: 8201', 'site["cluster-port"]: the API has the port 8201 too'],
  ['port: 8474', 'site.port: the sandbox needs the port 8474 itself'],
])('{ %s } is refused', (site, message) => {
  expect(() => load(site)).toThrow(`:2: ${message}`)
})

test('the hosts decide the size of the cluster, and must agree with server.nodes', () => {
  expect(load('hosts: [a, b, c, d, e]').server.nodes).toBe(5)
  expect(resolveSiteNames(load('', { server: 'nodes: 5' })).hosts).toHaveLength(5)
  expect(() => load('hosts: [a, b, c]', { server: 'nodes: 5' })).toThrow('server.nodes is 5')
})

test('a scenario with five nodes adds names that the site does not have', () => {
  expect(fitHosts(['a', 'b', 'vault-4'], 5)).toEqual(['a', 'b', 'vault-4', 'vault-5', 'vault-6'])
})

test('a first label is an alias unless another host has it too', () => {
  const names = { ...DEFAULT_NAMES, hosts: ['kv.a.acme.io', 'kv.b.acme.io', 'spare.c.acme.io'] }
  expect(names.hosts.map((host) => listHostAliases(host, names).slice(1))).toEqual([
    [],
    [],
    ['spare'],
  ])
})

test('a listener without an address is on loopback, and not that of the clients', () => {
  const listener = '}\nlistener "tcp" { address = "0.0.0.0:8300"'
  expect(resolveSiteNames(load('', { listener })).port).toBe(8300)
})
