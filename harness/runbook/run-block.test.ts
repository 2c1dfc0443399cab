import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import type { Procedure, ProcedureStep } from './procedure.ts'
import { adviseMayFail, findFailureAdvice, runBlock } from './run-block.ts'
import type { Terminal } from './terminal.ts'

const DENIED = 'Code: 403. Errors:\n\n* permission denied'
const IN_POD = `${DENIED}\ncommand terminated with exit code 2`

test.each([
  ['drill-value new-root-token', '', 'would not have this secret'],
  ['vault login hvs.old', DENIED, 'refused the login'],
  ['vault login -method=ldap username=ada password=x', 'Code: 400. Errors:', 'refused the login'],
  ['docker exec vault vault token lookup', DENIED, '-e VAULT_TOKEN'],
  ['docker compose exec vault vault token lookup', DENIED, '-e VAULT_TOKEN'],
  ['kubectl exec vault-0 -- vault token lookup', IN_POD, 'A command in a pod'],
  ['./restore.sh', IN_POD, 'A command in a pod'],
  ['vault token lookup', DENIED, 'logged-in: true'],
  ['vault token lookup', `command terminated with exit code 2\n${DENIED}`, 'logged-in: true'],
  ['cd /srv/compose', 'No such file or directory', 'runbook.substitutions'],
])('the advice fits a failed `%s`', (command, output, advice) => {
  expect(findFailureAdvice(command, output)).toContain(advice)
})

test.each([
  ['vault status', 2, true],
  ['ssh vault-1 sudo systemctl is-active vault', 3, true],
  ['ssh vault-1 sudo systemctl is-active vault', 255, false],
  ['scp a.snap vault-1:', 1, false],
  ['vault operator raft snapshot restore a.snap', 2, false],
  ['./backup.sh', 1, false],
  ['exit 1', 1, false],
])('whether may-fail is advised for `%s` with status %i is %s', (command, status, isAdvised) => {
  expect(adviseMayFail({ command, status, isCompound: false }) !== '').toBe(isAdvised)
})

test('a typographic dash does not hide the advice for a failure', async () => {
  const command = 'vault kv put secret/log text="done – ok"'
  const path = join(newFolder(), 'log.md')
  writeFileSync(path, `\`\`\`sh\n${command}\n\`\`\`\n`)
  const step = { number: 1, line: 1, blocks: [command] } as unknown as ProcedureStep
  const procedure = { path, steps: [step], before: [], isFreeForm: true } as unknown as Procedure
  const failure = { command, status: 2, isCompound: false }
  const terminal = { run: async () => ({ failure, exitCode: 2, output: DENIED }) }
  const { advice } = await runBlock(terminal as unknown as Terminal, procedure, step)
  expect(advice).toEqual([
    expect.stringContaining('a typographic dash'),
    expect.stringContaining('logged-in: true'),
  ])
})
