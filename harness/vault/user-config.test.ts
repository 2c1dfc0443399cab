import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { adaptConfig, settingIn } from './user-config.ts'

const fixture = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../fixtures/configs', name), 'utf8')

const MINE = `
# production
api_addr = "https://vault-1.example.com:8200"
default_lease_ttl = "768h"
performance_multiplier = 1 # servers read it only in storage
storage "raft" {
  path    = "/opt/vault/data"
  node_id = "a{b"
  performance_multiplier = 2
  retry_join { leader_api_addr = "https://vault-2.example.com:8200" }
}
listener "tcp" {
  address = "0.0.0.0:8200" // all
  tls_cert_file = "/etc/cert.pem"
  max_request_duration = "30s"
}
telemetry {
  prometheus_retention_time = "1h"
}
seal "awskms" {
  kms_key_id = "arn:aws:kms:eu-west-1:1:key/x"
}
`

test('settings stay, and what names production is replaced and listed', () => {
  const { config, raftMultiplier, replaced, leftOut } = adaptConfig(MINE)
  expect(config).toEqual({
    top: '  "default_lease_ttl" = "768h"\n',
    storage: '',
    listener: '  "max_request_duration" = "30s"\n',
    telemetry: '  "prometheus_retention_time" = "1h"\n',
    hidesMetrics: true,
  })
  expect(raftMultiplier).toBe(2)
  expect(leftOut).toEqual(['performance_multiplier (line 5)'])
  expect(replaced).toEqual([
    'storage.path',
    'storage.node_id',
    'storage.retry_join',
    'listener.address',
    'listener.tls_cert_file',
    'api_addr',
    'seal "awskms"',
  ])
})

test.each([
  ['a listener', 'listener "tcp" { telemetry { unauthenticated_metrics_access = true } }', false],
  [
    'a listener of its own for metrics',
    'listener "tcp" {}\nlistener "tcp" { address = ":9101" telemetry { unauthenticated_metrics_access = "true" } }',
    false,
  ],
  [
    'the telemetry of the server, where it means nothing',
    'listener "tcp" {}\ntelemetry { unauthenticated_metrics_access = true }',
    true,
  ],
])('metrics without a token may be allowed in %s', (_, text, hidesMetrics) => {
  expect(adaptConfig(`storage "raft" {}\n${text}`).config.hidesMetrics).toBe(hidesMetrics)
})

type Kept = { readonly kept: string; readonly raftMultiplier: number; readonly leftOut: string[] }

test.each<[string, Kept]>([
  ['backend-raft.hcl', { kept: '', raftMultiplier: 1, leftOut: [] }],
  ['json.json', { kept: 'ui default_lease_ttl', raftMultiplier: 1, leftOut: [] }],
  [
    'statsd.hcl',
    {
      kept: '',
      raftMultiplier: 1,
      leftOut: [
        'telemetry.dogstatsd_addr (line 11)',
        'telemetry.prometheus_retention_time (line 12)',
        'license_path (line 14)',
      ],
    },
  ],
  [
    'statsd-host.hcl',
    { kept: '', raftMultiplier: 5, leftOut: ['telemetry.dogstatsd_addr (line 8)'] },
  ],
  [
    'two-listeners.hcl',
    { kept: 'max_request_duration', raftMultiplier: 5, leftOut: ['listener "tcp" (line 10)'] },
  ],
])('%s can be drilled', (name, expected) => {
  const { kept, raftMultiplier, leftOut } = adaptConfig(fixture(name))
  expect({ kept: kept.map((each) => each.name).join(' '), raftMultiplier, leftOut }).toEqual(
    expected,
  )
})

const RAFT = 'storage "raft" {}\n'

test.each([
  [
    'another order of listeners',
    'listener "tcp" { address = "127.0.0.1:8202" max_request_duration = "5s" }\nlistener "tcp" { address = "[::]:8200" max_request_duration = "30s" }',
    '"30s"',
  ],
  [
    'the port of api_addr',
    'api_addr = "https://v:8202"\nlistener "tcp" { address = "0.0.0.0:8200" max_request_size = 1 }\nlistener "tcp" { address = "0.0.0.0:8202" max_request_size = 2 }',
    '= 2',
  ],
  [
    'a listener for metrics in front',
    'listener "tcp" { address = ":9101" max_request_size = 1 }\nlistener "tcp" { address = ":8200" max_request_size = 2 }',
    '= 2',
  ],
  [
    'a list of listeners in JSON',
    '"listener": { "tcp": [{ "address": ":8202", "max_request_size": 1 }, { "max_request_size": 2 }] }',
    '= 2',
  ],
  ['a heredoc', 'x = <<-EOT\n  a # b {\n  EOT\ny = 1', 'a # b {\n  EOT\n  "y" = 1'],
  [
    'a block with a label',
    'user_lockout "all" { lockout_threshold = "10" }',
    '"user_lockout" "all" {',
  ],
])('%s is understood', (_, text, kept) => {
  const { config } = adaptConfig(RAFT + text)
  expect(config.top + config.listener).toContain(kept)
})

test.each([
  ['helm-values.yaml', /^line 1: this is YAML.* the text below line 6 as a separate file/],
  ['template.hcl.tpl', /^line 5: this is a template; use the text/],
])('%s is called what it is', (name, reason) => {
  expect(() => adaptConfig(fixture(name))).toThrow(reason)
})

test.each([
  ['listener "tcp" {', /^line 1: the block that begins here is not closed/],
  ['# comment\n}', /^line 2: expected a setting: }/],
  ['= 5', /^line 1: expected a setting/],
  ['# nothing', /has no settings/],
  ['#!/bin/sh\nset -x', /^this is a script; use the text that was rendered from it: /],
  ['ui = true', /has no storage block.* join the parts/],
  ['storage "consul" {}', /^line 1: .* "consul", and vault-drill supports only integrated storage/],
  [`${RAFT}telemetry {\n  lease_metrics_epsilon = 1h\n}`, /^line 3: the value of lease_metrics_/],
  [`${RAFT}default_lease_ttl = "\${ttl}"`, /^line 2: this is a template/],
  [
    `storage "raft" {\n performance_multiplier = {{ multiplier }}\n}`,
    /^line 2: this is a template/,
  ],
  ['storage "raft" { performance_multiplier = "fast" }', /^line 1: .* whole number from 1 to 10/],
])('%j is refused', (text, reason) => {
  expect(() => adaptConfig(text)).toThrow(reason)
})

test.each([
  ['time: unknown unit "x" in duration "24x"', 3],
  ["error parsing 'listener': error parsing max_request_duration", 4],
  ['HeartbeatTimeout is too low', undefined],
])('the line is found for "%s"', (message, line) => {
  const text = `${RAFT}\ndefault_lease_ttl = "24x"\nlistener "tcp" { max_request_duration = "soon" }`
  expect(settingIn(adaptConfig(text), message)?.line).toBe(line)
})

test('a refused setting is found beside one whose name is no regular expression', () => {
  const config = adaptConfig('storage "raft" {}\nui = 3\n"a(" = 1')
  expect(settingIn(config, 'cannot parse ui')).toMatchObject({ name: 'ui', line: 2 })
})
