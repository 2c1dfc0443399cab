import { expect, test } from 'vitest'
import { runDrill } from '../../tests/support/run-drill.ts'

/** Runs a scenario with the runbook of a fixture project. */
const runWith = (runbook: string, scenario: string) =>
  runDrill(scenario, '--product', 'openbao', '--project', `fixtures/runbooks/${runbook}`)

const done = { outcome: 'done' }
const manual = { outcome: 'manual' }

test.each([
  [
    'brings a killed leader back',
    'operations',
    'leader-crash',
    'fixtures/runbooks/operations/vault-operations.md',
    [done, done, done, manual],
  ],
  [
    'restores a lost cluster from S3',
    'northwind',
    'full-restore',
    'fixtures/runbooks/northwind/VAULT_DR.md',
    // The backup runs twice, so that the restore has to choose.
    [done, done, manual, manual, done, done, manual, done, done, done, manual],
  ],
])("a user's runbook %s, run as written", async (_, runbook, scenario, procedure, steps) => {
  const { verdict, printed } = await runWith(runbook, scenario)
  expect(verdict.result, printed).toBe('passed')
  expect(verdict.procedures).toBe(procedure)
  expect(verdict.timeline.steps.filter(({ number }) => number > 0)).toMatchObject(steps)
})
