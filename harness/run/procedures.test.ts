import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findProcedure } from '../runbook/find-procedure.ts'
import { readCatalogue } from './catalogue.ts'
import { checkFolder, proceduresOf, readProcedures, sealOf } from './procedures.ts'

const ROOT = join(import.meta.dirname, '../..')
const { scenarios } = await readCatalogue([])
const scenario = (name: string) => {
  const found = scenarios.get(name)
  if (found === undefined) throw new Error(`there is no scenario ${name}`)
  return found
}
const folder = (name: string) => join(ROOT, 'fixtures/runbooks', name)

test('each scenario names the procedures that its body types', () => {
  const files = Map.groupBy(scenarios.entries(), ([name]) => name.split(':')[0] as string)
  const missing = [...files].flatMap(([file, all]) => {
    const text = readFileSync(join(ROOT, `scenarios/${file}.scenario.ts`), 'utf8')
    const typed = [...text.matchAll(/perform\('([a-z-]+)'/g)].map(([, procedure = '']) => procedure)
    const named = all.flatMap(([, each]) => Object.keys(proceduresOf(each)))
    return typed
      .filter((procedure) => !named.includes(procedure))
      .map((procedure) => `${file}: ${procedure}`)
  })
  expect(missing).toEqual([])
})

/** Runbooks of teams, as they are. `(people)`: nothing is typed in this step. */
test.each<[string, string, readonly string[]]>([
  ['diagnosis', 'leader-crash', ['First look', 'Recovery']],
  ['indented', 'leader-crash', ['Restart it', 'See that it is back']],
  ['prompts', 'leader-crash', ['Restart it', 'It has to be active again']],
  [
    'inline',
    'leader-crash',
    [
      "Don't panic. Tell #ops that you are on it. (people)",
      'Look at the service: sudo systemctl status vault',
      'Restart it with sudo systemctl restart vault.',
      'Wait half a minute, then check that vault status says Sealed false.',
      'Still down? Call Maria (+49 170 0000000). (people)',
    ],
  ],
  ['rekey', 'runbook:rotate-recovery-keys', ['Call three holders (people)', 'Begin', 'Give keys']],
  ['unseal', 'manual-unseal', ['On each server', 'Done (people)']],
  ['kubernetes', 'host-lost', ['What is there', 'Delete its pod', 'It has to serve']],
  [
    'northwind',
    'full-restore',
    [
      'Hourly backup',
      'Declare the incident (people)',
      'Create new instances',
      'Get the newest snapshot',
      'Restore it into the first node',
      'Use the new root token for the restore',
      'Add the other nodes',
      'Close the incident (people)',
    ],
  ],
])('the runbook "%s" is read for %s', (name, of, titles) => {
  checkFolder(folder(name), [scenario(of)])
  const steps = readProcedures(scenario(of), folder(name)).flatMap((procedure) => procedure.steps)
  expect(
    steps.map(({ title, blocks }) => `${title}${blocks.length === 0 ? ' (people)' : ''}`),
  ).toEqual(titles)
})

test('a whole script is one step, and ends on its own', () => {
  const [, procedure] = readProcedures(scenario('full-restore'), folder('script'))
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
  const procedure = join(folder('kubernetes'), 'host-lost.md')
  expect(() => findProcedure(procedure)).toThrow('the drill has no "kubectl"')
  expect(findProcedure(procedure, {}, 'kubernetes').steps).toHaveLength(3)
})

test.each([
  ['start-nodes', 'kubernetes', 'which the drill does not have in Kubernetes'],
  ['host-lost', undefined, 'needs "kubectl", which the drill does not have in Docker'],
] as const)('%s is refused where it cannot be typed', (procedure, on, says) => {
  expect(() => findProcedure(procedure, {}, on)).toThrow(says)
})

test('commands that are typed on a node need one', () => {
  expect(() => readProcedures(scenario('leader-crash'), folder('local'))).toThrow(
    /start-nodes\.md:5: "systemctl" is typed on a node.*host=vault-2.*\n.*values\.env.*\nhost=down$/,
  )
})

test.each([
  [
    'a folder without the procedure',
    folder('northwind'),
    'leader-crash',
    /no procedure for start-nodes; name it in values\.env: procedure-start-nodes=VAULT_DR\.md$/,
  ],
  [
    'a file',
    join(folder('northwind'), 'VAULT_DR.md'),
    'leader-crash',
    /is a file; name its folder/,
  ],
  [
    'a folder without procedures',
    join(ROOT, 'fixtures/snapshots'),
    'full-restore',
    /no procedure in Markdown/,
  ],
  [
    'a scenario without procedures',
    folder('indented'),
    'kms-outage:failover',
    /--runbook has no effect/,
  ],
])('%s has nothing to type', (_, path, of, message) => {
  expect(() => checkFolder(path, [scenario(of)])).toThrow(message)
})

test('a team that unseals by hand gets a cluster with such a seal', () => {
  expect(sealOf(readProcedures(scenario('full-restore'), folder('tutorial')))).toEqual({
    seal: 'shamir',
  })
  expect(sealOf(readProcedures(scenario('full-restore'), folder('northwind')))).toEqual({})
  expect(sealOf(readProcedures(scenario('runbook:rotate-recovery-keys'), folder('rekey')))).toEqual(
    {},
  )
})
