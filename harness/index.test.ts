import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { REQUIREMENTS } from './cluster/capabilities.ts'
import type { Target } from './cluster/target.ts'
import { FAULTS } from './drill/faults/catalogue.ts'
import type { Fault, FaultKind } from './drill/faults/fault.ts'
import { readCatalogue } from './drill/plan/catalogue.ts'
import { findUnmetNeed } from './drill/plan/needs.ts'
import { EFFECTS, SEEN_EFFECTS } from './drill/record/effects.ts'
import { CONDITIONS } from './drill/scenario/scenario.ts'
import * as api from './index.ts'
import { formatMs } from './lib/time.ts'
import { TARGETS } from './sandbox/targets.ts'

const EXPORTS = readExports()

const targetsWhere = (holds: (target: Target) => boolean): string =>
  TARGETS.filter(holds)
    .map(({ title }) => title)
    .join(', ')

test('the docstrings of all exported values are found', () => {
  expect(EXPORTS.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(api)))
})

test('each public export has a docstring with an example', () => {
  const undocumented = EXPORTS.filter(({ text, examples }) => text === '' || examples.length === 0)
  expect(undocumented.map(({ name, file }) => `${name} in ${file}`)).toEqual([])
})

test('docs/reference/scenarios.md is up to date (vitest --update writes it)', async () => {
  const { scenarios, suites, broken } = await readCatalogue()
  expect(broken).toEqual([])
  const onTargets = await Promise.all(TARGETS.map(readSuitesOn))
  const suiteRows = [...suites].map(([name, { description }]) => {
    const counts = onTargets.map(
      (on) => [...on.values()].filter((its) => its.includes(name)).length,
    )
    return row(code(name), description, ...counts.map(String))
  })
  const scenarioRows = [...scenarios].map(([name, { title, takesMs }]) => {
    const cells = onTargets.map((on) => (on.get(name) ?? ['cannot run']).join(', ') || 'by name')
    return row(code(name), title, ...cells, takesMs ? formatMs(takesMs) : '')
  })
  const targets = TARGETS.map(({ title }) => title)
  await expect(`# Reference: scenarios and faults

<!-- Generated from the code by harness/index.test.ts. -->

A [scenario](#scenarios) injects [faults](#faults), runs procedures, and checks [objectives](api.md#objectives). To write a scenario, see [the tutorial](../tutorials/scenario.md). The limits of your objectives are in the [project file](project-file.md).

## Scenarios

Run a scenario with \`vault-drill run NAME\`, and a suite with \`vault-drill run --suite NAME\`. To run a group of scenarios, pass the part before the colon: \`upgrade\` runs each \`upgrade:…\` scenario.

${header('Suite', 'Purpose', ...targets.map((each) => `Scenarios in ${each}`))}
${suiteRows.join('\n')}

The next table shows which suites include each scenario, in Docker and in Kubernetes. Durations are estimates for two cores and tuned Raft timing, and include the start of the cluster. For an estimate with your settings, use \`--dry-run\`.

${header('Scenario', 'What happens', ...targets, 'Duration')}
${scenarioRows.join('\n')}

## Faults

Inject a fault into the sandbox with \`vault-drill inject NAME SELECTOR --set KEY=VALUE\`. In a scenario, import its function from \`vault-drill\`.

A selector chooses the hosts that get the fault. It is \`leader\`, \`standby\` (one), \`standbys\`, \`majority\`, \`all\` (nodes), a node name, \`balancer\`, \`operator\`, or a comma-separated list.

| Fault | Effect | Affects | Selectors | Needs | In a scenario |
|---|---|---|---|---|---|
${FAULTS.map(faultRow).join('\n')}

Not every objective can measure every fault. Look up what your fault affects, and choose an objective from that row of the next table. vault-drill refuses an objective that cannot measure the fault. Objectives that are not in the table, such as \`noOutage\` and \`slo\`, work with any fault.

${header('Affects', 'Meaning', 'Seen by')}
${Object.entries(EFFECTS).map(effectRow).join('\n')}

A target is the platform of the sandbox: Docker or Kubernetes. Some faults need a capability that only one target has. \`vault-drill list --on TARGET\` shows which scenarios cannot run on a target, and why.

| Capability | The target has | Targets |
|---|---|---|
${Object.entries(REQUIREMENTS)
  .map(([name, text]) =>
    row(
      code(name),
      text,
      targetsWhere(({ offers }) => offers.some((each) => each === name)),
    ),
  )
  .join('\n')}

Some faults have settings, which you pass to \`inject\` with \`--set\`.

| Fault | Setting | Meaning | Default | Values |
|---|---|---|---|---|
${FAULTS.flatMap(settingRows).join('\n')}

### Conditions

A scenario lists capabilities and these conditions in \`requires\`. The scenario is skipped if a requirement is not met.

| Condition | The scenario requires |
|---|---|
${Object.entries(CONDITIONS)
  .map(([name, text]) => row(`\`${name}\``, text))
  .join('\n')}
`).toMatchFileSnapshot('../docs/reference/scenarios.md')
})

test('docs/reference/api.md is up to date (vitest --update writes it)', async () => {
  const chapters = {
    Scenarios: /scenario\/scenario/,
    Steps: /steps?\.ts/,
    Objectives: /objective/,
    Load: /k6/,
    Faults: /faults\/(?!fault\.ts)/,
    'The code of a step': /scenario\/|until|secret|step-failed/,
    'Faults of your own': /fault/,
    'Clusters in your own tests': /./,
  }
  const findChapter = ({ file }: Export) => Object.values(chapters).find((each) => each.test(file))
  const blocks = Object.entries(chapters).flatMap(([title, files]) => {
    const own = EXPORTS.filter((each) => findChapter(each) === files)
    const valuesFirst = own.toSorted((a, b) => Number(b.name in api) - Number(a.name in api))
    return [`## ${title}`, ...valuesFirst.map(exportSection)]
  })
  await expect(`# The scenario API

<!-- Generated from the code by harness/index.test.ts. -->

Import the functions on this page from \`vault-drill\`. Import the types with \`import type\`. [Write a scenario](../tutorials/scenario.md) has a complete example. Durations are written as in the project file: \`'500ms'\`, \`'20s'\`, \`'10min'\`, \`'1h30m'\`.

${blocks.join('\n\n')}
`).toMatchFileSnapshot('../docs/reference/api.md')
})

/** The scenarios that can run on a target, each with its suites there. */
async function readSuitesOn(target: Target): Promise<ReadonlyMap<string, readonly string[]>> {
  const { scenarios, suites } = await readCatalogue([], undefined, target)
  const suitesOf = (name: string) =>
    [...suites].flatMap(([suite, each]) => (each.scenarios.includes(name) ? suite : []))
  const runnable = [...scenarios].filter(([, each]) => !findUnmetNeed(target, each))
  return new Map(runnable.map(([name]) => [name, suitesOf(name)]))
}

type Export = {
  readonly name: string
  readonly file: string
  /** The docstring up to its first tag. */
  readonly text: string
  readonly params: readonly string[]
  readonly examples: readonly string[]
}

/** The exports of `index.ts`, types too, with the docstrings of their declarations. */
function readExports(): readonly Export[] {
  const read = (file: string) => readFileSync(join(import.meta.dirname, file), 'utf8')
  const statements = read('index.ts').matchAll(/^export (?:type )?(?:\*|\{([^}]*)\}) from '(.+)'/gm)
  const declaration =
    /(?:\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n)?^export (?:abstract |async )?(?:const|function|class|type) (\w+)/gm
  return [...statements].flatMap(([, list, file = '']) => {
    const docs = new Map([...read(file).matchAll(declaration)].map(([, doc, name]) => [name, doc]))
    const names = list?.match(/\b(?!type\b)\w+/g) ?? [...docs.keys()]
    return names.map((name = '') => {
      const [text = '', ...tags] = (docs.get(name) ?? '').replaceAll(/^ \* ?/gm, '').split(/^@/m)
      const tagged = (tag: string) =>
        tags.filter((each) => each.startsWith(tag)).map((each) => each.slice(tag.length).trim())
      return { name, file, text: text.trim(), params: tagged('param'), examples: tagged('example') }
    })
  })
}

/** The calls in the examples of the fault functions. Each is evaluated, so a wrong example throws. */
const FAULT_CALLS = EXPORTS.filter(
  ({ name, file }) => file.startsWith('./drill/faults/') && name in api && name !== 'aim',
).flatMap(({ name, examples }) => {
  const [call] = new RegExp(`\\b${name}\\((?:[^()]|\\([^()]*\\))*\\)`).exec(examples.join()) ?? []
  if (call === undefined) return []
  const fault: Fault = new Function(...Object.keys(api), `return ${call}`)(...Object.values(api))
  return { call, kind: fault.kind }
})

test('each fault of the catalogue has an exported function', () => {
  const without = FAULTS.filter((kind) => !FAULT_CALLS.some((each) => each.kind === kind))
  expect(
    without.map(({ name }) => name),
    'Write a function that returns aim(KIND), with an @example, and export it from harness/index.ts',
  ).toEqual([])
})

test('each exported fault is in the catalogue', () => {
  const unlisted = FAULT_CALLS.filter(({ kind }) => !FAULTS.includes(kind))
  expect(
    unlisted.map(({ call }) => call),
    'Add the kind of fault to FAULTS in harness/drill/faults/catalogue.ts',
  ).toEqual([])
})

function effectRow([effect, meaning]: [string, string]): string {
  const measures = Object.entries(SEEN_EFFECTS).filter(([, seen]) =>
    seen.some((each) => each === effect),
  )
  return row(effect, meaning, measures.map(([name]) => code(name)).join(' '))
}

function faultRow(kind: FaultKind): string {
  const calls = FAULT_CALLS.filter((each) => each.kind === kind).map(({ call }) => code(call))
  const selectors = kind.selectors.map(code).join(' ')
  return row(
    code(kind.name),
    kind.description,
    kind.affects.join(', '),
    selectors,
    (kind.needs ?? []).map(code).join(' '),
    calls.join(' '),
  )
}

const settingRows = ({ name, settings = {} }: FaultKind): readonly string[] =>
  Object.entries(settings).map(([key, setting]) => {
    const { choices, min = 0, max } = setting
    const range = max === undefined ? `${min} or more` : `${min} to ${max}`
    const values =
      choices?.map(code).join(' ') ?? (typeof setting.default === 'number' ? range : '')
    return row(code(name), code(key), setting.description, code(String(setting.default)), values)
  })

/** Lists the documented members of an exported type, each with its example. */
function listMembers(name: string, file: string): readonly string[] {
  const source = readFileSync(join(import.meta.dirname, file), 'utf8')
  const [, body = ''] = new RegExp(`^export type ${name} = \\{$(.*?)^\\}`, 'ms').exec(source) ?? []
  return [...body.matchAll(/\/\*\*(.*?)\*\/\s+(?:readonly )?(\w+)/gs)].map(
    ([, doc = '', member = '']) => {
      const [text = '', example] = doc.replaceAll(/\s*\n\s+(\* )?/g, ' ').split('@example')
      const shown = example ? `<br>\`\` ${example.trim()} \`\`` : ''
      return `- **${code(member)}**: ${link(text.trim())}${shown}`
    },
  )
}

const link = (text: string): string =>
  text.replaceAll(/\{@link (\w+)\}/g, (_, name) => `[${name}](#${name.toLowerCase()})`)

const exportSection = ({ name, file, text, params, examples }: Export): string =>
  [
    `### ${name}`,
    `${name in api ? '' : '*Type.* '}${link(text.replaceAll('\n', ' '))}`,
    params.map((param) => param.replace(/^(\w+)/, '- `$1`:')).join('\n'),
    ['```ts', ...examples, '```'].join('\n'),
    listMembers(name, file).join('\n'),
  ]
    .filter((part) => part !== '')
    .join('\n\n')

const code = (text: string): string => `\`${text}\``
const row = (...cells: readonly string[]): string => `| ${cells.join(' | ')} |`
const header = (...cells: readonly string[]): string =>
  `${row(...cells)}\n|${'---|'.repeat(cells.length)}`
