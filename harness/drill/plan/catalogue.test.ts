import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { loadProject } from '../../project/project.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { readCatalogue, select } from './catalogue.ts'

/** A file in a folder of a user. */
function fileWith(name: string, content: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'catalogue-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

const exporting = (title: string) =>
  `import { scenario } from 'vault-drill'\nexport default scenario('${title}', { objectives: [] })`

test("a user's scenario is named after its file", async () => {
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
    'exports a second scenario by its name',
    () =>
      fileWith('bad.ts', `${exporting('A')}\nexport const b = scenario('B', { objectives: [] })`),
    /"b" would not run/,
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
  expect(scenarios.get('leader-crash')?.title).toMatch(/the leader is killed/i)
})

function projectWith(text: string) {
  const objectives = 'objectives:\n  rto: 10min\n  rpo: 1h\n'
  return loadProject(fileWith('vault-drill.yaml', `${objectives}${text}`))
}

const suites = 'suites:\n  smoke: [leader-crash, step-down:api]\n  quarterly: [step-down]'

test.each<[string, { names: readonly string[]; suite?: string }, readonly string[]]>([
  ['a name', { names: ['leader-crash'] }, ['leader-crash']],
  ['a file', { names: ['step-down'] }, ['step-down:api', 'step-down:stop']],
  ['an added suite', { names: [], suite: 'quarterly' }, ['step-down:api', 'step-down:stop']],
  [
    'a replaced suite with names, each scenario once,',
    { names: ['step-down'], suite: 'smoke' },
    ['leader-crash', 'step-down:api', 'step-down:stop'],
  ],
])('%s selects its scenarios', async (_, wanted, selected) => {
  expect(select(await readCatalogue([], projectWith(suites)), wanted)).toEqual(selected)
})

test.each(TARGETS)("a user's scenario keeps its suite on $name", async (target) => {
  const text =
    "import { scenario } from 'vault-drill'\nexport default scenario('Mine', { suites: ['nightly'] })"
  const known = await readCatalogue([fileWith('mine.scenario.ts', text)], undefined, target)
  expect(select(known, { names: [], suite: 'nightly' })).toContain('mine')
})

test('a project can have scenarios, and name them in its suites', async () => {
  const file = fileWith('mine.scenario.ts', exporting('Mine'))
  const known = await readCatalogue([], projectWith(`scenarios: [${file}]\nsuites: { a: [mine] }`))
  expect(select(known, { names: [], suite: 'a' })).toEqual(['mine'])
  expect(known.userScenarios).toEqual(['mine'])
})

test.each([
  ['suites:\n  mine:\n    - step-down\n    - leader-crsh', 7],
  ['  overrides:\n    - scenarios: [leader-crsh]\n      rto: 1min', 5],
])('a project that names an unknown scenario is refused: %j', async (text, line) => {
  await expect(readCatalogue([], projectWith(text))).rejects.toThrow(
    new RegExp(`vault-drill.yaml:${line}: .*"leader-crsh"; did you mean "leader-crash"`),
  )
})

test.each([
  ['alert: 1min', 'alert: "leader-crash" waits for no alert'],
  ['latency: { p99: 9ms }', 'latency: "leader-crash" has no k6 load'],
])('a limit that its scenario would not judge is refused: %s', async (limit, message) => {
  const entry = (name: string) => projectWith(`  overrides: [{ scenarios: [${name}], ${limit} }]`)
  await expect(readCatalogue([], entry('leader-crash'))).rejects.toThrow(message)
  await readCatalogue([], entry(limit.startsWith('alert') ? 'monitoring' : 'load-slo'))
})

const known = await readCatalogue()

test.each([
  ['leader-crsh', 'there is no scenario "leader-crsh"; did you mean "leader-crash"?'],
  ['coffee-spilt', 'there is no scenario "coffee-spilt"; vault-drill list shows all'],
  ['nightly', 'vault-drill run --suite nightly'],
  ['failover', '  leader-crash '],
  ['failover', '  region:failover '],
  ['snapshot-restore', '  full-restore '],
  ['partition', '  network:leader-isolated '],
  ['split-brain', '  network:leader-without-peers '],
  ['unseal', '  manual-unseal '],
])('%s is no scenario, and the error has "%s"', (name, message) => {
  expect(() => select(known, { names: [name] })).toThrow(message)
})

test('an unknown suite is refused with the known ones', () => {
  expect(() => select(known, { names: [], suite: 'daily' })).toThrow('suites are: smoke, nightly')
})

test('each built-in scenario has a duration', () => {
  const without = [...known.scenarios].filter(([, each]) => !each.takesMs)
  expect(
    without.map(([name]) => name),
    'Add the seconds to durations.json',
  ).toEqual([])
})

test('the built-in scenarios use only the public API, so that users can copy them', () => {
  const wrong = globSync('scenarios/**/*.ts', { cwd: CHECKOUT }).filter((file) =>
    /from '[./]+harness\//.test(readFileSync(join(CHECKOUT, file), 'utf8')),
  )
  expect(wrong, "Import from 'vault-drill', or move the scenario to tests/scenarios/").toEqual([])
})
