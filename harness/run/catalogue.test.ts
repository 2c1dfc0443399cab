import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Catalogue, readCatalogue, select } from './catalogue.ts'
import type { Suite } from './scenario.ts'

/** A file in a folder of somebody's own. */
function fileWith(name: string, content: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'catalogue-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

const exporting = (title: string) =>
  `import { scenario } from 'vault-drill'\nexport default scenario('${title}', { source: 'RB', objectives: [] })`

test('a scenario of your own is named after its file', async () => {
  const { scenarios, broken } = await readCatalogue([
    fileWith('mine.scenario.ts', exporting('Mine')),
  ])
  expect(scenarios.get('mine')?.title).toBe('Mine')
  expect(scenarios.has('leader-crash')).toBe(true)
  expect(broken).toEqual([])
})

test.each([
  ['does not exist', () => '/nowhere/mine.ts', /there is no such file/],
  ['has a syntax error', () => fileWith('bad.ts', 'export default {'), /./],
  ['fails when it is loaded', () => fileWith('bad.ts', 'throw new Error("no key")'), /no key/],
  ['exports nothing', () => fileWith('bad.ts', 'export const a = 1'), /exports no scenario/],
  [
    'exports no scenario',
    () => fileWith('bad.ts', 'export default { a: 1 }'),
    /exports no scenario/,
  ],
  [
    'has the name of another scenario',
    () => fileWith('leader-crash.scenario.ts', exporting('Other')),
    /there is another scenario "leader-crash"/,
  ],
])('a file that %s is named with the reason, and the others stay', async (_, make, reason) => {
  const file = make()
  const { scenarios, broken } = await readCatalogue([file])
  expect(broken).toEqual([{ file, why: expect.stringMatching(reason) }])
  expect(scenarios.get('leader-crash')?.title).toMatch(/^The leader is killed/)
})

const catalogue = (all: Readonly<Record<string, readonly Suite[]>>): Catalogue => ({
  userScenarios: [],
  broken: [],
  scenarios: new Map(
    Object.entries(all).map(([name, suites]) => [
      name,
      { title: name, source: 'RB', objectives: [], suites },
    ]),
  ),
})

const known = catalogue({
  'leader-crash': ['smoke'],
  'kms-outage:refused': ['nightly'],
  'kms-outage:disabled': ['smoke'],
  'kms-outage-at-start': [],
})

test.each<[string, { names: readonly string[]; suite?: Suite }, readonly string[]]>([
  ['a name', { names: ['leader-crash'] }, ['leader-crash']],
  ['a file', { names: ['kms-outage'] }, ['kms-outage:refused', 'kms-outage:disabled']],
  ['a suite', { names: [], suite: 'smoke' }, ['leader-crash', 'kms-outage:disabled']],
  [
    'a suite and names, each scenario once',
    { names: ['kms-outage'], suite: 'smoke' },
    ['leader-crash', 'kms-outage:disabled', 'kms-outage:refused'],
  ],
])('%s selects its scenarios', (_, wanted, selected) => {
  expect(select(known, wanted)).toEqual(selected)
})

test.each([
  ['leader-crsh', 'there is no scenario "leader-crsh"; did you mean "leader-crash"?'],
  ['database-lost', 'there is no scenario "database-lost"; ./drill list shows all'],
  ['x', 'there is no scenario "x"; ./drill list shows all'],
])('%s is not known, and only a near name is offered', (name, message) => {
  expect(() => select(known, { names: [name] })).toThrow(message)
})
