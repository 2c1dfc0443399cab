import { describe, expect, test } from 'vitest'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { formatValue } from '../../../tests/support/verdict-text.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import type { SnapshotPlan } from '../record/plan.ts'

const plan: SnapshotPlan = {
  kind: 'snapshot-test',
  format: 2,
  name: 'snapshot-test',
  title: '',
  source: '',
  product: 'vault',
  version: '1.21.4',
  objectives: [{ id: 'recovery', kind: 'restore', source: '' }],
  changes: [],
  backup: {
    name: 'vault.snap',
    sha256: 'of the backup',
    savedAt: '2026-12-22T02:00:00.000Z',
    opensWith: '3 of 5 unseal keys',
    peers: [],
    policies: [],
    skipped: [],
    by: 'ada@laptop',
  },
}

const restored = (sha256 = 'of the backup') =>
  ({ type: 'restore', from: 1000, to: 3500, sha256 }) as const
const step = {
  type: 'step',
  origin: 'built-in',
  procedure: 'snapshot-test',
  number: 1,
  title: 'Restore',
  from: 0,
  to: 0,
} as const
const failed = { ...step, outcome: 'failed' } as const

function judge(...events: readonly EventBody[]) {
  const all: readonly EventBody[] = [
    { type: 'clock', utc: '2026-12-22T09:00:00.000Z' },
    { type: 'phase', name: 'body' },
    ...events,
    { type: 'phase', name: 'end' },
  ]
  const record = { folder: '', plan, history: [], host: [], load: [] }
  return judgeRun({ ...record, events: all.map((event, at) => ({ at, ...event })) })
}

describe('a snapshot test', () => {
  test.each<[string, readonly EventBody[], string, string]>([
    [
      'passes when this very file was restored',
      [restored()],
      'passed',
      'Restore: 2.5 s (with 3 of 5 unseal keys).',
    ],
    [
      'shows nothing when another file was restored',
      [restored('other')],
      'inconclusive',
      'The backup was not restored.',
    ],
    ['shows nothing when no file was restored', [], 'inconclusive', 'The backup was not restored.'],
    [
      'fails when the backup does not open',
      [
        failed,
        { type: 'error', blame: 'cluster', kind: 'other', message: 'the server refuses it' },
      ],
      'failed',
      'The server refuses it.',
    ],
    [
      'shows nothing when something was missing',
      [
        failed,
        { type: 'doubt', kind: 'not-tested', text: 'not tested, because there is no Docker' },
      ],
      'inconclusive',
      'Not tested, because there is no Docker.',
    ],
    [
      'fails when secrets are missing',
      [
        restored(),
        {
          type: 'check',
          kind: 'fact',
          title: 'its secrets can be read',
          expected: '4',
          saw: '3',
          outcome: 'missed',
        },
      ],
      'failed',
      'Its secrets can be read: expected 4, found 3.',
    ],
  ])('%s', (_, events, result, because) => {
    const verdict = judge(...events)
    expect(verdict).toMatchObject({ result, because })
    expect(formatValue(verdict.objectives)).toMatchSnapshot()
  })
})
