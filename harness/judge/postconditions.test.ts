import { expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { formatValue } from '../../tests/support/verdict-text.ts'
import type { EventBody, EventOf } from '../record/record.ts'
import { judgeRun } from './judge.ts'

const checked = (outcome: EventOf<'postcondition'>['outcome']): EventBody => ({
  type: 'postcondition',
  procedure: 'backup',
  id: 'backup-stored',
  title: 'a snapshot is stored',
  outcome,
  saw: 'a.enc is encrypted',
})

const laterStep: EventBody = {
  type: 'step',
  procedure: 'upgrade',
  origin: 'built-in',
  number: 1,
  title: 'Upgrade',
  from: 6,
  to: 6,
  outcome: 'done',
}

test.each<[string, string, readonly EventBody[], number]>([
  ['is met', 'passed', [checked('met')], 0],
  ['is missed', 'failed', [checked('missed')], 0],
  ['is missed before another procedure', 'failed', [checked('missed'), laterStep], 0],
  ['cannot be checked', 'inconclusive', [checked('unchecked')], 1],
  ['cannot be checked before another procedure', 'passed', [checked('unchecked'), laterStep], 1],
])('a run whose postcondition %s is %s', (_, result, events, limitations) => {
  const verdict = judgeRun(checkRecord('backup', { events }))
  expect(verdict.result).toBe(result)
  expect(formatValue(verdict.objectives[0])).toMatchSnapshot()
  expect(verdict.limitations.filter((each) => each.includes('a.enc'))).toHaveLength(limitations)
})
