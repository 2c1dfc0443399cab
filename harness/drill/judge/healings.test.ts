import { expect, test } from 'vitest'
import {
  DISTURBED,
  error,
  fault,
  healed,
  period,
  repairCheck,
  smallFacts,
  step,
  traffic,
} from '../../../tests/records/small-run.ts'
import type { Event } from '../../verdict/record/record.ts'
import { findUncheckedRepairs, judgeHealedFaults } from './healings.ts'

const FAULT = fault(10_000, { isRepairable: true })
const FINAL_FAULT = { ...FAULT, isFinal: true }
const PERIODS = [period(10_000, 'fault'), period(20_000, 'hold'), period(30_000, 'step', 2)]
const PROCEDURE = step(12_000, 15_000)
const REPAIR = period(11_000, 'repair')
const HEALING = healed(10_000, 22_000)

const check = (at: number, id = 10_000): Event => ({ at, ...repairCheck(id) })

function listReasons(events: readonly Event[]): readonly string[] {
  const facts = smallFacts({ events: [...PERIODS, ...events].toSorted((a, b) => a.at - b.at) })
  return findUncheckedRepairs(facts).map(({ reason }) => reason)
}

test.each<[string, readonly Event[]]>([
  ['the check is missing', [FAULT, PROCEDURE, HEALING]],
  ['the check of a repair in code is missing', [FAULT, REPAIR, HEALING]],
  ['the check follows the healing', [FAULT, PROCEDURE, HEALING, check(23_000)]],
  ['the check precedes the procedure', [FAULT, check(11_500), PROCEDURE, HEALING]],
  ['only another fault is checked', [FAULT, PROCEDURE, check(21_000, 7), HEALING]],
  ['the code has caught a failed step', [FAULT, { ...PROCEDURE, outcome: 'failed' }, HEALING]],
  ['a fault without a healing is not checked', [FINAL_FAULT, PROCEDURE]],
])('a repair is in doubt if %s', (_, events) => {
  expect(listReasons(events)).toEqual(['no-witness'])
})

test.each<[string, readonly Event[]]>([
  ['the check precedes the healing', [FAULT, PROCEDURE, check(21_000), HEALING]],
  ['a fault without a healing is checked', [FINAL_FAULT, PROCEDURE, check(25_000)]],
  ['the procedure only has to mitigate the fault', [fault(10_000), PROCEDURE, HEALING]],
  ['a repair in code is checked', [FAULT, REPAIR, check(21_000), HEALING]],
  ['the repair itself has injected the fault', [period(9000, 'repair'), FAULT, HEALING]],
  ['no procedure ran', [FAULT, HEALING]],
  ['the fault has hit a running procedure', [FAULT, { ...PROCEDURE, number: 2 }, HEALING]],
  ['the procedure belongs to a later step', [FINAL_FAULT, step(31_000, 32_000)]],
  ['the scenario heals the fault itself', [FAULT, REPAIR, PROCEDURE, healed(10_000, 16_000)]],
  ['the run was stopped first', [FAULT, PROCEDURE, error(16_000, 'stopped', 'other'), HEALING]],
])('no repair is in doubt if %s', (_, events) => {
  expect(listReasons(events)).toEqual([])
})

test.each([
  ['has seen the fault', { at: 10_600, ...repairCheck(10_000, 'it stays down') }, 'missed'],
  [
    'got no response',
    { at: 10_600, ...repairCheck(10_000, 'timeout'), waitedMs: 100 },
    'inconclusive',
  ],
])(
  'a short outage until the healing on a disturbed host, if the check %s',
  (_, checked, result) => {
    const events = [
      period(9000, 'fault'),
      fault(10_000),
      period(10_400, 'repair'),
      period(10_500, 'hold'),
      checked,
      healed(10_000, 12_600),
    ]
    const facts = smallFacts({ events, ...traffic([10_000, 14_000]), host: DISTURBED })
    expect(judgeHealedFaults(facts)).toMatchObject([{ result }])
  },
)
