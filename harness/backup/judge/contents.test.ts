import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { snapshotTestRecord } from '../../../tests/support/check-record.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { formatChanges } from '../../../tests/support/verdict-text.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { KINDS } from '../../cli/kinds.ts'
import { describeVerdict } from '../../cli/print-verdict.ts'
import { showsFacts } from '../../evidence/clauses.ts'
import { readReview } from '../../evidence/review.ts'
import { buildOverview } from '../../report/overview.ts'
import { readRun } from '../../report/read-run.ts'
import { listHeadlinePhrases } from '../../verdict/caveats.ts'
import type { Contents, SecretCounts, VaultMount } from '../record/contents.ts'

const home = mkdtempSync(join(tmpdir(), 'contents-'))
afterAll(() => rmSync(home, { recursive: true }))

const NONE = { returned: 0, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
const kv = (stored: number, counts: Partial<SecretCounts>, path = 'secret/'): VaultMount => {
  return { id: path, path, entries: 0, secrets: { stored, listed: stored, ...NONE, ...counts } }
}
const unseen: VaultMount = { id: 'a', entries: 0, secrets: { stored: 40, ...NONE } }
const good = kv(100, { returned: 100 }, 'good/')

const NO_ENTRIES = { leftOut: 0, removed: 0, sealed: 0, refused: 0, damaged: 0, named: [] }
const ENTRIES = { stored: 200, read: 200, ...NO_ENTRIES }

function recordOf(...all: readonly Partial<Contents>[]) {
  const policies = { stored: 2, parsed: 2, refused: [] }
  const usual = {
    clusterId: 'a',
    access: 'mounts',
    mounts: [good],
    entries: ENTRIES,
    isSample: false,
    policies,
  } as const
  const backup = { name: 'a.snap', sha256: 'ab', peers: [], policies: [], skipped: [], by: 'ada' }
  const events = all.map((contents) => ({ type: 'contents', ...usual, ...contents }) as const)
  return snapshotTestRecord({ backup }, { events })
}

/** The test's snapshot has the rows about the contents, and what was not checked. */
function judge(record: ReturnType<typeof recordOf>) {
  const verdict = judgeRun(record)
  expect(formatChanges(verdict, judgeRun(recordOf()))).toMatchSnapshot()
  return verdict
}

test.each<[string, readonly VaultMount[], string]>([
  ['all values are destroyed', [kv(3, { destroyed: 3 })], '3 of 3 secrets have no value'],
  ['most are destroyed', [kv(5, { destroyed: 3, returned: 2 })], '3 of 5 secrets have no value'],
  ['all are soft-deleted', [kv(5, { deleted: 5 })], '(0 destroyed, 5 soft-deleted)'],
  ['one large mount is destroyed', [good, kv(40, { destroyed: 40 })], 'In secret/, 40 of 40'],
  [
    'one value is unreadable',
    [kv(9, { returned: 8, unreadable: 1 })],
    '1 secret in secret/ cannot',
  ],
  ['a name is not listed', [kv(4, { listed: 3, returned: 3 })], 'lists 3 of the 4 secrets'],
])('a snapshot test fails when %s', (_, mounts, because) => {
  const verdict = judge(recordOf({ mounts }))
  expect(verdict).toMatchObject({ result: 'failed', because: expect.stringContaining(because) })
})

test('a damaged entry fails, and is named', () => {
  const named = [{ name: 'transit/: the key orders', why: 'cannot be decrypted' }]
  expect(judge(recordOf({ entries: { ...ENTRIES, read: 198, damaged: 2, named } }))).toMatchObject({
    result: 'failed',
    because: '2 of 200 stored entries are damaged.',
    explanation: ['transit/: the key orders cannot be decrypted', '1 more'],
  })
})

test.each<[string, Partial<Contents>]>([
  ['there is no token', { access: 'none', mounts: [unseen] }],
  ['the token sees no mount', { access: 'limited', mounts: [unseen] }],
  ['the token may only list', { mounts: [kv(20, { denied: 20 })] }],
])('a test that reads no data proves only the unsealing, when %s', (_, contents) => {
  const record = recordOf({ ...contents, entries: undefined })
  expect(judge(record)).toMatchObject({ result: 'inconclusive', reasons: ['not-tested'] })
  const backup = { ...record.plan.backup, isUnsealingOnly: true } as const
  const { result, caveats } = judgeRun({ ...record, plan: { ...record.plan, backup } })
  expect([result, ...listHeadlinePhrases(caveats)]).toEqual([
    'passed',
    'only the unsealing was tested',
  ])
})

test.each([
  ['has only read a role', 'used', 'read', 'inconclusive'],
  ['has only found an idle issuer', 'idle', 'it has no private key', 'inconclusive'],
  ['has used a role', 'used', 'issued a certificate', 'passed'],
] as const)('a test that reads no secret, and %s', (_, outcome, text, result) => {
  const items = [{ id: 'a', name: 'item', outcome, text }]
  const probe = { outcome: 'used', text: '', listed: 1, items } as const
  const mounts = [kv(20, { denied: 20 }), { id: 'b', path: 'b/', entries: 1, probe }]
  expect(judgeRun(recordOf({ mounts, entries: undefined })).result).toBe(result)
})

test('a sample fails when most of it is destroyed', () => {
  const mounts = [kv(200_000, { destroyed: 900, returned: 100 })]
  expect(judge(recordOf({ mounts, isSample: true })).result).toBe('failed')
})

test('a policy that only the upgrade refuses is named with that release', () => {
  const policies = { stored: 2, parsed: 1, refused: [{ name: 'app', why: 'twice' }] }
  const { because } = judge(recordOf({}, { upgrade: 'OpenBao 2.7.2', policies }))
  expect(because).toBe('OpenBao 2.7.2: the policy app is refused: twice.')
})

test.each<[string, Partial<Contents>, string, boolean]>([
  ['everything was read', {}, '', true],
  ['most secrets are soft-deleted', { mounts: [kv(50, { deleted: 48, returned: 2 })] }, '', true],
  ['a small mount is retired', { mounts: [good, kv(2, { destroyed: 2 })] }, '', true],
  ['there is no secret', { mounts: [kv(0, {})] }, '', false],
  [
    'a sample was read',
    { mounts: [kv(200_000, { returned: 5000 })], isSample: true },
    '195,000 of 200,000 secrets not read (a random sample of 5,000 was read)',
    true,
  ],
  [
    'a sample was drawn from some folders',
    { mounts: [kv(90, { returned: 50, listed: undefined })], isSample: true },
    '40 of 90 secrets not read (a random sample of 50 was read)',
    false,
  ],
  [
    'the token may read a few',
    { mounts: [kv(42, { destroyed: 2, denied: 40 })] },
    '40 of 42 secrets not read',
    false,
  ],
  ['the token may not read the storage', { entries: undefined }, 'stored entries not read', true],
  [
    'a namespace is sealed',
    {
      mounts: [good, { ...unseen, isSealed: true }],
      sealedNamespaces: [{ id: 'a', path: 'tenant/', threshold: 2, shares: 3 }],
    },
    'the namespace tenant/ is sealed',
    false,
  ],
  [
    'a policy is hidden',
    { policies: { stored: 2, parsed: 1, refused: [] } },
    '1 of 2 policies not checked',
    true,
  ],
])(
  'a snapshot test passes, and names what it left out, when %s',
  async (_, contents, gap, isEvidence) => {
    const record = recordOf(contents)
    const verdict = judge(record)
    expect(listHeadlinePhrases(verdict.caveats).join()).toBe(gap)
    expect(describeVerdict('a.snap', verdict)[0]).toContain(gap)
    const run = await readRun(writeRun(home, [record]), KINDS)
    expect(buildOverview(run).title).toBe(gap ? `Passed (${gap})` : 'Passed')
    const needs = ['backup', 'secrets-read']
    expect(run.scenarios.some((each) => showsFacts(needs, each, readReview(run)))).toBe(isEvidence)
  },
)

const engine = (path: string, outcome: 'used' | 'failed' | 'unchecked'): VaultMount => ({
  id: path,
  namespace: 'team/',
  path,
  entries: 1,
  probe: { outcome, text: `it is ${outcome}` },
})
const stores = (length: number) => Array.from({ length }, (_, i) => kv(1, { returned: 1 }, `${i}/`))
const FAILED = { probe: { outcome: 'failed', text: 'internal error' } } as const

test.each<[string, Partial<Contents>, string]>([
  ['all engines work', { mounts: [good, engine('pki/', 'used')] }, 'met met met'],
  [
    'an engine is not checked',
    { mounts: [good, engine('pki/', 'used'), engine('aws/', 'unchecked')] },
    'met inconclusive met',
  ],
  [
    'two engines fail',
    { mounts: [good, engine('pki/', 'failed'), engine('ssh/', 'failed')] },
    'met missed met',
  ],
  [
    'a mount is unseen',
    { mounts: [good, engine('pki/', 'used'), { id: 'a', entries: 1 }] },
    'inconclusive inconclusive met',
  ],
  [
    'two stores return errors',
    {
      mounts: [
        { ...good, ...FAILED },
        { ...kv(2, { unreadable: 2 }), ...FAILED },
      ],
    },
    'missed met',
  ],
  ['a store of 9 is destroyed', { mounts: [good, kv(9, { destroyed: 9 })] }, 'met met'],
  ['a store of 10 is destroyed', { mounts: [good, kv(10, { destroyed: 10 })] }, 'missed met'],
  [
    'half of a store is destroyed',
    { mounts: [kv(20, { destroyed: 10, returned: 10 })] },
    'met met',
  ],
  [
    'a part of a sample is denied',
    { mounts: [kv(9, { returned: 2, denied: 1 })], isSample: true },
    'inconclusive met',
  ],
  [
    'a sample leaves out a store',
    { mounts: [good, kv(9, { listed: undefined })], isSample: true },
    'inconclusive met',
  ],
  [
    'the token is limited',
    { mounts: [kv(9, { returned: 2 })], access: 'limited' },
    'inconclusive met',
  ],
  ['there are 10 stores', { mounts: stores(10) }, 'met met'],
  ['there are 11 stores', { mounts: stores(11) }, 'met met'],
])('the rows of a snapshot test, when %s', (_, contents, results) => {
  const rows = judge(recordOf(contents)).objectives.filter(
    ({ id }) => id !== 'check' && id !== 'entries-read',
  )
  expect(rows.map(({ result }) => result).join(' ')).toBe(results)
})

test('a gap that only the upgraded server has is named with its release', () => {
  const policies = { stored: 2, parsed: 1, refused: [] }
  const upgraded = { upgrade: 'Vault 2.1', policies, mounts: [good, engine('aws/', 'unchecked')] }
  expect(listHeadlinePhrases(judge(recordOf({ policies }, upgraded)).caveats)).toEqual([
    'the test did not log in or read as your applications do',
    '1 of 2 policies not checked',
    'on Vault 2.1, 1 mount not fully checked',
  ])
})
