import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { getFileStem, readCatalogue, select } from '../drill/plan/catalogue.ts'

beforeEach(() => {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'copy-'))]
  process.chdir(folder)
  return () => {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  }
})

const copy = (name: string) => callDrill(['init', '--scenario', name])
const read = (path: string) => readFileSync(path, 'utf8')

const SOURCES = join(CHECKOUT, 'scenarios')
const NAMES = globSync('*.scenario.ts', { cwd: SOURCES }).map(getFileStem)

test.each(NAMES)('the copy of %s loads beside the built-in file', async (name) => {
  expect(await copy(name)).toMatchObject({ status: 0, stderr: '' })
  expect(read(`scenarios/my-${name}.scenario.ts`)).toBe(read(`${SOURCES}/${name}.scenario.ts`))
  const catalogue = await readCatalogue(globSync('scenarios/*.scenario.ts'))
  expect(catalogue.broken).toEqual([])
  const builtIn = select(catalogue, { names: [name] })
  expect(catalogue.userScenarios).toEqual(builtIn.map((each) => `my-${each}`))
})

test.each(['leader-crash', 'region:failback'])('the printed command plans %s', async (name) => {
  const [, command = ''] = /vault-drill (.+ --dry-run)/.exec((await copy(name)).stdout) ?? []
  const { stdout } = await callDrill([...command.split(' '), '--json'])
  expect(JSON.parse(stdout)).toMatchObject([{ name: `my-${name}` }])
})

test.each([
  ['applications', 'applications/agent-template/agent.hcl', true],
  ['leader-crash', 'support', false],
])('the copy of %s has %s: %s', async (name, path, isCopied) => {
  await copy(name)
  expect(existsSync(join('scenarios', path))).toBe(isCopied)
})

test.each([
  ['leader-crush', 'did you mean "leader-crash"?'],
  ['region:none', 'there is no scenario "region:none"'],
  ['nightly', 'there is no scenario "nightly"'],
  ['', 'there is no scenario ""'],
])('"%s" is refused, and nothing is written', async (name, message) => {
  const { status, stderr } = await copy(name)
  expect([status, globSync('*')]).toEqual([64, []])
  expect(stderr).toContain(message)
})

test('two copies share a file that both need', async () => {
  await copy('damaged-backup')
  const { status, stdout } = await copy('second-init')
  expect([status, stdout.match(/Wrote/g)?.length]).toEqual([0, 1])
})

test.each([
  ['scenarios/my-damaged-backup.scenario.ts', 'damaged-backup'],
  ['scenarios/support/failed-step.ts', 'second-init'],
])('an edited %s is kept, and %s is refused', async (path, name) => {
  await copy('damaged-backup')
  writeFileSync(path, 'edited')
  const before = globSync('**')
  const { status, stderr } = await copy(name)
  expect([status, read(path), globSync('**')]).toEqual([64, 'edited', before])
  expect(stderr).toContain(path)
})

test('a copy and its imports load in a CommonJS package', async () => {
  writeFileSync('package.json', '{ "type": "commonjs" }')
  await copy('damaged-backup')
  expect((await readCatalogue(['scenarios/my-damaged-backup.scenario.ts'])).broken).toEqual([])
})
