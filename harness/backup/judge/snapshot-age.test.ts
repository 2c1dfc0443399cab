import { test } from 'vitest'
import { BACKUP, smallFacts } from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { hours, minutes } from '../../lib/time.ts'
import type { SnapshotPlan } from '../record/plan.ts'
import { judgeSnapshotAge } from './snapshot-age.ts'

const NOW = '2027-01-04T09:00:00.000Z'
const aged = (ms: number) => ({ savedAt: new Date(Date.parse(NOW) - ms).toISOString() })
const damaged = [
  { name: 'b.snap', is: 'empty' },
  { name: 'c.snap', is: 'truncated' },
]

test.each<[string, Partial<SnapshotPlan['backup']>, number | undefined, Outcome]>([
  ['is as old as the limit', aged(hours(1)), hours(1), 'met'],
  ['is older than the limit', aged(hours(1) + 1), hours(1), 'old-snapshot'],
  [
    'is the newest, and too old',
    { ...aged(hours(2)), choice: { kind: 'newest' } },
    hours(1),
    'old-snapshot',
  ],
  ['has no limit', { ...aged(hours(99)), choice: { kind: 'random', of: 7 } }, undefined, 'met'],
  ['is 5 min ahead', aged(-minutes(5)), hours(1), 'met'],
  ['is further ahead', aged(-minutes(5) - 1), undefined, 'future-snapshot'],
  ['has damaged successors', { ...aged(1000), damaged }, undefined, 'newer-damaged'],
  ['has no date', {}, hours(1), 'not-tested'],
])('a snapshot that %s', (_, backup, maxAgeMs, outcome) => {
  const facts = smallFacts({
    plan: { kind: 'snapshot-test', backup: { ...BACKUP, ...backup } },
    events: [{ type: 'clock', at: 0, utc: NOW }],
  })
  const objective = { id: 'age', kind: 'snapshot-age', source: '--max-age', maxAgeMs } as const
  expectJudgement(judgeSnapshotAge(objective, facts as never), outcome)
})
