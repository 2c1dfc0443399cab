import type { SnapshotPlan } from '../../harness/backup/record/plan.ts'
import { resolvePlan } from '../../harness/drill/plan/resolve-plan.ts'
import type { Plan } from '../../harness/drill/record/plan.ts'
import { scenario } from '../../harness/drill/scenario/scenario.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import type { EventBody, Operation } from '../../harness/verdict/record/record.ts'
import { NO_CLIENTS } from '../records/no-clients.ts'

const READ_BACK: Operation = {
  id: 1,
  client: 'a',
  lane: 'read-back',
  f: 'read',
  key: 'a',
  via: 'balancer',
  value: null,
  due: 7,
  call: 7,
  end: 8,
  outcome: 'ok',
}

type Options = {
  /** Whether its check holds. */
  readonly holds?: boolean
  /** ISO 8601. */
  readonly started?: string
  readonly plan?: Partial<Plan>
  /** What happens before the check. */
  readonly events?: readonly EventBody[]
}

/** The smallest record that gets a verdict: no clients, and one check. It is judged in no time. */
export function checkRecord(name: string, options: Options = {}): RunRecord<Plan> {
  const { holds = true, started = '2026-01-18T02:00:00.000Z', plan, events = [] } = options
  const parts = scenario('The KMS key is as it should be', { source: 'RB 5.1', objectives: [] })
  const planned = resolvePlan(parts, {
    name,
    product: 'openbao',
    version: '2.6.2',
    seed: 'a',
  })
  const all: readonly EventBody[] = [
    { type: 'clock', utc: started },
    { type: 'phase', name: 'start' },
    { type: 'server', node: 'vault-1', version: '2.6.2', image: 'sha256:7f3a' },
    { type: 'phase', name: 'steady' },
    { type: 'phase', name: 'body' },
    ...events,
    {
      type: 'check',
      kind: 'fact',
      title: 'the state of the key',
      expected: 'true',
      saw: String(holds),
      outcome: holds ? 'met' : 'missed',
    },
    { type: 'phase', name: 'read-back' },
    { type: 'phase', name: 'end' },
    { type: 'clock', utc: new Date(Date.parse(started) + 10).toISOString() },
  ]
  return {
    folder: '',
    plan: { ...planned, clients: NO_CLIENTS, ...plan },
    events: all.map((event, at) => ({ at, ...event })),
    history: [READ_BACK],
    host: [],
    load: [],
  }
}

/** The same for a snapshot test. */
export function snapshotTestRecord(
  plan: Partial<SnapshotPlan> & Pick<SnapshotPlan, 'backup'>,
  options: Omit<Options, 'plan'> = {},
): RunRecord<SnapshotPlan> {
  const record = checkRecord('snapshot-test', options)
  const { format, name, title, source, product, version, objectives, changes } = record.plan
  const common = { format, name, title, source, product, version, objectives, changes }
  return { ...record, plan: { kind: 'snapshot-test', ...common, ...plan } }
}
