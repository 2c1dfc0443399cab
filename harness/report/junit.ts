import { escapeMarkup } from '../lib/escape.ts'
import { QUICK_RUN } from '../verdict/caveats.ts'
import type { ScenarioResult } from '../verdict/record/run-file.ts'
import { listRunSections, readSections } from './content.ts'
import { buildOverview } from './overview.ts'
import { listMissingScenarios, type Run } from './read-run.ts'
import { renderPlainText } from './section.ts'

type TestCase = {
  readonly name: string
  readonly classname?: string
  /** In seconds. */
  readonly time?: number
  /** Unset for a plain pass. CI counts a `flakyFailure`, which is from Maven Surefire, as a pass. */
  readonly element?: 'failure' | 'error' | 'skipped' | 'flakyFailure' | undefined
  readonly message: string
  readonly type?: string
  readonly output?: string
}

const ELEMENTS: Readonly<Record<ScenarioResult, TestCase['element']>> = {
  passed: undefined,
  flaky: 'flakyFailure',
  noisy: 'flakyFailure',
  failed: 'failure',
  inconclusive: 'error',
  error: 'error',
}

/** Renders a test case for each scenario. An inconclusive one is an `error`, so CI is not green. */
export async function renderJunitReport(run: Run): Promise<string> {
  const cases = await readTestCases(run)
  const count = (wanted: string) => cases.filter(({ element }) => element === wanted).length
  const totals = formatAttributes({
    name: run.file.id,
    tests: cases.length,
    failures: count('failure'),
    errors: count('error'),
    skipped: count('skipped'),
    ...(count('flakyFailure') > 0 && { flakes: count('flakyFailure') }),
    time: cases.reduce((total, { time = 0 }) => total + time, 0),
  })
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuites ${totals}>
  <testsuite ${totals} ${formatAttributes({ timestamp: run.file.started.slice(0, 19) })}>
${cases.map(renderTestCase).join('\n')}
    <system-out>${escapeMarkup(renderPlainText(listRunSections(run)))}</system-out>
  </testsuite>
</testsuites>
`
}

async function readTestCases(run: Run): Promise<readonly TestCase[]> {
  const cases = run.problems.map(({ kind, text }): TestCase => {
    return { name: text, classname: 'run', element: 'error', message: text, type: kind }
  })
  for (const { name, result, because, failure, tookMs, scenario } of buildOverview(run).rows) {
    const { product, version } = scenario.verdict
    // A plain pass has no message, so its output begins with that text.
    cases.push({
      // A CI system keeps the history of a test case by its name.
      name: run.file.quick ? `${name} (${QUICK_RUN})` : name,
      classname: `${product} ${version}`,
      time: tookMs / 1000,
      element: ELEMENTS[result],
      message: because,
      type: result,
      output: renderPlainText([
        { paragraphs: result === 'passed' ? [because] : [] },
        ...failure,
        ...(await readSections(scenario)),
      ]),
    })
  }
  for (const name of listMissingScenarios(run)) {
    const message = 'There is no result: the scenario did not run, or did not finish.'
    cases.push({ name, element: 'error', message, type: 'unfinished' })
  }
  const skip = (names: readonly string[], message: string) =>
    names.map((name): TestCase => ({ name, element: 'skipped', message }))
  const { leftOut = [], notApplicable = [] } = run.file
  return [
    ...cases,
    ...skip(leftOut, 'This host cannot run the scenario.'),
    ...notApplicable.flatMap(({ why, scenarios }) => skip(scenarios, `Not applicable: ${why}.`)),
  ]
}

function renderTestCase(testCase: TestCase): string {
  const { name, classname = 'scenario', time = 0, element, output = '', ...reason } = testCase
  const start = element ? `${element} ${formatAttributes(reason)}` : 'system-out'
  return `    <testcase ${formatAttributes({ name, classname, time })}>
      <${start}>${escapeMarkup(output)}</${element ?? 'system-out'}>
    </testcase>`
}

const formatAttributes = (values: Readonly<Record<string, string | number>>): string =>
  Object.entries(values)
    .map(([name, value]) => {
      const text = typeof value === 'number' ? String(Number(value.toFixed(3))) : value
      return `${name}="${escapeMarkup(text).replaceAll('\n', '&#10;')}"`
    })
    .join(' ')
