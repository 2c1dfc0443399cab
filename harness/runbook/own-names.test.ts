import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { writeProject } from '../../tests/support/write-quarter.ts'
import { listConditions } from '../drill/checks/postconditions/table.ts'
import { loadProject } from '../project/project.ts'
import { listNameWarnings, resolveRunbook } from './user-runbook.ts'

const home = mkdtempSync(join(tmpdir(), 'own-names-'))
afterAll(() => rmSync(home, { recursive: true }))

const PAGE = '# Fix\n\n```sh\nvault status\n```\n'
const files = { 'pages/fix.md': PAGE, 'pages/README.md': '# Pages', 'NOTES.md': PAGE }

test.each([
  [{ folder: 'pages' }, ['fix']],
  [{ folder: 'pages', procedures: { ours: { run: 'true' } } }, ['fix', 'ours']],
  [{ procedures: { ours: 'pages/fix.md' } }, ['ours']],
])('the procedures of %j', (runbook, wanted) => {
  const { procedures } = resolveRunbook(loadProject(writeProject(home, { runbook, files })))
  expect(Object.keys(procedures)).toEqual(wanted)
})

test.each([
  [['Restore_Cluster'], 1],
  [['cluster-restore'], 1],
  [['backups'], 1],
  [['backups', 'backup'], 0],
  [['restore-policy'], 0],
])('the names %j get %i warnings', (names, wanted) => {
  const procedures = Object.fromEntries(names.map((name) => [name, { path: `${name}.md` }]))
  expect(listNameWarnings({ procedures })).toHaveLength(wanted)
})

test('a page that is run by its path is checked for refused writes', () => {
  expect(listConditions('pages/fix.md').map(({ id }) => id)).toEqual(['no-write-refused'])
})

test("a path counts from the scenario's file, which may have the name of a built-in group", async () => {
  const text = `import { runbook, scenario } from 'vault-drill'
export default scenario('Ours', { steps: [runbook('../pages/fix.md')] })`
  const project = writeProject(home, { files: { ...files, 'drills/incident.scenario.ts': text } })
  const result = await callDrill([
    'run',
    join(project, 'drills/incident.scenario.ts'),
    '--dry-run',
    '--project',
    project,
  ])
  expect(result).toMatchObject({ status: 0, stdout: expect.stringContaining('Total: 1 scenario') })
})
