import { expect, test } from 'vitest'
import { request, smallFacts, transfer, witnessed } from '../../../tests/records/small-run.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { expectJudgement, type Outcome } from '../../../tests/support/verdict-text.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { judgeEmptyVault } from './empty-vault.ts'

test('a fault after the restore does not hide the answers of an empty Vault', () => {
  const run = readKeptRun('full-restore')
  const [restore] = ofType(run.events, 'restore')
  const witnessed = ofType(run.events, 'witnessed').at(-1)
  if (!restore || !witnessed) throw new Error('the kept run has no loss and restore')
  const history = run.history.map((each) => {
    const isMeanwhile = each.call > witnessed.at && each.call < restore.from
    return isMeanwhile && each.outcome !== 'ok' ? { ...each, status: 403 } : each
  })
  const events = [...run.events, { ...witnessed, at: restore.to + 1 }].sort((a, b) => a.at - b.at)
  const objectives = [{ id: 'empty-vault', kind: 'no-empty-vault', source: '' }] as const
  const verdict = judgeRun({ ...run, plan: { ...run.plan, objectives }, events, history })
  expect(verdict.reasons).toContain('empty-vault')
})

const RESTORED = [witnessed(1000), transfer('restore', 5000, 6000)]
const refused = (call: number, status: number, lane: Operation['lane'] = 'read') =>
  request(lane, call, { outcome: 'refused', status })

test.each<[string, readonly Event[], readonly Operation[], Outcome]>([
  ['only a 503', RESTORED, [refused(2000, 503)], 'met'],
  ['a 404 and a 501', RESTORED, [refused(2000, 404), refused(3000, 501)], 'empty-vault'],
  ['a 403 before the witness', RESTORED, [refused(1000, 403)], 'few-responses'],
  [
    'a success before the restore',
    RESTORED,
    [request('write', 4989, { status: 200 })],
    'empty-vault',
  ],
  ['a success during the restore', RESTORED, [request('read', 4990, { status: 404 })], 'met'],
  [
    'a 403 after the restore command',
    RESTORED,
    [request('read', 6000), refused(6500, 403)],
    'empty-vault',
  ],
  [
    'a 403 after the first success',
    RESTORED,
    [refused(2000, 503), request('read', 6001), refused(6500, 403)],
    'met',
  ],
  [
    'nothing, unlike the probes',
    RESTORED,
    [refused(2000, 501, 'health'), refused(2000, 403, 'standby'), refused(2000, 403, 'read-back')],
    'few-responses',
  ],
  [
    'a 403, and no restore follows',
    [witnessed(1000)],
    [request('read', 1500), refused(2000, 403)],
    'empty-vault',
  ],
  [
    'a 403 after an earlier restore',
    [transfer('restore', 1, 2), ...RESTORED],
    [refused(2000, 403)],
    'empty-vault',
  ],
  ['a 403 without a fault', [], [refused(2000, 403)], 'no-fault'],
])('clients get %s', (_, events, history, outcome) => {
  const facts = smallFacts({ events, history })
  expectJudgement(judgeEmptyVault({ id: 'empty', kind: 'no-empty-vault' }, facts), outcome)
})
