import { expect, test } from 'vitest'
import type { Objective } from '../record/objectives.ts'
import { describeObjective, formatLimit } from './describe-objective.ts'

const recovery = { kind: 'recovery', withinMs: 5000, includesManualSteps: false }

test.each([
  [{ ...recovery, includesManualSteps: true }, 'RTO (limit 5 s)'],
  [{ ...recovery, isFailover: true }, 'Failover (limit 5 s)'],
  [{ ...recovery, from: 'alert' }, 'RTO after the alert (limit 5 s)'],
  [recovery, 'Automated RTO (limit 5 s)'],
  [{ kind: 'rpo', withinMs: 3_600_000 }, 'RPO (limit 1 h)'],
  [{ kind: 'rpo', withinMs: Number.POSITIVE_INFINITY }, 'Data loss'],
  [{ kind: 'no-outage', ignoreBelowMs: 0 }, 'Availability'],
  [{ kind: 'no-outage', ignoreBelowMs: 200 }, 'Longest outage (limit 200 ms)'],
  [{ kind: 'latency', percentile: 99, withinMs: 50 }, 'p99 latency (limit 50 ms)'],
  [{ kind: 'errors', atMost: 0.007 }, 'Error rate (limit 0.7 %)'],
  [{ kind: 'application', withinMs: 5000 }, 'Applications after Vault (limit 5 s)'],
  [{ kind: 'snapshot-age', maxAgeMs: 5000 }, 'Snapshot age (limit 5 s)'],
  [{ kind: 'snapshot-age' }, 'Snapshot age'],
  [{ kind: 'expected-data' }, 'Data'],
])('%j reads: %s', (objective, text) => {
  const { label, target } = describeObjective(objective as Objective)
  expect(label + formatLimit(target)).toBe(text)
})
