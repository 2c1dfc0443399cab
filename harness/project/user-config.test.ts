import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  findMentionedSetting,
  hasMetrics,
  hidesMetrics,
  listListeners,
  readRaftMultiplier,
  readUserConfig,
} from './user-config.ts'

const fixture = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../fixtures/configs', name), 'utf8')

const RAFT = 'storage "raft" {}\n'
const LISTENER = '\nlistener "tcp" { address = ":8200" }'
const read = (text: string) => readUserConfig(text, 'vault.hcl')

test.each([
  [
    'a listener',
    'listener "tcp" { address = ":8200" telemetry { unauthenticated_metrics_access = true } }',
    false,
  ],
  [
    'a listener of its own for metrics',
    `${LISTENER}\nlistener "tcp" { address = ":9101" telemetry { unauthenticated_metrics_access = "true" } }`,
    false,
  ],
  [
    'the telemetry of the server, where it means nothing',
    `${LISTENER}\ntelemetry { unauthenticated_metrics_access = true }`,
    true,
  ],
])('metrics without a token may be allowed in %s', (_, text, isHidden) => {
  expect(hidesMetrics(read(RAFT + text))).toBe(isHidden)
})

test.each([
  ['', false],
  ['telemetry { prometheus_retention_time = "0h" }', false],
  ['telemetry { disable_hostname = true }', true],
])('whether servers with %j have metrics for Prometheus', (text, expected) => {
  expect(hasMetrics(read(RAFT + text + LISTENER))).toBe(expected)
})

test.each([
  ['backend-raft.hcl', 1],
  ['json.json', 1],
  ['statsd.hcl', 1],
  ['two-listeners.hcl', 5],
])('%s has the performance_multiplier %i', (name, multiplier) => {
  expect(readRaftMultiplier(read(fixture(name)))).toBe(multiplier)
})

test.each([
  [
    'is not on loopback',
    'listener "tcp" { address = "127.0.0.1:8200" }\nlistener "tcp" { address = "[::]:8300" }',
  ],
  [
    'has the port of api_addr',
    `api_addr = "https://v:8300"${LISTENER}\nlistener "tcp" { address = ":8300" }`,
  ],
  ['is in a list', 'listener { tcp = [{ address = "localhost:8202" }, { address = ":8300" }] }'],
])('the listener of the clients %s', (_, text) => {
  expect(listListeners(read(RAFT + text))[0]).toMatchObject({ port: 8300, clusterPort: 8301 })
})

test.each([
  ['helm-values.yaml', /^line 1: this is YAML.* below line 6 as a separate file.* --helm-values/],
  ['template.hcl.tpl', /^line 5: this is a template; use the configuration/],
])('%s is called what it is', (name, reason) => {
  expect(() => read(fixture(name))).toThrow(reason)
})

test.each([
  ['ui = true\nlistener "tcp" {\n  tls_disable = true', /^line 2: the block that begins here/],
  ['listener "tcp" {', /^line 1: the block that begins here is not closed/],
  ['# comment\n}', /^line 2: expected a setting: }/],
  ['= 5', /^line 1: expected a setting/],
  ['# nothing', /has no settings/],
  [
    '#!/bin/sh\nset -x',
    /^this is a script, not a server configuration; use the configuration that it generates: /,
  ],
  ['ui = true', /has no storage block.* join them/],
  [RAFT, /has no listener "tcp"/],
  ['storage "consul" {}', /^line 1: .* "consul", and vault-drill supports only integrated storage/],
  [`${RAFT}telemetry {\n  lease_metrics_epsilon = 1h\n}`, /^line 3: the value of lease_metrics_/],
  [
    `storage "raft" {\n performance_multiplier = {{ multiplier }}\n}`,
    /^line 2: this is a template/,
  ],
  ['storage "raft" { performance_multiplier = "fast" }', /^line 1: .* whole number from 1 to 10/],
])('%j is refused', (text, reason) => {
  expect(() => read(text)).toThrow(reason)
})

test.each([
  ['time: unknown unit "x" in duration "24x"', 3],
  ["error parsing 'listener': error parsing max_request_duration", 4],
  ['HeartbeatTimeout is too low', undefined],
  ['Cluster path must be set when using raft storage', undefined],
])('the line is found for "%s"', (message, line) => {
  const text = `${RAFT}\ndefault_lease_ttl = "24x"\nlistener "tcp" { max_request_duration = "soon" }`
  expect(findMentionedSetting(read(text), message)?.line).toBe(line)
})

test('a refused setting is found beside one whose name is no regular expression', () => {
  const config = read(`${RAFT}ui = 3\n"a(" = 1${LISTENER}`)
  expect(findMentionedSetting(config, 'cannot parse ui')).toMatchObject({ name: 'ui', line: 2 })
})

test('the key "type" of a listener takes precedence over its label', () => {
  const listener = { main: { type: 'tcp', address: ':8300' }, tcp: { type: 'unix', address: '/a' } }
  const config = read(JSON.stringify({ listener, storage: { raft: { path: '/data' } } }))
  expect(listListeners(config)).toMatchObject([{ port: 8300 }])
})

test.each([
  ['storage "gcs" {}', /^line 2: the storage backend is "gcs"/],
  ['storage "raft" {}', /^line 1: this is a template/],
  ['# storage "gcs" {}', /^line 1: this is a template/],
  ['storage "gcs" {}\nstorage "raft" {}', /^line 1: this is a template/],
])('a template with %j is refused for its first obstacle', (storage, reason) => {
  expect(() => read(`api_addr = {{ address }}\n${storage}`)).toThrow(reason)
})
