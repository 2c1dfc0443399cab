import { describe, expect, test } from 'vitest'
import { CONSENT, SUBJECT } from '../../tests/support/example-consent.ts'
import { expectRefusal } from '../../tests/support/refusal.ts'
import { partition } from '../drill/faults/network.ts'
import { hostDestroyed, kill, stop } from '../drill/faults/processes.ts'
import type { ClusterEntry } from '../project/clusters.ts'
import { DEFAULT_PROJECT } from '../project/project.ts'
import { computeCode, isConfirmed } from './confirmation.ts'
import { checkBackup, checkClaims, checkLifetime, runStopCommand } from './preflight.ts'
import { planRehearsal } from './rehearsal.ts'
import { checkRights } from './token-policy.ts'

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

  test('may be 1 min ahead', () => {
    expect(check({ savedAt: '2027-01-04T09:01:00Z' })).toBe('a.snap, 0 ms old')
  })

  test.for<[object, string]>([
    [{ savedAt: '2027-01-04T07:59:59Z' }, 'the consent allows 1 h'],
    [{ savedAt: undefined }, 'of unknown age'],
    [{ savedAt: '2027-01-05T00:00:00Z' }, 'in the future'],
    [{ mounts: [{ id: 'theirs' }] }, 'of another cluster'],
    [{ problem: 'truncated' }, 'is truncated'],
  ])('is refused with %o', ([changes, says]) => expectRefusal(() => check(changes), says))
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
    [{ 'kv/data/consent': ['read', 'create'] }, 'can write the consent'],
    [{ 'kv/undelete/consent': ['update'] }, 'can write the consent'],
    [{ 'kv/metadata/consent': ['delete'] }, 'can write the consent'],
    [{ 'kv/metadata/drill/*': ['list'] }, 'lacks rights on kv/metadata/drill/*'],
  ])('is refused with %o', ([changes, says]) => expectRefusal(check(changes), says))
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
    [1, 'transit', 'this cluster has no standby'],
    [3, 'shamir', 'start-nodes: FILE.md'],
  ] as const)('is never skipped where it is impossible: %s nodes, %s', ([nodes, seal, says]) => {
    expectRefusal(() => planRehearsal([kill('all')], { nodes, seal }, []), says)
  })
})

test.for([stop, hostDestroyed])('no fault may end the only server: %#', (end) => {
  const faults = [partition('leader'), end('leader')]
  expect(() => planRehearsal(faults, { nodes: 1, seal: 'transit' }, [])).toThrow('has no standby')
})

describe('the nodes', () => {
  const peers = ['a:8201', 'b:8201', 'c:8201']
  const claims = {
    clusterId: '5e1f',
    seal: 'shamir',
    peers,
    leadsSince: { a: '08:00', b: '', c: '' },
  }
  const voters = ['a', 'b', 'c'].map((id) => ({ id, host: id }))
  const autopilot = { healthy: true, voters, unhealthy: [] }

  test('are accepted as healthy voters with one leader', () => {
    expect(checkClaims(claims, autopilot)).toEqual(claims)
  })

  test.for<[string, object, object, string]>([
    ['a peer is not listed', { leadsSince: { a: '08:00' } }, {}, '"nodes" lists 1'],
    ['two are unhealthy', {}, { healthy: false, unhealthy: ['b', 'c'] }, 'voters: b, c'],
    ['one does not vote', {}, { voters: voters.slice(1) }, '2 vote'],
    ['none leads', { leadsSince: { a: '', b: '', c: '' } }, {}, 'exactly one leader'],
    ['two lead', { leadsSince: { a: '08:00', b: '08:01', c: '' } }, {}, 'exactly one leader'],
  ])('are refused when %s', ([, claimed, state, says]) => {
    expectRefusal(() => checkClaims({ ...claims, ...claimed }, { ...autopilot, ...state }), says)
  })
})

test('the token has to outlive the longest drill', () => {
  const check = (ttl: number, expire_time: string | null) => () =>
    checkLifetime({ ttl, expire_time }, 60_000)
  expect(check(0, null)).not.toThrow()
  expect(check(61, '09:01:01')).not.toThrow()
  expectRefusal(check(60, '09:01:00'), 'the token expires in 1 min')
})

describe('stop-command', () => {
  const run = (command: string | undefined) =>
    runStopCommand({ 'stop-command': command } as ClusterEntry, {
      ...DEFAULT_PROJECT,
      file: import.meta.filename,
    })

  test('is optional', () => run(undefined))

  test('runs beside the project file', () => run('test -e preflight.ts'))

  test('fails without its output', async () => {
    await expect(run('echo secret; false')).rejects.toThrow(/^stop-command has failed$/)
  })
})
