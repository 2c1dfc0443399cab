import { expect, test } from 'vitest'
import { applyRaftLog, findSettlingTime } from './raft-timing.decide.ts'

const START = Date.parse('2026-03-02T10:00:00Z')
const at = (seconds: number) => new Date(START + 1000 * seconds).toISOString()

const config = (multiplier: number) =>
  `&raft.Config{ProtocolVersion:3, HeartbeatTimeout:${3e9 * multiplier}, ElectionTimeout:${3e9 * multiplier}, CommitTimeout:50000000, LeaderLeaseTimeout:${5e8 * multiplier}, LocalID:"vault-1"}`
const created = (seconds: number, multiplier = 5) =>
  `${at(seconds)} [INFO]  storage.raft: creating Raft: config=${JSON.stringify(config(multiplier))}`
const reloaded = (seconds: number) =>
  `${at(seconds)} [INFO]  storage.raft: reloaded raft config: settings="{10240 2m0s 8192 5s 5s}"`
const asJson = (seconds: number, message: string, fields: object) =>
  JSON.stringify({
    '@level': 'info',
    '@message': message,
    '@module': 'storage.raft',
    '@timestamp': at(seconds),
    ...fields,
  })

const DEFAULT = { heartbeatMs: 5000, leaseMs: 2500 }

test.each([
  ['has just started', [created(1)], DEFAULT, 31.25],
  ['was reloaded', [created(1), '==> Vault reload triggered', reloaded(2)], DEFAULT, 2],
  [
    'was reloaded, and logs JSON',
    [
      asJson(1, 'creating Raft', { config: config(5) }),
      asJson(2, 'reloaded raft config', { settings: { HeartbeatTimeout: 5e9 } }),
    ],
    DEFAULT,
    2,
  ],
  ['was unsealed again after its reload', [created(1), reloaded(2), created(9)], DEFAULT, 39.25],
  ['was reloaded only before its restart', [created(-9), reloaded(-8), created(1)], DEFAULT, 31.25],
  ['was reloaded while it was sealed', ['==> Vault reload triggered', created(1)], DEFAULT, 31.25],
  ['has a multiplier of its own', [created(1, 10)], { heartbeatMs: 10_000, leaseMs: 5000 }, 61.25],
  [
    'was only reloaded after a start with another timing',
    [created(1, 1), reloaded(2)],
    { heartbeatMs: 5000, leaseMs: 500 },
    2,
  ],
  [
    'logs the end of its tripled timeouts as a trace',
    [created(1), `${at(20)} [TRACE] storage.raft: reloaded raft config to set lower timeouts`],
    DEFAULT,
    31.25,
  ],
  ['logs nothing', [], {}, 31.5],
])('the timing of a server that %s', (_, lines, values, settlesAfter) => {
  const timing = applyRaftLog({ startedAt: START }, lines.join('\n'))
  expect({ heartbeatMs: timing.heartbeatMs, leaseMs: timing.leaseMs }).toEqual(values)
  expect(findSettlingTime(timing, 5) - START).toBe(1000 * settlesAfter)
})

test('what is known outlasts an emptied log, and a log that is read twice', () => {
  const elected = `${at(3)} [INFO]  storage.raft: entering leader state: leader="Node at a [Leader]"`
  const log = [created(1), reloaded(2), elected].join('\n')
  const known = applyRaftLog({ startedAt: START }, log)
  expect(known).toMatchObject({ reloadedAt: START + 2000, electedAt: START + 3000 })
  expect([applyRaftLog(known, ''), applyRaftLog(known, log)]).toEqual([known, known])
})
