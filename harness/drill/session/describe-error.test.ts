import { join } from 'node:path'
import { expect, test } from 'vitest'
import { VaultError } from '../../cluster/vault/api.ts'
import type { Procedure, ProcedureStep } from '../../runbook/procedure.ts'
import { StepFailed } from '../../runbook/step-failed.ts'
import { describeDrillError } from './describe-error.ts'

const PAGE = join(import.meta.dirname, '../../../examples/runbook/unlock-role.md')

const stopWith = (output: string): Error =>
  new StepFailed(
    { name: 'restore', path: PAGE, origin: 'user' } as Procedure,
    { number: 1, title: 'Restore', line: 3 } as ProcedureStep,
    { why: 'a command ended with exit status 2', advice: [], summary: '', output },
    false,
  )

test.each<[string, Error, true | undefined]>([
  ['the CLI finds no leader', stopWith('Code: 500. Errors:\n* local node not active'), true],
  ['a wait of the runbook runs out', stopWith('STOP: waited 90 s for a leader'), true],
  ['a file is missing', stopWith('cp: cannot stat backup.snap: No such file'), undefined],
  ['a request is denied', stopWith('Code: 403. Errors:\n* permission denied'), undefined],
  ['code gets a 503', new VaultError('balancer', 'GET', 'secret/a', 503, {}), true],
  ['code gets a 404', new VaultError('balancer', 'GET', 'secret/a', 404, {}), undefined],
])('whether an error shows an outage if %s', (_, error, showsOutage) => {
  expect(describeDrillError('cluster', error).showsOutage).toBe(showsOutage)
})
