import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { hours } from '../../lib/time.ts'
import { ProjectFile } from '../../project/schema.ts'
import { isSetup } from '../../verdict/caveats.ts'
import { judgeDrill } from './judge.ts'

/** Judges a real run of a job with a backup each hour, whose last run had these facts. */
function judge(facts: object, accept?: Readonly<Record<string, string>>) {
  const { plan, events, ...rest } = readKeptRun('backup-on-node')
  const job = { hasRootToken: false, isOnlyOnNodes: false, ...facts }
  return judgeDrill({
    ...rest,
    plan: { ...plan, backups: { ...plan.backups, accept } },
    events: events.map((each) => (each.type === 'backup-job' ? { ...each, ...job } : each)),
  })
}

test.each([
  ['logs in at each run', {}],
  ['renews its token in time', { tokenTtlMs: hours(2), isRenewed: true }],
])('a job that %s passes without a caveat beside its result', (_, facts) => {
  const { result, caveats } = judge(facts)
  expect([result, ...caveats.filter((each) => !isSetup(each))]).toEqual(['passed'])
})

test.each([
  ['never renews its token', { tokenTtlMs: hours(768), isRenewed: false }, 'does not renew it'],
  [
    'renews its token too late',
    { tokenTtlMs: hours(1), isRenewed: true },
    'before the next backup',
  ],
  [
    'renews a token that is not periodic',
    { tokenTtlMs: hours(24), isRenewed: true, hasMaxTtl: true },
    'maximum TTL',
  ],
  ['has a secret ID with a TTL', { secretIdTtlMs: hours(24) }, 'secret ID of the backup job'],
  ['stores only on a node', { isOnlyOnNodes: true }, 'only on a Vault node'],
])('a job that %s fails, and passes with the entry of the advice', (_, facts, because) => {
  const verdict = judge(facts)
  expect(verdict).toMatchObject({ result: 'failed', because: expect.stringContaining(because) })
  const entry = parse(/such as "(.*)"/.exec(verdict.explanation?.join('\n') ?? '')?.[1] ?? '')
  const { accept } = ProjectFile.shape.backups.parse({ accept: entry })
  expect(judge(facts, accept as never).result).toBe('passed')
})

test('one accepted risk does not excuse the other', () => {
  const facts = { tokenTtlMs: hours(24), isOnlyOnNodes: true }
  expect(judge(facts, { 'only-on-node': 'NFS' }).because).toContain('does not renew it')
})
