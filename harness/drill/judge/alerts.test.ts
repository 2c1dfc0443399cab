import { expect, test } from 'vitest'
import { BUSY, DISTURBED, fault, type Parts, smallFacts } from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { readUserConfig } from '../../project/user-config.ts'
import type { Event, EventOf } from '../../verdict/record/record.ts'
import { judgeAlert, judgeNoAlert } from './alerts.ts'
import { narrowFacts } from './facts.ts'

const alert = (at: number, status: EventOf<'alert'>['status'] = 'firing', name = 'Sealed') =>
  ({ type: 'alert', at, name, status, receiver: '', procedure: '' }) as const

const judge = (parts: Parts, withinMs = 5000) =>
  judgeAlert({ id: 'alert', kind: 'alert', alert: 'Sealed', withinMs }, smallFacts(parts))

const FAULT = fault(1000)

test.each<[string, Parts, Outcome, number?]>([
  ['is delivered with the fault', { events: [FAULT, alert(1000)] }, 'met'],
  ['is delivered at the limit', { events: [FAULT, alert(6000)] }, 'met'],
  ['is delivered after the limit', { events: [FAULT, alert(6001)] }, 'late-alert'],
  ['is late on a busy host', { events: [FAULT, alert(7000)], host: BUSY }, 'late-alert'],
  ['is late on a disturbed host', { events: [FAULT, alert(7000)], host: DISTURBED }, 'disturbed'],
  ['stays silent on a busy host', { events: [FAULT], host: BUSY }, 'late-alert', 58_000],
  [
    'stays silent while others fire',
    { events: [FAULT, alert(2000, 'firing', 'Down')] },
    'late-alert',
  ],
  ['stays pending', { events: [FAULT, alert(2000, 'pending')] }, 'late-alert'],
  ['was active before the fault', { events: [FAULT, alert(999, 'pending')] }, 'false-alert'],
  ['may still come when the run ends', { events: [FAULT] }, 'short-watch', 59_000],
  ['has no fault', { events: [alert(2000)] }, 'no-fault'],
])('an alert that %s', (_, parts, outcome, withinMs) => {
  expectJudgement(judge(parts, withinMs), outcome)
})

test.each([
  ['', 'unauthenticated_metrics_access = true'],
  ['prometheus_retention_time = "30s"', 'for only 30s after'],
  ['prometheus_retention_time = "1h30s"', 'without disable_hostname = true'],
  ['disable_hostname = true', 'job=vault, team=a'],
])('a silent alert is explained with the telemetry { %s }', (setting, says) => {
  const text = `storage "raft" {}\nlistener "tcp" {}\ntelemetry { ${setting} }`
  const alerts = { rules: '', withinMs: {}, labels: { team: 'a' } }
  const cluster = { config: readUserConfig(text, 'vault.hcl'), alerts }
  const judged = judge({ events: [FAULT], plan: { cluster } })
  expect(judged.explanation?.join()).toContain(says)
  expectJudgement(judged, 'late-alert')
})

test.each([
  ['vault_core_unsealed == 0', true],
  ['vault_core_active == 0', false],
])('an early alert on %s is blamed on the series from the start: %s', (expr, isBlamed) => {
  const alerts = { rules: `- alert: Sealed\n  expr: ${expr}`, withinMs: {}, labels: {} }
  const events = [FAULT, alert(999, 'pending')]
  const { explanation } = judge({ events, plan: { product: 'vault', cluster: { alerts } } })
  expect(explanation?.join().includes('cluster=""')).toBe(isBlamed)
})

test.each<[string, readonly Event[], Outcome]>([
  ['a resolved alert', [alert(1, 'resolved')], 'met'],
  ['a pending alert', [alert(1, 'pending')], 'false-alert'],
  ['two alerts', [alert(1), alert(2)], 'false-alert'],
])('a healthy cluster with %s', (_, events, outcome) => {
  const facts = smallFacts({ events, plan: { cluster: { monitoring: 'quick' } } })
  expectJudgement(judgeNoAlert({ id: 'quiet', kind: 'no-alert' }, facts), outcome)
})

test.each<[string, readonly Event[], Outcome]>([
  ['fires again', [alert(2000), alert(9000, 'resolved'), alert(22_000)], 'met'],
  ['still fires from the first', [alert(2000)], 'not-tested'],
  ['fires only in the third', [alert(31_000)], 'short-watch'],
])('the alert of a second incident %s', (_, alerts, outcome) => {
  const facts = smallFacts({ events: [FAULT, fault(21_000), ...alerts] })
  const objective = { id: 'alert', kind: 'alert', alert: 'Sealed', withinMs: 15_000 } as const
  expectJudgement(judgeAlert(objective, narrowFacts(facts, { from: 20_000, to: 30_000 })), outcome)
})

test.each<[string, typeof BUSY, boolean | undefined]>([
  ['disturbed before it', DISTURBED, true],
  ['disturbed only after it', DISTURBED.filter(({ at }) => at >= 21_000), undefined],
  ['busy with its own cluster', BUSY, undefined],
])('a false alert is a miss on a host that was %s', (_, host, runsAgain) => {
  const events = [alert(20_000), fault(30_000)]
  const facts = smallFacts({ events, host, plan: { cluster: { monitoring: 'quick' } } })
  const quiet = judgeNoAlert({ id: 'quiet', kind: 'no-alert' }, facts)
  for (const { result, reason, wasHostBusy } of [quiet, judge({ events, host })]) {
    expect([result, reason, wasHostBusy]).toEqual(['missed', 'false-alert', runsAgain])
  }
})
