import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { OBJECTIVES, type Settings, writeProject } from '../../tests/support/write-quarter.ts'
import { PLANNERS } from '../cli/planners.ts'
import { loadProject } from '../project/project.ts'
import { buildAudit } from './audit.ts'
import { addCommand } from './duties.ts'
import { readPolicy } from './policy.ts'

/** Returns the row of one requirement, in a quarter without runs. */
async function judge(requirement: object, settings: Settings = {}) {
  const project = writeProject(newFolder(), {
    objectives: OBJECTIVES,
    clusters: { staging: { address: 'https://secrets:8443', path: 'apps/drill' } },
    requirements: 'plan.yaml',
    files: { 'plan.yaml': JSON.stringify([{ title: 'Plan', source: 'DR 1', ...requirement }]) },
    ...settings,
  })
  const policy = await readPolicy(loadProject(project), PLANNERS)
  const { rows } = buildAudit([], policy, { since: '2026-07-01', until: '2026-09-30' })
  return rows.find(({ title }) => title === 'Plan') ?? expect.unreachable()
}

const PEOPLE = 'This drill is the work of people. Measure it with'

test.for([
  ['standby-loss', undefined, 'Run "vault-drill run standby-loss --on docker", and sign the run.'],
  ['pod-deleted', undefined, 'Run "vault-drill run pod-deleted --on kubernetes", and sign'],
  ['snapshot-test', undefined, 'Run "vault-drill snapshot test", and sign'],
  ['snapshot-rpo', undefined, 'Run "vault-drill snapshot rpo", and sign'],
  ['watch', 'staging', `${PEOPLE} "vault-drill watch staging".`],
  ['watch:restore', 'staging', `${PEOPLE} "vault-drill watch staging --expect restore".`],
] as const)('a row that lacks %s names its command', async ([name, on, says]) => {
  expect((await judge({ scenarios: [name], on })).sentences.at(-1)).toContain(says)
})

test('a row names no scenario that would be refused', async () => {
  const { sentences } = await judge({ scenarios: ['standby-loss'] }, { server: { nodes: 1 } })
  expect(sentences).toEqual([expect.stringMatching(/^The scenario standby-loss /)])
})

test('a row with a result names no command', async () => {
  const row = { ...(await judge({ scenarios: ['standby-loss'] })), status: 'not met' } as const
  expect(addCommand(row)).toBe(row)
})
