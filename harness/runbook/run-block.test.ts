import { expect, test } from 'vitest'
import { findFailureAdvice } from './run-block.ts'

const DENIED = 'Code: 403. Errors:\n\n* permission denied'

test.each([
  ['drill-secret new-root-token', '', 'would not have this secret'],
  ['vault login hvs.old', DENIED, 'refused the login'],
  ['vault login -method=ldap username=ada password=x', 'Code: 400. Errors:', 'refused the login'],
  ['vault login', 'file descriptor 0 is not a terminal', 'prompts for input'],
  ['docker exec vault vault token lookup', DENIED, '-e VAULT_TOKEN'],
  ['docker compose exec vault vault token lookup', DENIED, '-e VAULT_TOKEN'],
  ['vault token lookup', DENIED, 'logged-in: true'],
  ['cd /srv/compose', 'No such file or directory', 'runbook.substitutions'],
])('the advice fits a failed `%s`', (command, output, advice) => {
  expect(findFailureAdvice(command, output)).toContain(advice)
})

test('any other failure may be harmless', () => {
  expect(findFailureAdvice('vault status', 'Sealed true')).toBeUndefined()
})
