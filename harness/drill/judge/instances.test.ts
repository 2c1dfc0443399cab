import { expect, test } from 'vitest'
import { smallFacts, traffic } from '../../../tests/records/small-run.ts'
import type { InstanceName } from '../../verdict/record/applications.ts'
import type { Downtime } from '../../verdict/record/verdict.ts'

/** Each character is the health check of one second, and `x` fails. */
test.each<[string, InstanceName, string, readonly [number, number], string]>([
  ['fails at its start', 'first', 'xx......', [0, 0], ''],
  ['starts in an outage', 'in-outage', 'xx......', [0, 0], '0-2020'],
  ['is healthy for only 4 s', 'first', '.xx....', [0, 0], '1000-6020 open'],
  ['relapses', 'first', '.x..x......', [0, 0], '1000-5020'],
  ['fails twice', 'first', '.xx......xx', [0, 0], '1000-3020, 9000-10020 open'],
  ['fails once in an outage', 'first', '.x......', [1000, 2000], '1000-2020'],
  ['fails once before an outage', 'first', '.x......', [1100, 2000], ''],
  ['fails once after an outage', 'first', '.x......', [0, 900], ''],
  ['is never checked', 'first', '', [0, 0], ''],
])('the downtimes of an instance that %s', (_, instance, checks, outage, expected) => {
  const about = { application: 'shop', instance }
  const { plan, history } = traffic(outage)
  const own = [...checks].map((check, i) => ({
    ...about,
    from: 1000 * i,
    to: 1000 * i + 20,
    isHealthy: check === '.',
  }))
  const started = { type: 'application', at: 0, ...about, change: 'started', saw: '' } as const
  const { instances = [] } = smallFacts({
    plan: { ...plan, applications: [{ name: 'shop', compose: '' }] },
    history,
    events: [started, { ...started, change: 'fails' }, { ...started, application: 'other' }],
    healthChecks: [...own, ...own.map((each) => ({ ...each, application: 'other' }))],
  }).timeline
  const describeDowntime = ({ from, to, isOpen }: Downtime) =>
    `${from}-${to}${isOpen ? ' open' : ''}`
  expect(instances.map(({ downtimes }) => downtimes.map(describeDowntime).join(', '))).toEqual([
    expected,
  ])
})
