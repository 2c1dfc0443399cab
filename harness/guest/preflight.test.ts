import { describe, expect, test } from 'vitest'
import { CONSENT, SUBJECT } from '../../tests/support/example-consent.ts'
import { partition } from '../faults/network.ts'
import { hostDestroyed, kill } from '../faults/processes.ts'
import { computeCode, isConfirmed } from './confirmation.ts'
import { checkBackup } from './preflight.ts'
import { planRehearsal } from './rehearsal.ts'
import { checkRights } from './rights.ts'

test('only the code of this very plan confirms it, and never in a dry run', () => {
  const [code, other] = [computeCode(['kill']), computeCode(['stop'])]
  const options = [{ yes: code }, {}, { yes: other }, { yes: code, dryRun: true }]
  expect(options.map((each) => isConfirmed(each, code))).toEqual([true, false, false, false])
})

describe('the newest backup', () => {
  const snapshot = { savedAt: '2027-01-04T08:00:00Z', mounts: [{ id: 'ours' }] }
  const check = (changes: object) =>
    checkBackup(
      { name: 'a.snap', snapshot: { ...snapshot, ...changes } },
      'ours',
      CONSENT,
      SUBJECT.now,
    )

  test('may be as old as the consent allows', () => expect(check({})).toBe('a.snap, 1 h old'))

  test.for<[object, string]>([
    [{ savedAt: '2027-01-04T07:59:59Z' }, 'the consent allows 1 h'],
    [{ savedAt: undefined }, 'the consent allows 1 h'],
    [{ savedAt: '2027-01-05T00:00:00Z' }, 'in the future'],
    [{ mounts: [{ id: 'theirs' }] }, 'of another cluster'],
    [{ problem: 'truncated' }, 'is truncated'],
  ])('is refused with %o', ([changes, says]) => expect(() => check(changes)).toThrow(says))
})

describe('the token', () => {
  const granted = {
    'kv/data/drill/*': ['create', 'read', 'update', 'delete'],
    'kv/metadata/drill/*': ['list', 'delete'],
    'kv/data/consent': ['read'],
    'sys/storage/raft/configuration': ['read'],
    'sys/storage/raft/autopilot/state': ['read'],
  }
  const at = (path: string) => ({ mount: 'kv/', mountId: '', path })
  const check = (changes: object) => () =>
    checkRights({ ...granted, ...changes }, at('drill'), at('consent'))

  test('is accepted with the documented policy', () => expect(check({})).not.toThrow())

  test.for<[object, string]>([
    [{ 'kv/data/consent': ['root'] }, 'can write the consent'],
    [{ 'kv/data/consent': ['read', 'patch'] }, 'can write the consent'],
    [{ 'kv/undelete/consent': ['update'] }, 'can write the consent'],
    [{ 'kv/metadata/consent': ['delete'] }, 'can write the consent'],
    [{ 'kv/metadata/drill/*': ['list'] }, 'lacks rights on kv/metadata/drill/*'],
  ])('is refused with %o', ([changes, says]) => expect(check(changes)).toThrow(says))
})

describe('the restart of a standby', () => {
  test.for([
    ['is left out while the quorum stays', kill('leader'), 3, 'transit', undefined],
    ['precedes the loss of the quorum', kill('standbys'), 3, 'transit', {}],
    [
      'needs a procedure to unseal',
      hostDestroyed('all'),
      5,
      'shamir',
      { procedure: 'start-nodes' },
    ],
    ['is left out if the only server keeps running', partition('leader'), 1, 'transit', undefined],
  ] as const)('%s', ([, fault, nodes, seal, rehearsal]) => {
    expect(planRehearsal([fault], { nodes, seal }, ['start-nodes'])).toEqual(rehearsal)
  })

  test.for([
    [1, 'transit', 'this cluster has none'],
    [3, 'shamir', 'start-nodes: FILE.md'],
  ] as const)('is never skipped where it is impossible: %s nodes, %s', ([nodes, seal, says]) => {
    expect(() => planRehearsal([kill('all')], { nodes, seal }, [])).toThrow(says)
  })
})
