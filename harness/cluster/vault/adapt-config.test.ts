import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { ConfigSetting } from '../../lib/hcl.ts'
import { Secret } from '../../lib/secret.ts'
import { formatSettingTitle, readUserConfig } from '../../project/user-config.ts'
import { adaptConfig, type NodeOverrides } from './adapt-config.ts'

const SANDBOX: NodeOverrides = {
  product: 'vault',
  version: '2.0.1',
  host: 'b',
  nodeId: 'b',
  ip: '10.1.1.2',
  port: 8200,
  clusterPort: 8201,
  hasTls: true,
  files: { data: '/data', cert: '/cert.pem', key: '/key.pem', ca: '/ca.pem' },
  peers: ['a', 'b', 'c'],
  hasOwnHosts: true,
  peerIps: ['10.1.1.1', '10.1.1.2', '10.1.1.3'],
  caPem: '-----BEGIN CERTIFICATE-----\nours',
  publicHost: 'secrets.example.com',
  seal: { keyId: 'alias/unseal', region: 'us-east-1' },
  audit: { file: '/audit.log' },
}
const OPENBAO: NodeOverrides = {
  ...SANDBOX,
  product: 'openbao',
  plugin: { folder: '/plugins', command: 'kms', sha256: '0' },
  audit: { file: '/audit.log', second: '/second.log' },
}

const LISTENER = 'listener "tcp" { address = "10.1.1.2:8200" }'
const adapt = (text: string, sandbox = SANDBOX) =>
  adaptConfig(readUserConfig(text, 'vault.hcl'), sandbox)
const withStorage = (inside: string, more = '') =>
  `storage "raft" {\n${inside}\n}\n${LISTENER}\n${more}`

const PRODUCTION = `api_addr = "https://10.0.0.1:8200"
cluster_addr = "https://{{ GetPrivateIP }}:8201"
cluster_name = "production"
log_level = "warn"
log_file = "/var/log/vault.log"
disable_mlock = false
performance_multiplier = 1
retry_join { leader_api_addr = "https://10.0.0.2:8200" }
storage "raft" {
  path = "/opt/vault/data"
  node_id = "node-1"
  retry_join {
    leader_api_addr = "https://10.0.0.2:8200"
    leader_client_key = "planted"
  }
}
listener "tcp" {
  address = "0.0.0.0:8200"
  tls_cert_file = "/etc/cert.pem"
  tls_min_version = "tls12"
  x_forwarded_for_authorized_addrs = ["10.0.0.0/8"]
  custom_response_headers { "default" = { "X-Docs" = ["https://wiki.example.com"] } }
}
listener "tcp" { address = ":9101" telemetry { unauthenticated_metrics_access = true } }
listener "unix" { address = "/run/vault.sock" }
telemetry { circonus_api_token = "planted" statsd_address = "statsd:8125" }
seal "azurekeyvault" { vault_name = "keys" client_secret = "planted" }
service_registration "consul" { address = "planted:8500" }
audit "file" "main" { options { file_path = "/logs/audit.log" } }
user_lockout "all" { lockout_threshold = "10" }
something_new = "https://ada:planted@example.com"
`

const FIXTURES = join(import.meta.dirname, '../../../fixtures/configs')
const CONFIGS: readonly (readonly [string, string])[] = [
  ['a full configuration', PRODUCTION],
  ['the smallest configuration', withStorage('')],
  ...readdirSync(FIXTURES)
    .filter((name) => /\.(hcl|json)$/.test(name))
    .map((name) => [name, readFileSync(join(FIXTURES, name), 'utf8')] as const),
]

/** Each setting and block, with its path, and with the titles of the blocks around it. */
const flatten = (
  settings: readonly ConfigSetting[],
  above = { path: '', text: '' },
): { path: string; text: string }[] =>
  settings.flatMap((each) => {
    const path = `${above.path}${each.name.replace('backend', 'storage')}.`
    const own = { path, text: `${above.text}${formatSettingTitle(each)} ${each.value ?? ''}` }
    return [own, ...flatten(each.settings ?? [], own)]
  })

test.each(CONFIGS)('a server gets exactly %s, except for the listed replacements', (_, text) => {
  for (const sandbox of [SANDBOX, OPENBAO, { ...SANDBOX, version: '1.19.0', seal: undefined }]) {
    const { text: generated, replacements } = adapt(text, sandbox)
    const listed = replacements.map(({ setting }) => `${setting}.`)
    const unlisted = (config: string) =>
      flatten(readUserConfig(config, '').settings).filter(
        ({ path }) => !listed.some((each) => path.startsWith(each)),
      )
    expect(unlisted(generated)).toEqual(unlisted(text))
  }
})

const HEADER = 'enable_response_header_raft_node_id'

test('a configuration that lacks everything gets only the header that names the node', () => {
  expect(adapt(withStorage(''))).toEqual({
    text: `storage "raft" {\n}\nlistener "tcp" {\n  address = "10.1.1.2:8200"\n}\n${HEADER} = true\n`,
    replacements: [
      { file: 'vault.hcl', setting: HEADER, used: `${HEADER} = true`, reason: 'sandbox' },
    ],
  })
})

test.each([
  ['false', 'true', 1],
  ['"0"', 'true', 1],
  ['true', 'true', 0],
  ['"1"', '"1"', 0],
])("the user's value %s of that header becomes one setting with %s", (written, used, listed) => {
  const { text, replacements } = adapt(withStorage('', `${HEADER} = ${written}`))
  expect(text.split('\n').filter((line) => line.includes(HEADER))).toEqual([`${HEADER} = ${used}`])
  expect(replacements).toHaveLength(listed)
})

test.each([
  ['a host with Vault 1.19 is added', false, ['disable_mlock = true']],
  ['a pod is left to the chart', true, []],
])('disable_mlock for %s', (_, isPod, added) => {
  const sandbox = { ...SANDBOX, version: '1.19.0', isPod }
  const { replacements } = adapt(withStorage('', `${HEADER} = true`), sandbox)
  expect(replacements.map(({ used }) => used)).toEqual(added)
})

test('each replacement has its line, both values and a reason', () => {
  const rows = adapt(PRODUCTION).replacements.map(
    ({ line, written, used, reason }) => `${line} ${reason}: ${written} → ${used}`,
  )
  expect(rows).toEqual([
    '1 address: api_addr = "https://10.0.0.1:8200" → api_addr = "https://b:8200"',
    '2 address: cluster_addr = "https://{{ GetPrivateIP }}:8201" → cluster_addr = "https://b:8201"',
    '4 logs: log_level = "warn" → log_level = "info"',
    '5 path: log_file = "/var/log/vault.log" → undefined',
    '6 mlock: disable_mlock = false → disable_mlock = true',
    '10 path: path = "/opt/vault/data" → path = "/data"',
    '11 node-id: node_id = "node-1" → node_id = "b"',
    '13 address: leader_api_addr = "https://10.0.0.2:8200" → leader_api_addr = "https://10.1.1.1:8200"',
    '14 certificate: leader_client_key = … → undefined',
    '18 address: address = "0.0.0.0:8200" → address = "10.1.1.2:8200"',
    '19 certificate: tls_cert_file = "/etc/cert.pem" → tls_cert_file = "/cert.pem"',
    '21 outside-service: x_forwarded_for_authorized_addrs = ["10.0.0.0/8"] → undefined',
    '24 address: address = ":9101" → address = "10.1.1.2:9101"',
    '25 address: listener "unix" { address = "/run/vault.sock" } → undefined',
    '26 outside-service: circonus_api_token = … → undefined',
    '26 outside-service: statsd_address = "statsd:8125" → undefined',
    '27 seal: seal "azurekeyvault" { … } → seal "awskms" { region = "us-east-1", kms_key_id = "alias/unseal" }',
    '28 outside-service: service_registration "consul" { … } → undefined',
    '29 path: file_path = "/logs/audit.log" → file_path = "/audit.log"',
    '31 secret: something_new = … → undefined',
    `undefined sandbox: undefined → ${HEADER} = true`,
    "undefined certificate: undefined → the host's trust store has the CA",
  ])
})

test('no secret is recorded', () => {
  const config = readUserConfig(PRODUCTION, 'vault.hcl')
  expect(JSON.stringify([config, adaptConfig(config, SANDBOX)])).not.toContain('planted')
})

test("a transit seal gets the sandbox's server and token, and no replacement shows a token", () => {
  const seal = { address: 'https://10.1.1.9:8200', token: new Secret('issued') }
  const stanza = 'seal "transit" { address = "https://transit:8200" token = "planted" }'
  const { text, replacements } = adapt(withStorage('', stanza), { ...OPENBAO, seal })
  expect(text).toContain(
    'seal "transit" {\n  address = "https://10.1.1.9:8200"\n  token = "issued"',
  )
  expect(text).not.toMatch(/planted|awskms/)
  expect(replacements.find(({ setting }) => setting === 'seal')?.used).toContain('token = …')
  expect(JSON.stringify(replacements)).not.toMatch(/planted|issued/)
})

const joins = (...addresses: readonly string[]) =>
  addresses.map((address) => `retry_join { leader_api_addr = "${address}" }`).join('\n')

test.each([
  ['map one to one', joins('https://x:8200', 'https://y:8200'), 'https://a:8200 https://b:8200'],
  [
    'keep a name of the site',
    joins('https://x:8200', 'https://a:8200'),
    'https://b:8200 https://a:8200',
  ],
  [
    'keep a repeated host',
    joins('https://x:8200', 'https://x:8200'),
    'https://a:8200 https://a:8200',
  ],
  ['keep a wrong scheme and port', joins('http://x:8201'), 'http://a:8201'],
  ['keep loopback', joins('https://127.0.0.1:8200'), 'https://127.0.0.1:8200'],
  ['keep the load balancer', joins('https://secrets.example.com'), 'https://secrets.example.com'],
  ['lose a fourth host', joins('w', 'x', 'y', 'z'), 'a b c'],
  [
    'are all nodes for auto_join',
    'retry_join { auto_join = "provider=aws tag_key=a" auto_join_scheme = "http" }',
    'http://10.1.1.1:8200 http://10.1.1.2:8200 http://10.1.1.3:8200',
  ],
])('the addresses of retry_join %s', (_, inside, expected) => {
  const { text } = adapt(withStorage(inside))
  expect(text.match(/(?<=leader_api_addr = ").*(?=")/g)?.join(' ')).toBe(expected)
})

test.each([
  ['lists the other nodes', 'a', 'a c'],
  ['may be that of all nodes, and lacks one', 'vault.example.com', 'b c'],
  ['lacks another node', 'c', 'b c'],
])('the peers of the node b, if the file %s', (_, own, expected) => {
  const file = withStorage(
    joins('https://b:8200', 'https://c:8200'),
    `api_addr = "https://${own}:8200"`,
  )
  const { text } = adapt(file, { ...SANDBOX, host: 'b', peers: ['a', 'b', 'c'] })
  expect(text.match(/(?<=leader_api_addr = "https:..)\w+/g)?.join(' ')).toBe(expected)
})

test.each([
  ['awskms without the plugin gets none', 'seal "awskms" {}', false],
  ['another seal gets the plugin with the KMS', 'seal "static" {}', true],
])('on OpenBao, %s', (_, seal, hasPlugin) => {
  expect(adapt(withStorage('', seal), OPENBAO).text.includes('plugin "kms"')).toBe(hasPlugin)
})

test('a template is refused in a setting that stays', () => {
  expect(() => adapt(withStorage('', 'max_lease_ttl = "{{ ttl }}"'))).toThrow(
    /^vault.hcl: line 5: this is a template/,
  )
})

test.each([
  'leader_ca_cert = "/tls/ca.crt"',
  'leader_client_cert = "/tls/node.crt"',
  'leader_client_key = "/tls/node.key"',
  'leader_ca_cert_file = "-----BEGIN CERTIFICATE-----"',
  'leader_tls_servername = ""',
  'leader_tls_servername = "vault:8200"',
])('the mistake %s is kept in retry_join', (setting) => {
  expect(adapt(withStorage(`retry_join { auto_join = "a" ${setting} }`)).text).toContain(setting)
})

test.each([
  ['api_addr = "http://x:8200"', 'api_addr = "http://b:8200"'],
  ['api_addr = "https://127.0.0.1:8200"', 'api_addr = "https://127.0.0.1:8200"'],
  ['retry_join { leader_ca_cert = "-----BEGIN CERTIFICATE-----\\ntheirs" }', '-----\\nours"'],
])('%s keeps its kind', (written, used) => {
  expect(adapt(withStorage('', written)).text).toContain(used)
})

test('auto_join without a server name also fails TLS in a pod', () => {
  const { peerIps: _, ...pod } = SANDBOX
  expect(adapt(withStorage('retry_join { auto_join = "a" }'), pod).text).toContain('192.0.2.1')
})

test.each([
  ['api_addr = "https://x:8200" seal "awskms" { kms_key_id = "a" } pid_file = "a"', []],
  ['cluster_addr = "https://10.0.0.1:8201"', ['advertised IP addresses']],
  ['api_addr = "https://secrets.example.com:8200"', ['api_addr']],
  ['cluster_addr = "https://x:8200"', ['cluster_addr']],
  ['seal "gcpckms" {} disable_mlock = false', ['seal gcpckms']],
  ['audit "socket" "siem" {}', ['audit socket siem']],
  ['retry_join { leader_api_addr = "https://a:8200" }', []],
  ['retry_join { leader_api_addr = "https://staging:8200" }', ['the host names in retry_join']],
])('with %s, the headline names %j as not tested', (written, names) => {
  const text = written.startsWith('retry_join') ? withStorage(written) : withStorage('', written)
  const { replacements } = adapt(text)
  expect(replacements.flatMap(({ untested }) => untested ?? [])).toEqual(names)
})
