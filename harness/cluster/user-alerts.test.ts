import { expect, test } from 'vitest'
import { minutes } from '../lib/time.ts'
import { readAlerts } from './user-alerts.ts'

const RULES = `groups:
  - name: vault
    rules:
      - alert: VaultDown
        expr: up{job=~".*vault.*|bao", namespace="security", instance="a"} == 0
        for: 1m30s
      - record: x
        expr: up
`
const indent = (text: string) => text.replaceAll(/^/gm, '  ')

test.each([
  ['rules of Prometheus', RULES],
  [
    'a PrometheusRule beside something else',
    `kind: Service\n---\nkind: PrometheusRule\nspec:\n${indent(RULES)}`,
  ],
  ['a ConfigMap', `kind: ConfigMap\ndata:\n  alerts.yml: |\n${indent(indent(RULES))}`],
  ['values of Helm', `additionalPrometheusRulesMap:\n  vault:\n  ${indent(RULES)}`],
  [
    'values of an official chart, without groups',
    `prometheusRules:\n  rules:\n${RULES.split('rules:\n')[1]}`,
  ],
])('%s can be read', (_, text) => {
  const { names, labels, withinMs, rules } = readAlerts(text)
  expect(names).toEqual(['VaultDown'])
  expect(labels).toEqual({ job: 'vault', namespace: 'security' })
  expect(withinMs).toBe(minutes(3.5))
  expect(rules).toContain('record: x')
})

test.each([
  ['a database', 'up{job="postgresql"} == 0'],
  ['a probe from outside', 'probe_success{job="vault_health"} == 0'],
  ['pods', 'kube_pod_status_ready{namespace="vault"} == 0'],
])('an alert about %s is left out, and its labels and its time too', (_, expr) => {
  const other = `      - alert: Other\n        expr: ${expr}\n        for: 9m\n`
  const read = readAlerts(RULES.replace('rules:\n', `rules:\n${other}`))
  expect(read).toEqual({ ...readAlerts(RULES), leftOut: ['Other'] })
  expect(() => readAlerts(`groups:\n  - rules:\n${other}`)).toThrow(/^no alert in it reads metrics/)
})

test.each([
  ['a server, not that of an agent', 'up{job="vault-agent"} + up{job="vault"}', 'vault'],
  ['the first program', 'up{job="vault-server"} + up{job="vault-agent"}', 'vault-server'],
  ['a server, not that of its host', 'up{job="node"} + up{job="vault"}', 'vault'],
  ['one of several programs', 'up{job=~"(?i)postgres|vault.*"} == 0', 'vault'],
  ['an alert that is called after them', 'up{job="secrets"} == 0', 'secrets'],
])('servers get the job of %s', (_, expr, job) => {
  const text = `[{ alert: VaultDown, expr: '${expr}' }]`
  expect(readAlerts(text).labels).toEqual({ job })
})

test('an alert about Vault may read a metric that other rules record, with their labels', () => {
  const open = `{ record: open, expr: 'vault_core_unsealed{job="secrets"}' }`
  const closed = '{ record: closed, expr: 1 - open }'
  const alert = '{ alert: Sealed, expr: closed > 0 }'
  const { names, labels } = readAlerts(`groups: [{ rules: [${open}, ${closed}, ${alert}] }]`)
  expect({ names, labels }).toEqual({ names: ['Sealed'], labels: { job: 'secrets' } })
})

test('no server gets a label of a metric', () => {
  const expr = 'vault_token_count_by_ttl{creation_ttl="+Inf"} > 3'
  expect(readAlerts(`[{ alert: Endless, expr: '${expr}' }]`).labels).toEqual({})
})

test('an alert may take as long as Prometheus needs to evaluate it twice', () => {
  const rules = RULES.replace('rules:', 'interval: 3m\n    rules:')
  expect(readAlerts(rules).withinMs).toBe(minutes(9.5))
})

test('groups of the same name get different ones, because Prometheus requires that', () => {
  const { rules } = readAlerts(`${RULES}---\n${RULES}`)
  expect(rules.match(/name: .*/g)).toEqual(['name: vault 1', 'name: vault 2'])
})

test.each([
  ['groups: []', /has no rule with `alert:`/],
  ['groups:\n  - rules: [', /^line 2: /],
  ['groups: []\ngroups: []', /^line 2: a second file begins here/],
  ['groups:\n  {{- toYaml .x }}', /^line 2: this is a template; name the file/],
])('%j is refused', (text, reason) => {
  expect(() => readAlerts(text)).toThrow(reason)
})

test.each([
  ['(?P<a>vault)', { job: 'vault' }],
  ['(?<a>openbao)', { job: 'openbao' }],
  ['(?i:postgres|vault)', { job: 'vault' }],
  ['(?is)vault.*', { job: 'vault' }],
  ['vault(', {}],
])('the RE2 pattern %s gives a server its labels', (pattern, labels) => {
  const expr = `up{job=~"${pattern}"} == 0`
  expect(readAlerts(`[{ alert: Down, expr: '${expr}' }]`).labels).toEqual(labels)
})
