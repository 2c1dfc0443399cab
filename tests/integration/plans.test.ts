import { expect, test } from 'vitest'
import { ALL_CASES, ALL_SCENARIOS } from '../driver/all-cases.ts'
import { runCase } from '../driver/run-case.ts'
import { joinBatch, schedule } from '../driver/schedule.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'

// One scenario that is refused would fail its whole batch, hours into `--all`.
for (const { id, command, ...run } of schedule(ALL_CASES, ALL_SCENARIOS).batches.map(joinBatch)) {
  test(`the batch of ${id} has a plan`, () =>
    runCase({ ...run, id: `${id}-plan`, command: `${command} --dry-run` }))
}

test('the installed command plans the night of the example project, as our workflow does', async () => {
  const plan = await shell('vault-drill run --suite nightly --dry-run', CHECKOUT)
  expect(plan).toContain('bad-day')
})
