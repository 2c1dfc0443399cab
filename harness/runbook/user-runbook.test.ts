import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { loadProject } from '../project/project.ts'
import { planCopy } from './copy.ts'
import { describeStep } from './describe-procedure.ts'
import { findProcedure } from './find-procedure.ts'
import { listProcedures, planRunbook, resolveRunbook } from './user-runbook.ts'

const DR = `# Disaster recovery
## Restart a node
### Decide
Call the commander.
### Restart
\`\`\`sh
ssh vault-1 sudo systemctl restart vault
\`\`\`
`

/** The runbook of a project with `DR.md`. `yaml` is the content of `runbook:`, from line 3. */
function runbookWith(yaml: string, files: Readonly<Record<string, string>> = {}, more = '') {
  const folder = mkdtempSync(join(tmpdir(), 'drill-project-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const project = `objectives: { rto: 1h, rpo: 1h }\nrunbook:\n${yaml.replaceAll(/^/gm, '  ')}\n${more}`
  for (const [name, text] of Object.entries({
    'vault-drill.yaml': project,
    'DR.md': DR,
    ...files,
  })) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return resolveRunbook(loadProject(folder))
}

test.each([
  ['start/nodes: DR.md', /:4: runbook.procedures.*: the name of a procedure has only letters/],
  ['backup: dr.mb', /:4: runbook.procedures.backup: there is no file .* mean "DR.md"/],
  ['backup: { hosts: down }', /:4: .* "file" and "run" are missing.* no backup.md/],
  ['backup: DR.md#Restart a nod3', /:4: .* has no heading .* mean "Restart a node"/],
])('the procedure %j is refused with its line', (entry, message) => {
  expect(() => runbookWith(`procedures:\n${entry.replaceAll(/^/gm, '  ')}`)).toThrow(message)
})

test('a List with a CronJob is not taken for a playbook', () => {
  const files = { 'job.yaml': 'apiVersion: v1\nkind: List\nitems:\n  - kind: CronJob\n' }
  expect(() => runbookWith('procedures: { backup: job.yaml }', files)).toThrow('its own document')
})

test('hosts are refused for a file in the built-in format', () => {
  const files = { 'backup.md': '# A\n## Before you start\n## Procedure\n1. Decide, 1 min.' }
  expect(() => runbookWith('procedures: { backup: { hosts: down } }', files)).toThrow(
    'takes no hosts, steps',
  )
})

test("the list has the user's procedures in place of the built-in ones", () => {
  const runbook = runbookWith('procedures: { start-nodes: DR.md#Restart a }', { 'backup.md': DR })
  expect(listProcedures(runbook).filter(({ file }) => file !== undefined)).toMatchObject([
    { name: 'backup', title: 'Disaster recovery' },
    { name: 'start-nodes', title: 'Restart a node' },
  ])
  expect(findProcedure('start-nodes', { runbook }).origin).toBe('user')
  expect(findProcedure('restore-cluster', { runbook }).origin).toBe('built-in')
})

test('the plan names each built-in procedure that runs because the runbook lacks one', () => {
  const runbook = runbookWith('procedures: { backup: DR.md }')
  expect(planRunbook(runbook, ['backup', 'restore-cluster'])?.builtIn).toEqual(['restore-cluster'])
})

test("a procedure may name the project's bucket and host name", () => {
  const files = { 'backup.md': '```sh\naws s3 ls s3://acme/\ncurl https://kv.acme.io:8200/v1\n```' }
  const site = 'site: { address: "https://kv.acme.io:8200" }\nbackups: { location: "s3://acme/" }'
  const find = (more: string) =>
    findProcedure('backup', { runbook: runbookWith('folder: .', files, more) })
  expect(find(site).steps).toHaveLength(1)
  expect(() => find('')).toThrow(/not acme.*\n.*kv.acme.io is neither/)
})

test('the value of a substitution is not in the plan, a title or the screen', () => {
  const files = { 'backup.md': '```sh\necho <passphrase>\n```' }
  const runbook = runbookWith(
    'folder: .\nsubstitutions: { <passphrase>: { secret: sesame } }',
    files,
  )
  const plan = planRunbook(runbook, [])
  expect(plan?.substitutions).toEqual(['<passphrase>'])
  expect(JSON.stringify(plan)).not.toContain('sesame')
  const procedure = findProcedure('backup', { runbook })
  expect(procedure.steps).toMatchObject([{ title: 'echo <passphrase>', blocks: ['echo sesame'] }])
  expect(procedure.steps.flatMap((step) => describeStep(step, procedure)).join()).not.toContain(
    'sesame',
  )
})

test('a token that a substitution replaces is not in the plan', () => {
  const runbook = runbookWith(`folder: .\nsubstitutions: { hvs.${'a'.repeat(24)}: $TOKEN }`)
  expect(planRunbook(runbook, [])?.substitutions).toEqual(['[secret]'])
})

test('a message about a procedure does not repeat the value of a secret', () => {
  const files = { 'backup.md': '```sh\nvault status; <passphrase>\n```' }
  const runbook = runbookWith(
    'folder: .\nsubstitutions: { <passphrase>: { secret: sesame } }',
    files,
  )
  expect(() => findProcedure('backup', { runbook })).toThrow(/^(?!.*sesame).*no "\[secret\]"/s)
})

test('the project file and earlier runs are not copied to the hosts', () => {
  const { folder = '' } = runbookWith('folder: .', { 'reports/20260101T000000Z-a/plan.json': '{}' })
  expect(planCopy(folder).map(({ path }) => basename(path))).toEqual(['DR.md'])
})

test('the entries of a procedure apply to a run, and are not in its plan', () => {
  const files = { 'backup.md': '```sh\necho sesame\ndate\n```' }
  const entries = 'folder: .\nprocedures: { backup: { lines: { echo sesame: skip } } }'
  const runbook = runbookWith(entries, files)
  const plan = planRunbook(runbook, [])
  expect(JSON.stringify(plan)).not.toContain('sesame')
  const { steps } = findProcedure('backup', { runbook })
  expect(steps.flatMap(({ blocks }) => blocks).join()).not.toContain('sesame')
})

test.each([
  ['su - vault', true],
  ['sudo su vault', true],
  ['sudo -iu vault', true],
  ['sudo -u vault -s', false],
  ['sudo -u vault bash', false],
  ['sudo su -', false],
])('"%s" on a node needs the shell of the service user: %s', (command, isRefused) => {
  const files = { 'start-nodes.md': `# Start\n\n\`\`\`sh\nssh vault-1\n${command}\nid\n\`\`\`\n` }
  const find = (more: string) => () =>
    findProcedure('start-nodes', { runbook: runbookWith(`folder: .\n${more}`, files) })
  if (isRefused)
    expect(find('')).toThrow(/start-nodes\.md:5: .*opens no shell.*sudo -u vault bash$/s)
  else expect(find('')).not.toThrow()
  expect(find(`substitutions: { "${command}": sudo -u vault bash }`)).not.toThrow()
})
