import { expect, test } from 'vitest'
import { ALL_CASES, ALL_SCENARIOS } from '../driver/all-cases.ts'
import { type Case, type CaseRun, needsContainers, readCases, runsOf } from '../driver/cases.ts'
import { runCase } from '../driver/run-case.ts'
import { joinBatch, schedule } from '../driver/schedule.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'

for (const run of readCases().filter((each) => !needsContainers(each))) {
  test(run.id, () => runCase(run))
}

// One scenario that is refused would fail its whole batch, hours into `--all`.
for (const { id, command, ...run } of schedule(ALL_CASES, ALL_SCENARIOS).batches.map(joinBatch)) {
  test(`the batch of ${id} has a plan`, () =>
    runCase({ ...run, id: `${id}-plan`, command: `${command} --dry-run` }))
}

test.for<[string, Partial<Case['runs'][number]>, string]>([
  ['expects another result', { result: 'passed' }, 'status: 64'],
  ['expects another reason', { prints: ['another reason'] }, 'to deeply equal'],
  ['states no reason', { prints: [] }, 'must state its reason'],
  ['edits a text that is gone', { edits: [['case.yaml', 'no such line', '']] }, '0 times'],
  ['edits an ambiguous text', { edits: [['case.yaml', ':', '']] }, 'times instead of once'],
])('the driver rejects a run that %s', async ([, change, error]) => {
  const start = async () => {
    const run = { command: 'run nothing --dry-run', result: 'refused', ...change } as const
    const runs = [{ name: 'wrong', prints: ['no scenario'], ...run }]
    await runCase(runsOf('damage', { about: '', runs })[0] as CaseRun)
  }
  await expect(start()).rejects.toThrow(error)
})

test('the installed command plans the night of the example project, as our workflow does', async () => {
  const plan = await shell('vault-drill run --suite nightly --dry-run', CHECKOUT)
  expect(plan).toContain('bad-day')
})
