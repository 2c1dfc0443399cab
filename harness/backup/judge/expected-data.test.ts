import { expect, test } from 'vitest'
import { BACKUP } from '../../../tests/records/small-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import type { RunHeader } from '../../verdict/record/run-header.ts'
import type { Contents, SecretCounts, VaultMount } from '../record/contents.ts'
import type { Baseline, Expectations } from '../record/expectations.ts'
import { buildSnapshotInventory, judgeExpectedData } from './expected-data.ts'
import { findLosses } from './losses.ts'

const NONE = { returned: 0, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
const kv = (
  stored: number,
  id = 'kv',
  counts: Partial<SecretCounts> = { returned: stored },
): VaultMount => ({
  id,
  path: `${id}/`,
  entries: 2 * stored,
  secrets: { stored, ...NONE, ...counts },
})
const pki = (entries: number): VaultMount => ({
  id: 'pki',
  namespace: 'team/',
  path: 'pki/',
  entries,
})
const unseen = (entries: number, id = 'hidden'): VaultMount => ({ id, entries })

type Mounts = readonly VaultMount[]

function restore(
  mounts: Mounts,
  expected?: Partial<Expectations>,
  access: Contents['access'] = 'mounts',
) {
  const stored = mounts.map(({ id, entries, secrets }) => {
    return { id, items: secrets ? { secrets: secrets.stored } : { entries } }
  })
  const inventory = { mounts: stored, policies: 0 }
  const backup = { ...BACKUP, inventory, expected: { baselines: [], ...expected } }
  const policies = { stored: 0, parsed: 0, refused: [] }
  const contents = { clusterId: 'A', access, mounts, isSample: false, policies }
  return {
    plan: { format: 4 as const, backup, run: { id: 'today' } as RunHeader },
    events: [{ type: 'contents', at: 0, ...contents } as const],
  }
}

const baseline = (mounts: Mounts, rest?: Partial<Baseline>) =>
  ({ ...buildSnapshotInventory(restore(mounts)), run: 'monday', ...rest }) as Baseline

const OBJECTIVE = { id: 'data', kind: 'expected-data' } as const

test.each<[string, Mounts, Mounts, Outcome, Contents['access']?]>([
  ['a fifth of all secrets is gone', [kv(100)], [kv(80)], 'met'],
  ['more than a fifth is gone', [kv(100)], [kv(79)], 'missing-data'],
  ['40 % of a mount is gone', [kv(2000), kv(10, 'b')], [kv(2000), kv(6, 'b')], 'met'],
  ['half of a mount is gone', [kv(2000), kv(10, 'b')], [kv(2000), kv(5, 'b')], 'missing-data'],
  ['one of two secrets is gone', [kv(2)], [kv(1)], 'met'],
  ['the last secret is gone', [kv(1), pki(1)], [kv(0), pki(1)], 'missing-data'],
  ['a mount has moved', [kv(9)], [{ ...kv(9), path: 'new/' }], 'met'],
  ['a mount was created again', [kv(9)], [{ ...kv(9), id: 'new' }], 'missing-data'],
  ['an empty mount was created again', [kv(9), pki(0)], [kv(9), { ...pki(1), id: 'new' }], 'met'],
  ['an engine has fewer entries', [pki(90)], [pki(1)], 'missing-data'],
  ['an engine has lost all entries', [kv(9), pki(1)], [kv(9), pki(0)], 'missing-data'],
  ['an engine has stayed empty', [kv(9), pki(0)], [kv(9), pki(0)], 'met'],
  ['an empty engine is gone', [kv(9), pki(0)], [kv(9)], 'missing-data'],
  ['an empty engine is hidden', [kv(9), pki(0)], [kv(9)], 'met', 'limited'],
  ['an unseen mount was replaced', [unseen(9)], [unseen(9, 'new')], 'missing-data', 'none'],
  ['an unseen mount without data is gone', [kv(9), unseen(0)], [kv(9)], 'met'],
  ['a mount that is now unseen has shrunk', [kv(9)], [unseen(3, 'kv')], 'missing-data', 'none'],
  ['a mount that was unseen has shrunk', [unseen(9, 'kv')], [kv(3)], 'missing-data'],
  [
    'a sample of 500 has few values',
    [kv(1000)],
    [kv(1000, 'kv', { returned: 200, deleted: 100, destroyed: 100, unreadable: 100 })],
    'missing-data',
  ],
  [
    'a sample of 499 has few values',
    [kv(1000)],
    [kv(1000, 'kv', { returned: 200, deleted: 299 })],
    'met',
  ],
])('since the last test, %s', (_, before, now, outcome, access) => {
  const record = restore(now, { baselines: [baseline(before)] }, access)
  expectJudgement(judgeExpectedData(OBJECTIVE, record), outcome)
})

const [SAME, FOREIGN] = [baseline([kv(9)]), baseline([kv(9)], { clusterId: 'B', run: 'sunday' })]

test.each<[string, Mounts, Partial<Expectations>, Outcome]>([
  ['is empty', [], {}, 'empty-snapshot'],
  ['is expected to be empty', [], { secrets: 0, clusterId: undefined }, 'met'],
  [
    'is as the project says',
    [kv(9), pki(1)],
    { clusterId: 'A', secrets: 9, mounts: ['team/pki/'] },
    'met',
  ],
  [
    'is not as the project says',
    [kv(9)],
    { clusterId: 'B', secrets: 10, mounts: ['a/', 'b/'] },
    'other-cluster',
  ],
  ['may have a mount that is unseen', [unseen(1)], { mounts: ['a/'] }, 'not-tested'],
  ['may have enough unseen secrets', [kv(9), unseen(1)], { secrets: 10 }, 'not-tested'],
  [
    'cannot have enough unseen secrets',
    [{ ...kv(9), path: undefined }, unseen(1)],
    { secrets: 11 },
    'missing-data',
  ],
  ['is of another cluster than the last one', [kv(9)], { baselines: [FOREIGN] }, 'other-cluster'],
  [
    'is of the accepted cluster',
    [kv(9)],
    { baselines: [SAME, FOREIGN], accepted: 'monday' },
    'met',
  ],
  ['is older than all tests', [kv(1)], { baselines: [SAME], exception: 'older' }, 'met'],
  ['is from the time of a change', [kv(1)], { exception: 'changed' }, 'met'],
  ['follows unreadable records', [kv(1)], { unreadable: ['sunday', 'monday'] }, 'met'],
])('a snapshot that %s', (_, mounts, expected, outcome) => {
  expectJudgement(judgeExpectedData(OBJECTIVE, restore(mounts, expected)), outcome)
})

test.each<[string, Mounts, Outcome]>([
  ['has data', [kv(9)], 'not-tested'],
  ['is empty', [], 'empty-snapshot'],
])('a snapshot that was not restored, and %s', (_, mounts, outcome) => {
  expectJudgement(judgeExpectedData(OBJECTIVE, { ...restore(mounts), events: [] }), outcome)
})

test.each([
  ['has expired', 1000, []],
  ['is still valid', 1001, ['the mount team/pki/ has lost 1 of its keys and issuers']],
])('the losses if an idle issuer is deleted that %s', (_, expiresAt, losses) => {
  const items = [{ id: 'old', name: 'issuer', outcome: 'idle', text: '', expiresAt } as const]
  const before = baseline([{ ...pki(1), probe: { outcome: 'used', text: '', items } }])
  const withIssuers = (...keyIds: readonly string[]) => ({
    ...before,
    savedAt: 1000,
    mounts: before.mounts.map((mount) => ({ ...mount, items: { issuers: keyIds.length }, keyIds })),
  })
  expect(findLosses(withIssuers('old', 'new'), withIssuers('new'))).toEqual(losses)
})

test('the items of an older format are no baseline, because their IDs were random', () => {
  const items = [{ id: 'a', name: 'role', outcome: 'used', text: 'issued' } as const]
  const { plan, events } = restore([{ ...pki(1), probe: { outcome: 'used', text: '', items } }])
  const count = (format: 3 | 4) =>
    buildSnapshotInventory({ plan: { ...plan, format }, events })?.mounts[0]?.working?.length
  expect([count(3), count(4)]).toEqual([undefined, 1])
})
