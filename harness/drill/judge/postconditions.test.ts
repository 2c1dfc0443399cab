import { expect, test } from 'vitest'
import { fault, healed, smallFacts, step } from '../../../tests/records/small-run.ts'
import { checkRecord } from '../../../tests/support/check-record.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { formatValue } from '../../../tests/support/verdict-text.ts'
import { readUserConfig } from '../../project/user-config.ts'
import { describeCaveat } from '../../verdict/caveats.ts'
import type { Event, EventBody, EventOf } from '../../verdict/record/record.ts'
import { needsNoProcedure } from './repairs.ts'

const checked = (outcome: EventOf<'check'>['outcome']): EventBody => ({
  type: 'check',
  kind: 'postcondition',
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
  ['cannot be checked after the last step', 'inconclusive', [laterStep, checked('not-checked')], 1],
  ['cannot be checked', 'inconclusive', [checked('not-checked')], 1],
  ['cannot be checked before another procedure', 'passed', [checked('not-checked'), laterStep], 1],
])('a run whose postcondition %s is %s', (_, result, events, limitations) => {
  const verdict = judgeRun(checkRecord('backup', { events }))
  expect(verdict.result).toBe(result)
  expect(formatValue(verdict.objectives[0])).toMatchSnapshot()
  expect(verdict.caveats.map(describeCaveat).filter((each) => each.includes('a.enc'))).toHaveLength(
    limitations,
  )
})

const RESTARTED = fault(10, { endsByItself: true })

test.each<[string, readonly Event[], boolean]>([
  ['ends its fault', [RESTARTED, step(20, 20)], true],
  [
    "ends the fault of a user's procedure",
    [RESTARTED, step(15, 20, { origin: 'user', procedure: 'DR.md' })],
    true,
  ],
  [
    'ends the fault of another procedure',
    [RESTARTED, step(15, 20, { procedure: 'backup' })],
    false,
  ],
  ['ends the fault of a later run of it', [step(10, 15), RESTARTED, step(21, 22)], false],
  ['ends a fault that was healed before', [RESTARTED, healed(10, 15), step(15, 20)], false],
  ['ends one of two faults', [RESTARTED, fault(11), step(15, 20)], false],
  ['restarts all nodes', [{ ...RESTARTED, nodes: ['a', 'b', 'c'] }, step(15, 20)], true],
])('whether a procedure is needless when the platform %s', (_, events, expected) => {
  expect(needsNoProcedure({ procedure: 'start-nodes', at: 20 }, smallFacts({ events }))).toBe(
    expected,
  )
})

test.each([
  ['with retry_join', 'retry_join { leader_api_addr = "http://b:8200" }', true],
  ['without retry_join', '', false],
])('whether a procedure is needless after a lost disk, %s', (_, join, expected) => {
  const text = `storage "raft" { ${join} }\nlistener "tcp" { tls_disable = true }`
  const facts = smallFacts({
    plan: { cluster: { config: readUserConfig(text, 'vault.hcl') } },
    events: [{ ...RESTARTED, isFinal: true }, step(20, 20)],
  })
  expect(needsNoProcedure({ procedure: 'start-nodes', at: 20 }, facts)).toBe(expected)
})
