import { globSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { PLANNERS } from '../../harness/cli/planners.ts'
import { readCatalogue } from '../../harness/drill/plan/catalogue.ts'
import { GUARD, readPolicy } from '../../harness/evidence/policy.ts'
import { isNamed } from '../../harness/project/objectives.ts'
import { loadProject } from '../../harness/project/project.ts'
import { describeLimit, readRequirements } from '../../harness/project/requirements.ts'
import { findProcedure } from '../../harness/runbook/find-procedure.ts'
import { resolveRunbook } from '../../harness/runbook/user-runbook.ts'
import { getTarget } from '../../harness/sandbox/targets.ts'
import { readCases, scenarioOf } from './cases.ts'

const ROOT = join(import.meta.dirname, '../..')

const project = loadProject(ROOT)
const { scenarios } = await readCatalogue([], project)
/** The project, with our test matrix in the place of its audit policy. */
const matrix = { ...project, requirements: join(ROOT, 'trading-platform/requirements.yaml') }
const requirements = readRequirements(matrix)
const policy = readRequirements(project)
const untested = [...policy, ...requirements].filter((each) => each['not-tested'] !== undefined)
/** No sandbox can prove these. `watched-drills.test.ts` has their controls. */
const watched = requirements.filter((each) => each.on !== undefined)
const tested = requirements.filter((each) => !untested.includes(each) && !watched.includes(each))
const named = requirements.flatMap((each) => each.scenarios)
/** The scenario of each negative control, by the control's name. */
const CONTROLS = new Map(
  readCases()
    .filter(({ folder, result }) => folder === 'controls' && result === 'failed')
    .map((run) => [run.name ?? run.id, scenarioOf(run)]),
)

test('each scenario of a requirement exists, and enforces its limit', async () => {
  await expect(readPolicy(matrix, PLANNERS)).resolves.toBeDefined()
})

test('a limit is called a regression guard exactly where the project calls it so', async () => {
  const wrong = (await readPolicy(matrix, PLANNERS)).demands
    .filter(({ isRequirement, target }) => isRequirement && target !== undefined)
    .filter(({ target, proofs, shown }) => {
      const objectives = proofs[0]?.objectives.filter(({ id }) => shown.includes(id))
      return !objectives?.some(({ source }) => (source === GUARD) === target?.includes(GUARD))
    })
    .map(({ title }) => title)
  expect(wrong).toEqual([])
})

/** Scenarios that test no requirement of the documents. `large` means each `large:…`. */
const BEYOND_THE_DOCUMENTS = [
  'applications:after-restore',
  'audit-blocked',
  'bad-day',
  'certificate:renewed',
  'damaged-backup',
  'data-file-locked',
  'deleted-backups',
  'documents',
  'incident',
  'large',
  'leader-hangs:slow-disk',
  'load-slo:approle',
  'load-slo:kv',
  'load-slo:limits',
  'load-slo:pki',
  'load-slo:transit',
  'monitoring:quiet',
  'old-backup:nodes-lost',
  'out-of-memory',
  'runbook:check-readiness',
  'runbook:verify-backup',
  'second-init',
  'transit',
  'standby-reads',
  'service-manager',
  'upgrade',
]

/** So the requirement is not forgotten when a scenario is added. */
test('each scenario is named by a requirement, or listed as beyond the documents', () => {
  const missing = [...scenarios.keys()].filter(
    (name) => !named.includes(name) && !BEYOND_THE_DOCUMENTS.some((each) => isNamed(name, each)),
  )
  expect(
    missing,
    'Name the scenario in trading-platform/requirements.yaml, or add it to BEYOND_THE_DOCUMENTS',
  ).toEqual([])
})

test('each tested requirement has a control, and its controls sabotage its own scenarios', () => {
  const wrong = tested.filter(({ controls, scenarios }) => {
    const fits = (name: string) => scenarios.includes(CONTROLS.get(name) ?? '')
    return controls.length === 0 || !controls.every(fits)
  })
  expect(wrong.map(({ title }) => title)).toEqual([])
})

test('each drill of the audit policy is in the test matrix', () => {
  const inPolicy = policy.flatMap((each) => each.scenarios)
  expect(inPolicy.filter((name) => scenarios.has(name) && !named.includes(name))).toEqual([])
})

test('each control belongs to a requirement', () => {
  const used = tested.flatMap(({ controls }) => controls)
  expect([...CONTROLS.keys()].filter((name) => !used.includes(name))).toEqual([])
})

test.for(globSync('trading-platform/deficiencies/*.md', { cwd: ROOT }))('%s can run', (file) => {
  const { operator } = getTarget(file.endsWith('kubernetes.md') ? 'kubernetes' : 'docker')
  expect(() =>
    findProcedure(join(ROOT, file), { runbook: resolveRunbook(project), operator }),
  ).not.toThrow()
})

test('the nightly or the weekly suite has each scenario of a tested requirement', () => {
  const scheduled = ['nightly', 'weekly']
  const neverRun = tested
    .flatMap((each) => each.scenarios)
    .filter((name) => !scenarios.get(name)?.suites?.some((suite) => scheduled.includes(suite)))
  expect(neverRun).toEqual([])
})

test('trading-platform/coverage.md is up to date (vitest --update writes it)', async () => {
  await expect(coveragePage()).toMatchFileSnapshot(join(ROOT, 'trading-platform/coverage.md'))
})

function coveragePage(): string {
  const code = (names: readonly string[]) => names.map((name) => `\`${name}\``).join(', ')
  const table = (cells: readonly (readonly string[])[]) =>
    cells.map((row) => `| ${row.join(' | ')} |`).join('\n')
  const testedRows = tested.map((each) => {
    const { title, source, scenarios, controls } = each
    return [title, describeLimit(each) ?? '', source, code(scenarios), code(controls)]
  })
  const watchedRows = watched.map((each) => {
    const { title, source, scenarios, on = '' } = each
    return [title, describeLimit(each) ?? '', source, code(scenarios), code([on])]
  })
  const untestedRows = untested.map(({ title, source, scenarios, 'not-tested': why = '' }) => {
    return [title, source, scenarios.length > 0 ? `${code(scenarios)}: ${why}` : why]
  })
  return `<!-- Generated from requirements.yaml and audit-policy.yaml by tests/driver/coverage.test.ts. -->
# Coverage of the source documents

The requirements come from two documents of a trading platform: a disaster-recovery runbook (**RB**) and a high-availability design (**HLD**). This page is our test matrix. The audit report has only the rows of [the audit policy](audit-policy.yaml).

The scenarios run our runbook and our alert rules, with the corrections in [\`vault-drill.yaml\`](../vault-drill.yaml). Most alerts are tested at ten times the real speed.

A recovery time runs from the fault until clients are served again without interruption. An RTO includes manual steps and the provisioning of hosts. A *regression guard* is a limit that neither document has.

## Tested

Each requirement has a *negative control*: a sabotage that must make one of its scenarios fail, for a stated reason. \`./drill test controls/NAME\` runs one. \`./drill test --all\` runs all these scenarios and controls.

| Requirement | Limit | Source | Scenarios | Controls |
|---|---|---|---|---|
${table(testedRows)}

## Watched

People run these drills on real clusters, and [\`watch\`](../docs/guides/watch.md) measures them.

| Requirement | Limit | Source | Proof | Cluster |
|---|---|---|---|---|
${table(watchedRows)}

## Not tested

| Requirement | Source | Reason |
|---|---|---|
${table(untestedRows)}

The documents have mistakes: see [the list](README.md). No cluster can meet some of their numbers, such as a failover in less than 1 s. These are *informational* objectives: they are measured, and fail no run.
`
}
