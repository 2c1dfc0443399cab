import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadProject } from '../project/project.ts'
import { findProcedure } from '../runbook/find-procedure.ts'
import { runbookOf } from '../runbook/user-runbook.ts'
import { readCatalogue } from './catalogue.ts'
import { proceduresOf, readProcedures } from './procedures.ts'

const ROOT = join(import.meta.dirname, '../..')
const { scenarios } = await readCatalogue([])
const scenario = (name: string) => {
  const found = scenarios.get(name)
  if (found === undefined) throw new Error(`there is no scenario ${name}`)
  return found
}
const runbook = (name: string) => runbookOf(loadProject(join(ROOT, 'fixtures/runbooks', name)))

test('each scenario names the procedures that its body runs', () => {
  const files = Map.groupBy(scenarios.entries(), ([name]) => name.split(':')[0] as string)
  const missing = [...files].flatMap(([file, all]) => {
    const text = readFileSync(join(ROOT, `scenarios/${file}.scenario.ts`), 'utf8')
    const run = [...text.matchAll(/runProcedure\('([a-z-]+)'/g)].map(
      ([, procedure = '']) => procedure,
    )
    const named = all.flatMap(([, each]) => Object.keys(proceduresOf(each)))
    return run
      .filter((procedure) => !named.includes(procedure))
      .map((procedure) => `${file}: ${procedure}`)
  })
  expect(missing).toEqual([])
})

/** Runbooks as users write them. */
test.each<[string, string, readonly string[]]>([
  ['diagnosis', 'leader-crash', ['First look', 'Recovery']],
  ['indented', 'leader-crash', ['Restart it', 'See that it is back']],
  ['prompts', 'leader-crash', ['Restart it', 'It has to be active again']],
  [
    'inline',
    'leader-crash',
    [
      "Don't panic. Tell #ops that you are on it. (manual)",
      'Look at the service: sudo systemctl status vault',
      'Restart it with sudo systemctl restart vault.',
      'Wait half a minute, then check that vault status says Sealed false.',
      'Still down? Call Maria (+49 170 0000000). (manual)',
    ],
  ],
  ['rekey', 'runbook:rotate-recovery-keys', ['Call three holders (manual)', 'Begin', 'Give keys']],
  ['unseal', 'manual-unseal', ['On each server', 'Done (manual)']],
  ['kubernetes', 'host-lost', ['What is there', 'Delete its pod', 'It has to serve']],
  [
    'northwind',
    'full-restore',
    [
      'Hourly backup',
      'Declare the incident (manual)',
      'Create new instances',
      'Get the newest snapshot',
      'Restore it into the first node',
      'Use the new root token for the restore',
      'Add the other nodes',
      'Close the incident (manual)',
    ],
  ],
])('the runbook "%s" is read for %s', (name, of, titles) => {
  const steps = readProcedures(scenario(of), runbook(name)).flatMap((procedure) => procedure.steps)
  expect(
    steps.map(({ title, blocks }) => `${title}${blocks.length === 0 ? ' (manual)' : ''}`),
  ).toEqual(titles)
})

test('a whole script is one step, and ends on its own', () => {
  const [, procedure] = readProcedures(scenario('full-restore'), runbook('script'))
  expect(procedure?.steps).toMatchObject([
    {
      title: 'Usage: vault-restore.sh [snapshot]',
      line: 6,
      blocks: [expect.stringMatching(/^#![\s\S]*main "\$@"\s*$/)],
    },
    { title: 'Afterwards', blocks: [] },
  ])
})

test('kubectl is only there in Kubernetes', () => {
  const options = { runbook: runbook('kubernetes') }
  expect(() => findProcedure('host-lost', options)).toThrow('the sandbox has no "kubectl"')
  expect(findProcedure('host-lost', { ...options, on: 'kubernetes' }).steps).toHaveLength(3)
})

test.each([
  ['start-nodes', 'kubernetes', 'which the sandbox does not have in Kubernetes'],
  ['host-lost', undefined, 'needs "kubectl", which the sandbox does not have in Docker'],
] as const)('%s is refused where it cannot run', (procedure, on, says) => {
  expect(() => findProcedure(procedure, { on })).toThrow(says)
})

test('commands that run on a node need its name', () => {
  expect(() => readProcedures(scenario('leader-crash'), runbook('local'))).toThrow(
    /start-nodes\.md:5: "systemctl" runs on a node.*\n.*local\/vault-drill\.yaml.*\nrunbook:\n(.*\n)+ *hosts: down$/,
  )
})
