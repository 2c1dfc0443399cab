import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseTableRows } from '../../harness/lib/markdown-table.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { ALL_CASES, ALL_SCENARIOS } from './all-cases.ts'
import { type Case, type CaseRun, needsContainers, runsOf, scenarioOf } from './cases.ts'
import { applyEdits, runCase } from './run-case.ts'

for (const run of ALL_CASES.filter((each) => !needsContainers(each))) {
  test(run.id, () => runCase(run))
}

test('each edit still applies', () => {
  for (const run of ALL_CASES) expect(() => applyEdits(run)).not.toThrow()
})

test('no two runs have the same name', () => {
  const ids = ALL_CASES.map(({ id }) => id)
  expect(ids).toEqual([...new Set(ids)])
})

test('the cases run each scenario, and name no unknown one', () => {
  const named = ALL_CASES.filter(needsContainers)
    .flatMap((run) => scenarioOf(run) ?? [])
    .filter((name) => !name.includes('.scenario.ts'))
  expect(new Set(named)).toEqual(new Set(ALL_SCENARIOS.keys()))
})

test('the case known-bugs checks each row of docs/bugs.md', () => {
  const rows = parseTableRows(readFileSync(join(CHECKOUT, 'docs/bugs.md'), 'utf8'))
  const bugs = rows.filter(([, scenario]) => scenario?.startsWith('known-bug:'))
  const documented = bugs.flatMap(([, scenario, bad, good = '']) => [
    `${scenario} ${bad} failed`,
    ALL_SCENARIOS.has(good) ? `${good} ${bad} passed` : `${scenario} ${good} passed`,
  ])
  const checked = ALL_CASES.filter(({ folder }) => folder === 'known-bugs').map((run) => {
    const [, product, version] = /--product (\S+) --vault-version (\S+)/.exec(run.command) ?? []
    return `${scenarioOf(run)} ${product} ${version} ${run.result}`
  })
  expect(checked).toEqual(documented.map((each) => each.toLowerCase()))
})

test.for<[string, Partial<Case['runs'][number]>, string]>([
  ['expects another result', { result: 'passed' }, 'status: 64'],
  ['expects another reason', { prints: ['another reason'] }, 'to deeply equal'],
  ['states no reason', { prints: [] }, 'must state its reason'],
  ['edits a text that is gone', { edits: [['case.yaml', 'no such line', '']] }, '0 times'],
  ['edits an ambiguous text', { edits: [['case.yaml', ':', '']] }, 'times instead of once'],
])('the driver rejects a run that %s', async ([, change, error]) => {
  const start = async () => {
    const run = { command: 'run nothing --dry-run', result: 'refused', ...change } as const
    const runs = [{ name: 'wrong', prints: ['no scenario'], ...run }]
    await runCase(runsOf('damage', { about: '', runs })[0] as CaseRun)
  }
  await expect(start()).rejects.toThrow(error)
})
