import { assert, test } from 'vitest'
import { readCases } from '../driver/cases.ts'
import { runCase } from '../driver/run-case.ts'

test.for([
  ['an application recovers from a snapshot restore', 'logs-in-once/2'],
  ["a user's procedure restarts a node", 'try-restart/2'],
  ["a user's procedure fails because of its side effects", 'damage/1'],
])('%s', async ([, id]) => {
  const run = readCases().find((each) => each.id === id)
  assert(run, `tests/cases has no run ${id}`)
  await runCase(run)
})
