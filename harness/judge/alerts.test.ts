import { expect, test } from 'vitest'
import { readUserConfig } from '../vault/user-config.ts'
import { judgeAlert } from './alerts.ts'
import type { Facts } from './facts.ts'
import { describeMeasurement } from './judgement.ts'

test.each([
  ['is delivered', 'Sealed', 'met', '2 s'],
  ['stays silent while others fire', 'Down', 'missed', 'more than 9 s'],
  ['was active before the fault', 'NoLeader', 'missed', 'too early'],
])('an alert that %s is judged alone', (_, alert, result, measured) => {
  const alerts = [
    { name: 'NoLeader', status: 'pending', receiver: '', at: 500 },
    { name: 'NoLeader', status: 'firing', receiver: '', at: 1500 },
    { name: 'Sealed', status: 'firing', receiver: '', at: 3000 },
  ]
  const timeline = { alerts, faults: [{ issued: 1000 }], phases: [{ to: 10_000 }] }
  const facts = { host: [], events: [], plan: { cluster: {} }, timeline } as unknown as Facts
  const objective = { id: 'own-alerts', kind: 'alert', source: '', alert, withinMs: 5000 } as const
  const judged = judgeAlert(objective, facts)
  expect([judged.result, describeMeasurement(judged)]).toEqual([result, measured])
})

test.each([
  ['no metrics', '', 'telemetry { unauthenticated_metrics_access = true }'],
  ['old ones', 'telemetry { prometheus_retention_time = "30s" }', 'for only 30s after'],
  ['other names', '', 'without disable_hostname = true'],
])('an alert that stays silent, because a sealed server shows %s, says so', (_, text, says) => {
  const config = readUserConfig(`storage "raft" {}\nlistener "tcp" {}\n${text}`, 'vault.hcl')
  const timeline = { alerts: [], faults: [{ issued: 1000 }], phases: [{ to: 10_000 }] }
  const facts = {
    host: [],
    events: [],
    plan: { cluster: { config } },
    timeline,
  } as unknown as Facts
  const objective = { id: 'a', kind: 'alert', source: '', alert: 'Sealed', withinMs: 5000 } as const
  expect(judgeAlert(objective, facts)).toMatchObject({
    result: 'missed',
    because: expect.stringContaining(says),
  })
})
