import { expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { judgeRun } from './judge.ts'
import { ofType } from './timeline.ts'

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
