import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { describeLimit, TESTED, UNTESTED } from '../report/coverage.ts'
import { readCatalogue } from '../run/catalogue.ts'
import { CONTROLS } from './controls.ts'
import { sabotage } from './sabotage.ts'

const ROOT = join(import.meta.dirname, '../..')

const { scenarios } = await readCatalogue()
const rows = TESTED.flatMap(({ testedBy, ...row }) =>
  testedBy.map((name) => ({ ...row, name, scenario: scenarios.get(name) })),
)
const named = [...rows.map(({ name }) => name), ...UNTESTED.flatMap((row) => row.scenarios ?? [])]

test('each row names scenarios that exist', () => {
  expect(named.filter((name) => !scenarios.has(name))).toEqual([])
})

test('each scenario of a row enforces its limit, which is ours when no document has it', () => {
  const wrong = rows.filter(({ limit, scenario }) => {
    if (limit === undefined) return false
    const enforced = scenario?.objectives.filter(({ isInformational }) => !isInformational) ?? []
    if ('share' in limit) {
      return !enforced.some((each) => each.kind === 'errors' && each.atMost === limit.share)
    }
    return !enforced.some(
      (each) =>
        'withinMs' in each &&
        each.withinMs === limit.ms &&
        each.source.startsWith('ours') === (limit.isOurs ?? false),
    )
  })
  expect(wrong.map(({ promise, name }) => `${promise}: ${name}`)).toEqual([])
})

/** So nobody forgets the row when a scenario for a promise of the documents is added. */
test('each scenario for a promise of the documents has a row', () => {
  const isOurs = (name: string) =>
    /^(interrupted|documents|gameday|monitoring:(documents|quiet))/.test(name)
  const missing = [...scenarios]
    .filter(
      ([name, { source }]) => /^(RB|HLD)/.test(source) && !named.includes(name) && !isOurs(name),
    )
    .map(([name]) => name)
  expect(missing).toEqual([])
})

test('each tested row has a control, and its controls sabotage its own scenarios', () => {
  const wrong = TESTED.filter(({ controls, testedBy }) => {
    const isOwn = (name: string) => testedBy.includes(CONTROLS[name]?.scenario ?? '')
    return controls.length === 0 || !controls.every(isOwn)
  })
  expect(wrong.map(({ promise }) => promise)).toEqual([])
})

test('each control belongs to a row', () => {
  const used = TESTED.flatMap(({ controls }) => controls)
  expect(Object.keys(CONTROLS).filter((name) => !used.includes(name))).toEqual([])
})

test.for(Object.entries(CONTROLS))('the sabotage %s still applies', ([, { edits }]) => {
  expect(() => sabotage(ROOT, edits)).not.toThrow()
})

test.for([
  ['is gone', 'no such line'],
  ['is ambiguous', 'for: 1m'],
] as const)('a sabotage is refused when its text %s', ([, from]) => {
  expect(() => sabotage(ROOT, [['runbook/alerts.yml', from, '']])).toThrow('runbook/alerts.yml')
})

test('a scheduled example in docs/ci runs each scenario of a tested row', () => {
  type Workflow = {
    readonly on?: { readonly schedule?: unknown }
    readonly jobs: Record<string, { readonly steps: readonly { with?: { suite?: string } }[] }>
  }
  const scheduled = globSync(join(ROOT, 'docs/ci/github*.yml'))
    .map((file): Workflow => parse(readFileSync(file, 'utf8')))
    .filter(({ on }) => on?.schedule !== undefined)
    .flatMap(({ jobs }) => Object.values(jobs).flatMap(({ steps }) => steps))
    .map((step) => step.with?.suite)
  const neverRun = rows.filter(
    ({ scenario }) => !scenario?.suites?.some((suite) => scheduled.includes(suite)),
  )
  expect(neverRun.map(({ name }) => name)).toEqual([])
})

test('docs/coverage.md is up to date (vitest --update writes it)', async () => {
  await expect(coveragePage()).toMatchFileSnapshot(join(ROOT, 'docs/coverage.md'))
})

function coveragePage(): string {
  const code = (names: readonly string[] = []) => names.map((name) => `\`${name}\``).join(', ')
  const table = (cells: readonly (readonly string[])[]) =>
    cells.map((row) => `| ${row.join(' | ')} |`).join('\n')
  const tested = TESTED.map(({ promise, limit, from, testedBy, controls }) => {
    return [promise, limit ? describeLimit(limit) : '', from, code(testedBy), code(controls)]
  })
  const untested = UNTESTED.map(({ promise, from, nearest, scenarios }) => {
    return [promise, from, scenarios ? `${code(scenarios)}: ${nearest}` : nearest]
  })
  return `<!-- Generated from harness/report/coverage.ts by harness/selftest/coverage.test.ts. -->
# What is objective, and what tests it

The objectives come from two documents of a trading platform: a disaster-recovery runbook (**RB**) and a high-availability design (**HLD**). \`./drill evidence coverage\` adds the last result of each, and what is due.

A time counts from the fault until clients are served again without a break, with the time that people and new machines take. Where no document has a limit, it is ours. Change a limit for one run with \`--limit recovery=10s\`; \`./drill run NAME --dry\` shows the names.

## Tested

Each row has a *negative control*: a sabotage that must make one of its scenarios fail, for a stated reason. In a checkout, \`./drill test --only controls NAME\` runs one. The [scheduled examples](ci/) run all these scenarios.

| Promise | Limit | From | Tested by | Control |
|---|---|---|---|---|
${table(tested)}

## Not tested

| Promise | From | What comes nearest |
|---|---|---|
${table(untested)}

The documents have mistakes: see the [deficiencies](deficiencies/README.md). No cluster can keep some of their numbers, such as "less than 1 s after the loss of the leader". Reports call these *claims*. A claim that does not hold fails no run.
`
}
