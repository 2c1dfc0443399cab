import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join, relative } from 'node:path'
import { readCatalogue } from '../../harness/drill/plan/catalogue.ts'
import { findFirstTarget, findRequiredProduct } from '../../harness/drill/plan/needs.ts'
import { judgesApplications } from '../../harness/drill/plan/plan-applications.ts'
import { findScenariosRunning } from '../../harness/drill/plan/procedures.ts'
import { countRequiredCores } from '../../harness/drill/plan/skip-reasons.ts'
import type { Scenario } from '../../harness/drill/scenario/scenario.ts'
import { loadProject } from '../../harness/project/project.ts'
import { listBuiltInNames, namePage, RUNBOOK } from '../../harness/runbook/built-in.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { type Case, type CaseRun, readCases, runsOf, scenarioOf } from './cases.ts'
import { mayShareHost } from './schedule.ts'

const TEST_PROJECT = 'tests/scenarios'

async function readScenarios(project: string): Promise<ReadonlyMap<string, Scenario>> {
  const { scenarios, broken } = await readCatalogue([], loadProject(join(CHECKOUT, project)))
  if (broken[0]) throw new Error(`${broken[0].file}: ${broken[0].why}`)
  return scenarios
}

const ofCheckout = await readScenarios('.')

/** The built-in scenarios, those of the example project, and those that only tests use. */
export const ALL_SCENARIOS = await readScenarios(TEST_PROJECT)

const written = readCases()

/** A written case states the result of these on the unchanged checkout, which may be a failure. */
const stated = written
  .filter(({ files, edits }) => files === 'checkout' && edits.length === 0)
  .map(scenarioOf)

/** The case own-verification has the procedure that `runbook:verify-backup` needs. */
const unstated = [...ALL_SCENARIOS.keys()].filter(
  (name) => !stated.includes(name) && name !== 'runbook:verify-backup',
)

const nightCase: Case = {
  about: 'Each scenario of the night passes on an engine that forwards its ports late.',
  files: 'checkout',
  batch: true,
  proxy: true,
  runs: unstated
    .filter(isOfNightInDocker)
    .map((name) => ({ name, command: commandFor(name), result: 'passed' })),
}

const scenarioCase: Case = {
  about: 'Each scenario passes with the built-in runbook.',
  files: 'checkout',
  batch: true,
  runs: unstated
    .filter((name) => !isOfNightInDocker(name))
    .map((name) => ({
      name,
      command: commandFor(name) + chooseParallelism(name),
      result: 'passed',
    })),
}

/** In its most typical scenarios, `writes-fail` must stop, or meets a cluster that accepts writes. */
const NEEDED_IN: Readonly<Record<string, string>> = { 'writes-fail': 'leader-hangs:disk' }

/** These procedures need no idle run: a written run already misses their first postcondition. */
export const MISSED_IN: Readonly<Record<string, string>> = {
  backup: 'not-stored/nothing-stored',
  'generate-root-token': 'controls/no-root-token',
  'monthly-drill': 'idle/monthly-drill',
  'out-of-memory': 'restart-only/same-limit',
  'repair-logins': 'controls/pinned-mount-left-alone',
  'restore-in-place': 'public-restore/only-inspected',
  'rolling-restart': 'controls/old-leader-not-restarted',
  'rotate-barrier-key': 'controls/barrier-key-kept',
  'rotate-kms-key': 'idle/rotate-kms-key',
  'rotate-recovery-keys': 'idle/rotate-recovery-keys',
  'standby-behind': 'controls/standby-left-behind',
  'start-nodes': 'try-restart/stays-down',
  'undelete-secret': 'controls/secret-stays-deleted',
  'unseal-nodes': 'public-unseal/same-share',
}

/** Without these procedures, requests time out. A second cluster could explain that. */
const HANGING = ['audit-blocked', 'writes-fail']

const idle = listBuiltInNames().filter((name) => !(name in MISSED_IN))

const idleCase: Case = {
  about: 'A procedure that does nothing misses its postcondition.',
  files: 'checkout',
  runs: idle.map((name) => {
    const scenario = NEEDED_IN[name] ?? findScenariosRunning(name, ALL_SCENARIOS)[0]
    if (scenario === undefined) throw new Error(`no scenario runs the procedure ${name}`)
    const path = join(RUNBOOK, namePage(name))
    const text = readFileSync(path, 'utf8')
    return {
      name,
      edits: [[relative(CHECKOUT, path), text, makeIdle(text)]],
      command: commandFor(scenario),
      alone: HANGING.includes(name),
      result: 'failed',
      prints: [`the procedure ${name} did not do its job`],
    }
  }),
}

/** The written cases, and two that are derived, so that no scenario or procedure is forgotten. */
export const ALL_CASES: readonly CaseRun[] = [
  ...[nightCase, scenarioCase].flatMap((each) => runsOf('scenarios', each)).map(requireCores),
  ...written,
  ...runsOf('idle-procedures', idleCase),
]

/** A load test that is too large for this host is listed as not run. */
function requireCores(run: CaseRun): CaseRun {
  const scenario = ALL_SCENARIOS.get(scenarioOf(run) ?? '') as Scenario
  const cores = countRequiredCores(scenario, findFirstTarget(scenario))
  return cores > availableParallelism() ? { ...run, needs: `${cores} cores` } : run
}

/** `tutorials.contract` runs these scenarios without the proxy. */
function isOfNightInDocker(name: string): boolean {
  const scenario = ofCheckout.get(name)
  if (!scenario?.suites?.includes('nightly')) return false
  return findFirstTarget(scenario).name === 'docker'
}

/** The option also puts a scenario into another batch. Kubernetes needs the whole host. */
function chooseParallelism(name: string): string {
  const scenario = ALL_SCENARIOS.get(name) as Scenario
  const isInDocker = findFirstTarget(scenario).name === 'docker'
  return isInDocker && mayShareHost(name, scenario) ? ' --parallel 2' : ''
}

function commandFor(name: string): string {
  const scenario = ALL_SCENARIOS.get(name) as Scenario
  // Only the test project has an application of its own.
  const needsApplication = judgesApplications(scenario) && !scenario.applications
  const project = ofCheckout.has(name) && !needsApplication ? '' : ` --project ${TEST_PROJECT}`
  const product = findRequiredProduct(scenario) ?? 'vault'
  return `run ${name} --product ${product} --on ${findFirstTarget(scenario).name}${project}`
}

/** Returns a procedure whose only step is `true`. It keeps the variables that scenarios set. */
function makeIdle(markdown: string): string {
  const [opening = ''] = markdown.split('\n## Procedure\n')
  const variables = opening.match(/^\w+=([\w./'-]+|\{\{ \w+ \}\})(?= |$)/gm) ?? []
  return `${/^<!--.*\n/.exec(markdown) ?? ''}# Idle

## Before you start

\`\`\`sh
${[...variables, 'true'].join('\n')}
\`\`\`

## Procedure

1. Do nothing

   \`\`\`sh
   true
   \`\`\`
`
}
