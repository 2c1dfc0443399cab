import { expect, test } from 'vitest'
import { fault, request, smallFacts, step, traffic } from '../../../tests/records/small-run.ts'
import type { Event, SecretVersion } from '../../verdict/record/record.ts'
import { MARKER } from '../record/marker.ts'
import { findDeletions } from './deletions.ts'
import { judgeWrites } from './lost-writes.ts'
import { judgeRecovery } from './recovery.ts'

// Each value is named by the time of its write.
const folder = 'secret/acme/'

const mark = (from: number) =>
  ({ type: 'marker-write', folder, from, at: from + 10, valueId: from, createdMs: from }) as const

const version = (name: string, at: number) => ({ key: folder + name, createdMs: at, valueId: at })

const deletion = (at: number, ...versions: readonly SecretVersion[]): Event[] => [
  { type: 'deletion', at: at - 1, fault: at, folder, versions },
  fault(at, { kind: 'secrets-deleted', isFinal: true }),
]

function read(from: number, values?: Record<string, number>, fault = 10_000): Event {
  const secrets = Object.entries(values ?? {}).map(([name, valueId]) => {
    return { key: folder + (name === 'marker' ? MARKER : name), valueId }
  })
  return { type: 'folder-read', fault, from, at: from + 10, ...(values && { secrets }) }
}

const MARKS = [mark(2000), mark(4000), { ...mark(5000), createdMs: undefined }, mark(6000)]
const VERSIONS = [...[1000, 3999, 7000].map((at) => version('db', at)), version('new', 4001)]
const DELETED = [...MARKS, ...deletion(10_000, ...VERSIONS)]
const BACKUP = { marker: 4000, db: 3999 }
const RESTORED = [read(19_500, {}), read(20_000, BACKUP)]

test.each([
  ['the backup', BACKUP, undefined],
  ['an older backup', { marker: 2000, db: 1000 }, undefined],
  ['later values', { marker: 4000, db: 7000, new: 4001 }, undefined],
  ['a marker whose response was lost', { ...BACKUP, marker: 5000 }, undefined],
  ['nothing', {}, '3 of 3 secrets below secret/acme are gone'],
  ['only the marker', { marker: 4000 }, 'such as secret/acme/db'],
  ['all but the marker', { db: 7000, new: 4001 }, MARKER],
  ['a part of a newer backup', { ...BACKUP, marker: 6000 }, 'such as secret/acme/new'],
  ['a value that is older than the backup', { ...BACKUP, db: 1000 }, 'db, which has another'],
  ['the value of another secret', { ...BACKUP, db: 4001 }, 'db, which has another'],
  ['a wrong value of a newer secret', { ...BACKUP, new: 1 }, 'new, which has another'],
  ['a wrong marker', { ...BACKUP, marker: 1 }, 'marker, which has another'],
])('a repair restores %s', (_, values, problem) => {
  const [found] = findDeletions([...DELETED, read(20_000, values)])
  expect(found?.problem).toEqual(problem && expect.stringContaining(problem))
})

test.each([
  ['before the backup may be missing', 3999, { marker: 4000 }, true],
  ['after the backup may not be missing', 4001, { marker: 4000 }, false],
  ['after the backup comes back', 4001, { marker: 4000, db: 1000 }, true],
])('a version that was soft-deleted %s', (_, deletedMs, values, isBack) => {
  const versions = [{ key: 'secret/acme/db', createdMs: 1000, deletedMs }, version('db', 7000)]
  const [found] = findDeletions([...MARKS, ...deletion(10_000, ...versions), read(20_000, values)])
  expect(found?.problem === undefined).toBe(isBack)
})

test.each([
  ['the first backup', BACKUP, true],
  ['a part of the first backup', { marker: 4000 }, false],
  ['a second backup, without what the first deletion lost', { marker: 25_000, db: 3999 }, true],
  ['a part of a second backup', { marker: 25_000 }, false],
])('the repair of a second deletion restores %s', (_, values, isBack) => {
  const copy = { ...version('db', 19_900), valueId: 3999 }
  const second = [mark(25_000), ...deletion(30_000, copy, version('new', 26_000))]
  const found = findDeletions([...DELETED, ...RESTORED, ...second, read(40_000, values, 30_000)])
  expect(found.map(({ problem }) => problem === undefined)).toEqual([true, isBack])
})

function toFacts(events: readonly Event[], isOtherWriteLost = false) {
  const { plan, history } = traffic()
  const readBack = request('read-back', 60_000, isOtherWriteLost ? { value: null } : {})
  return smallFacts({ plan, events, history: [...history, readBack] })
}

const RTO = { id: 'rto', kind: 'recovery', includesManualSteps: true, withinMs: 10_010 } as const
const APPROVAL = step(15_000, 15_000, { outcome: 'manual', manualMs: 511 })
const NEVER = { result: 'missed', reason: 'not-repaired' }

test.each([
  ['are back at the limit', RESTORED, { result: 'met', low: 9500, value: 10_010 }],
  ['are back around the limit', [read(20_001, BACKUP)], { reason: 'limit-inside' }],
  ['need a manual step', [APPROVAL, ...RESTORED], { reason: 'slow-recovery', value: 10_521 }],
  ['cannot be read at first', [read(21_000), read(22_000, BACKUP)], { reason: 'slow-recovery' }],
  ['are back before an outage', [...RESTORED, read(21_000)], { result: 'met' }],
  ['come back twice', [read(12_000, BACKUP), ...RESTORED], { value: 10_010 }],
  ['are lost again', [...RESTORED, read(21_000, {})], NEVER],
  ['stay deleted', [read(11_000, {})], NEVER],
  ['are never read', [], NEVER],
])('the RTO of secrets that %s', (_, events, expected) => {
  expect(judgeRecovery(RTO, toFacts([...DELETED, ...events]))).toMatchObject(expected)
})

test('a deletion is on the timeline, but is no outage', () => {
  const facts = toFacts([...DELETED, ...RESTORED])
  const deletions = [{ path: 'secret/acme', from: 10_000, to: 20_010, isOpen: false }]
  expect(facts.timeline).toMatchObject({ outages: [], deletions })
  expect(judgeRecovery({ ...RTO, isFailover: true }, facts).measured).toBe('not measured')
})

const RPO = { id: 'rpo', kind: 'rpo', withinMs: 66_000, backupEveryMs: 60_000 } as const
const AGED = { type: 'backups-aged', at: 4500, from: 4010, byMs: 60_000 } as const

test.each([
  ['the newest backup', BACKUP, { result: 'met', low: 63_990, value: 66_000 }],
  ['the previous backup', { marker: 2000, db: 1000 }, { reason: 'old-loss', value: 128_000 }],
  ['a part of the newest backup', { marker: 4000 }, NEVER],
])('the RPO after restoring %s', (_, values, expected) => {
  expect(judgeWrites(RPO, toFacts([...DELETED, AGED, read(20_000, values)]))).toMatchObject(
    expected,
  )
})

test("the RPO of deleted secrets leaves out the drill's own wait", () => {
  const waited = { type: 'overhead', at: 9500, from: 8500, to: 9500 } as const
  const facts = toFacts([...DELETED, AGED, waited, read(20_000, BACKUP)])
  expect(judgeWrites(RPO, facts)).toMatchObject({ result: 'met', value: 65_000 })
})

test('a deletion excuses no lost write elsewhere', () => {
  expect(judgeWrites(RPO, toFacts([...DELETED, ...RESTORED], true)).reason).toBe('lost-write')
})

test.each([
  ['the last values', { db: 7000, new: 4001 }, 'not-tested'],
  ['earlier values', { db: 3999, new: 4001 }, 'not-repaired'],
])('without a marker, %s do not meet an RPO', (_, values, reason) => {
  const facts = toFacts([...deletion(10_000, ...VERSIONS), read(20_000, values)])
  expect(judgeWrites(RPO, facts).reason).toBe(reason)
})
