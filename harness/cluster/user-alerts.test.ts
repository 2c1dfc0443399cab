import { expect, test } from 'vitest'
import { parse } from 'yaml'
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
const read = (text: string, labels = {}) => readAlerts(text, 'alerts.yml', labels)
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
  const { alerts, replacements } = read(text)
  expect(alerts.withinMs).toEqual({ VaultDown: minutes(3.5) })
  expect(parse(alerts.rules).groups[0].rules).toEqual(parse(RULES).groups[0].rules)
  expect([alerts.labels, replacements]).toEqual([{}, []])
})

test.each([
  ['a database', 'up{job="postgresql"} == 0'],
  ['a probe from outside', 'probe_success{job="vault_health"} == 0'],
  ['pods', 'kube_pod_status_ready{namespace="vault"} == 0'],
])('an alert about %s is left out, and listed', (_, expr) => {
  const other = `      - alert: Other\n        expr: ${expr}\n        for: 9m\n`
  expect(read(RULES.replace('rules:\n', `rules:\n${other}`))).toEqual({
    alerts: read(RULES).alerts,
    replacements: [
      { file: 'alerts.yml', setting: 'Other', written: 'alert: Other', reason: 'outside-service' },
    ],
  })
  expect(() => read(`groups:\n  - rules:\n${other}`)).toThrow(/^no alert reads metrics/)
})

test('an alert about the job that the project declares is about Vault', () => {
  const text = `[{ alert: Down, expr: 'up{job="secrets"} == 0' }]`
  expect(() => read(text)).toThrow(/^no alert reads metrics/)
  expect(read(text, { job: 'secrets' }).alerts.withinMs).toHaveProperty('Down')
})

test('an alert about Vault may read a metric that other rules record', () => {
  const open = `{ record: open, expr: 'vault_core_unsealed{job="secrets"}' }`
  const closed = '{ record: closed, expr: 1 - open }'
  const alert = '{ alert: Sealed, expr: closed > 0 }'
  const { alerts } = read(`groups: [{ rules: [${open}, ${closed}, ${alert}] }]`)
  expect(Object.keys(alerts.withinMs)).toEqual(['Sealed'])
})

test('an alert may take its whole `for`, and two evaluations', () => {
  const rules = RULES.replace('rules:', 'interval: 3m\n    rules:').replace('1m30s', '30m')
  expect(read(rules).alerts.withinMs).toEqual({ VaultDown: minutes(38) })
})

test('a repeated group name gets a number, because Prometheus requires that', () => {
  const { alerts, replacements } = read(`${RULES}---\n${RULES}`)
  expect(alerts.rules.match(/name: .*/g)).toEqual(['name: vault', 'name: vault 2'])
  expect(replacements).toMatchObject([{ written: 'name: vault', used: 'name: vault 2' }])
})

test.each([
  ['groups: []', /has no rule with `alert:`/],
  ['groups:\n  - rules: [', /^line 2: /],
  ['groups: []\ngroups: []', /^line 2: a second file begins here/],
  ['groups:\n  {{- toYaml .x }}', /^line 2: this is a template; name the file/],
])('%j is refused', (text, reason) => {
  expect(() => read(text)).toThrow(reason)
})

test('a `for` in weeks counts', () => {
  const { withinMs } = read(RULES.replace('1m30s', '1w')).alerts
  expect(withinMs).toEqual({ VaultDown: minutes(7 * 24 * 60 + 2) })
})

test('an alert can take its expression from a merge key', () => {
  const { alerts, replacements } = read(`groups:
- name: vault
  rules:
  - &sealed { alert: Sealed, expr: vault_core_unsealed == 0, for: 1m }
  - { <<: *sealed, alert: SealedLong, for: 10m }
`)
  expect(alerts.withinMs).toEqual({ Sealed: minutes(3), SealedLong: minutes(12) })
  expect(parse(alerts.rules).groups[0].rules[1].expr).toBe('vault_core_unsealed == 0')
  expect(replacements).toEqual([])
})
