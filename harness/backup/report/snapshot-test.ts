import { count } from '../../lib/count.ts'
import { formatMs } from '../../lib/time.ts'
import type { Metric, ScenarioRun } from '../../report/run-kind.ts'
import type { Section } from '../../report/section.ts'
import type { SnapshotPlan } from '../record/plan.ts'

/** Lists what a snapshot test restored, on which server, and who ran it. */
export function listSnapshotSections({ plan, verdict }: ScenarioRun<SnapshotPlan>): Section[] {
  const { name, bytes = 0, sha256, savedAt, peers, policies, warning, skipped, by } = plan.backup
  const age = savedAt && formatMs(Date.parse(verdict.started) - Date.parse(savedAt))
  const facts = [
    ['File', name],
    ['Saved', savedAt && `${savedAt}, ${age} before the test`],
    ['Size and SHA-256', sha256 && `${bytes.toLocaleString('en')} bytes, ${sha256}`],
    ['Server', `${plan.product} ${verdict.version}`],
    ['Image', verdict.images.join(', ')],
    ['Peers', peers.join(', ')],
    ['Warning', warning && `the snapshot has ${warning}`],
    ['Skipped', skipped.map((other) => `${other.name}: ${other.is}`).join('; ')],
    ['Tested by', `${by} (as stated)`],
  ]
  return [
    { title: 'Snapshot', rows: facts.filter((row): row is string[] => Boolean(row[1])) },
    { title: count(policies.length, 'policy', 'policies'), isFolded: true, items: policies },
  ]
}

/** A test with a weak token can pass, so the result alone does not show that all secrets were read. */
export const SNAPSHOT_METRICS: readonly Metric[] = [
  {
    name: 'secrets_verified',
    help: '1 if the test has read all secrets of the snapshot, or a random sample of all, and else 0.',
    read: ({ verdict }) =>
      Number(verdict.objectives.find(({ id }) => id === 'secrets-read')?.result === 'met'),
  },
]
