import { escapeMarkup } from '../lib/escape.ts'
import { describeCaveat } from '../verdict/caveats.ts'
import { nameOfObjective } from '../verdict/judge/describe-objective.ts'
import { describeMeasurement } from '../verdict/judge/judgement.ts'
import { type OverviewRow, overviewOf } from './overview.ts'
import { missingIn, type Problem, type Run } from './read-run.ts'

/**
 * JUnit XML: a test case for each scenario, with its time. What is inconclusive is an `error`: a CI
 * that shows it green would be wrong.
 */
export function junitXml(run: Run): string {
  const { rows } = overviewOf(run)
  const missing = missingIn(run)
  const { leftOut = [], notApplicable = [] } = run.file
  const skipped = [
    ...leftOut.map((name) => skippedCase(name, 'This host cannot run it.')),
    ...notApplicable.flatMap(({ why, scenarios }) =>
      scenarios.map((name) => skippedCase(name, `Not applicable: ${why}.`)),
    ),
  ]
  const { problems } = run
  const count = (...results: readonly string[]) =>
    rows.filter(({ result }) => results.includes(result)).length
  const numbers = attributes({
    name: run.file.id,
    tests: rows.length + missing.length + skipped.length + problems.length,
    failures: count('failed'),
    errors: count('inconclusive', 'error') + missing.length + problems.length,
    skipped: skipped.length,
    time: rows.map(secondsOf).reduce((total, seconds) => total + seconds, 0),
  })
  const cases = [
    ...problems.map(problemCase),
    ...rows.map(testCase),
    ...missing.map(missingCase),
    ...skipped,
  ]
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuites ${numbers}>
  <testsuite ${numbers} timestamp="${escaped(run.file.started.slice(0, 19))}">
${cases.join('\n')}
  </testsuite>
</testsuites>
`
}

function testCase(row: OverviewRow): string {
  const { name, result, because, command, scenario } = row
  const { product, version, objectives, caveats } = scenario.verdict
  const classname = `${product} ${version}`
  const open = `    <testcase ${attributes({ name, classname, time: secondsOf(row) })}`
  const lines = caveats.length > 0 && caveats.map(describeCaveat)
  const output = lines ? `\n      <system-out>${escaped(lines.join('\n'))}</system-out>` : ''
  if (result === 'passed') return lines ? `${open}>${output}\n    </testcase>` : `${open}/>`
  const element = result === 'failed' ? 'failure' : 'error'
  const details = objectives
    .filter((objective) => !objective.isInformational && objective.result !== 'met')
    .map(
      (objective) =>
        `${objective.result}: ${nameOfObjective(objective)}; measured: ${describeMeasurement(objective)}`,
    )
  const text = [...details, `Reproduce: ${command}`].join('\n')
  return `${open}>
      <${element} ${attributes({ message: because, type: result })}>${escaped(text)}</${element}>${output}
    </testcase>`
}

const problemCase = ({ kind, text }: Problem): string =>
  `    <testcase ${attributes({ name: text, classname: 'run', time: 0 })}>
      <error ${attributes({ message: text, type: kind })}/>
    </testcase>`

const missingCase = (name: string): string =>
  `    <testcase ${attributes({ name, classname: 'scenario', time: 0 })}>
      <error message="There is no result: it did not run, or did not finish." type="unfinished"/>
    </testcase>`

const skippedCase = (name: string, message: string): string =>
  `    <testcase ${attributes({ name, classname: 'scenario', time: 0 })}>
      <skipped ${attributes({ message })}/>
    </testcase>`

const secondsOf = ({ scenario }: OverviewRow): number =>
  (scenario.verdict.timeline.phases.at(-1)?.to ?? 0) / 1000

const attributes = (values: Readonly<Record<string, string | number>>): string =>
  Object.entries(values)
    .map(
      ([name, value]) =>
        `${name}="${escaped(typeof value === 'number' ? String(Number(value.toFixed(3))) : value)}"`,
    )
    .join(' ')

const escaped = (text: string): string => escapeMarkup(text).replaceAll('\n', '&#10;')
