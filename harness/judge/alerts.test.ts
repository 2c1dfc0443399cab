import { expect, test } from 'vitest'
import type { UserConfig } from '../record/plan.ts'
import { judgeAlert } from './alerts.ts'
import type { Facts } from './facts.ts'
import { describeMeasurement } from './judgement.ts'

test.each([
  ['the first that fires', ['Sealed', 'Down'], 'met', '2 s (fired: Sealed; not tested: Down)'],
  [
    'none that was active before the fault',
    ['NoLeader', 'Down'],
    'missed',
    'more than 9 s (active before the fault: NoLeader; not tested: Down)',
  ],
  ['no other alert', ['NoLeader'], 'missed', 'too early'],
])("of a user's alerts, %s counts", (_, alert, result, measured) => {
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

test.each<[string, Partial<UserConfig>, string]>([
  ['no metrics', { hidesMetrics: true }, 'telemetry { unauthenticated_metrics_access = true }'],
  ['old ones', { telemetry: '"prometheus_retention_time" = "30s"' }, 'for only 30s after'],
])('an alert that stays silent, because a sealed server shows %s, says so', (_, config, says) => {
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
