import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'

/** Each file that a user brings is refused in one line that names the file, and its line or field. */

/** A path in a new folder. */
function newPath(name: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'malformed-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, name)
}

function fileWith(name: string, content: string): string {
  const path = newPath(name)
  writeFileSync(path, content)
  return path
}

/** The options for a project file that has this section. */
const project = (section: object): readonly string[] => {
  const content = JSON.stringify({ objectives: { rto: '30min', rpo: '1h' }, ...section })
  return ['--project', fileWith('vault-drill.yaml', content)]
}

async function refusalOf(...args: readonly string[]): Promise<string> {
  const { stderr, status } = await callDrill(['run', '--dry-run', ...args])
  expect(status, stderr).toBe(64)
  return stderr.trimEnd()
}

const RULE = '{ alert: Sealed, expr: vault_core_unsealed == 0 }'

test.each([
  [`groups:\n- rules:\n  - ${RULE}\n  -`, 'groups[0].rules[1] is empty; it must be a map'],
  ['groups:\n-', 'groups[0] is empty; it must be a map'],
  [`spec: { groups: [{ rules: ${RULE} }] }`, 'spec.groups[0].rules must be a list'],
  [`alerts: [${RULE}, text]`, 'alerts[1] must be a map'],
  [
    'groups: [{ rules: [{ alert: A, expr: {} }] }]',
    'groups[0].rules[0].expr must be a single value',
  ],
  ['data:\n  rules: |\n    groups:\n    -', 'in data.rules, groups[0] is empty; it must be a map'],
  ['groups:\n- *common', 'line 2: *common has no anchor &common above it'],
  ['a: &a\n  b: *a', 'line 2: *a is inside its own anchor'],
])('the alerts %j', async (text, problem) => {
  const file = fileWith('alerts.yml', text)
  expect(await refusalOf('monitoring:sealed', ...project({ alerts: { rules: file } }))).toBe(
    `${file}: ${problem}`,
  )
})

const SERVER = 'server:\n  ha: { enabled: true, raft: { enabled: true } }\n  '

test.each([
  [`${SERVER}volumeMounts:\n  -`, 'server.volumeMounts[0] is empty; it must be a map'],
  [`${SERVER}extraVolumes: tls`, 'server.extraVolumes must be a list'],
  [`${SERVER}readinessProbe: true`, 'server.readinessProbe must be a map'],
  [`${SERVER}image: { tag: [1] }`, 'server.image.tag must be a single value'],
  [`${SERVER}affinity: *rules`, 'line 3: *rules has no anchor &rules above it'],
  [`${SERVER}affinity: &a [*a]`, 'line 3: *a is inside its own anchor'],
  [
    'a: 1\n---\n<<: 1',
    'line 2: in the document that begins here: Merge sources must be maps or map aliases',
  ],
])('the Helm values %j', async (text, problem) => {
  const file = fileWith('values.yaml', text)
  expect(
    await refusalOf(
      '--on',
      'kubernetes',
      ...project({ targets: { kubernetes: { values: file } } }),
    ),
  ).toBe(`${file}: ${problem}`)
})

test.each(['name: [', 'name: { toString: 1 }', 'name: *a'])('the Chart.yaml %j', async (text) => {
  const chart = dirname(fileWith('Chart.yaml', text))
  expect(
    await refusalOf('--on', 'kubernetes', ...project({ targets: { kubernetes: { chart } } })),
  ).toContain(`${chart} does not contain the official chart`)
})

test('a policy that is a folder', async () => {
  const path = newPath('admin.hcl')
  mkdirSync(path)
  expect(await refusalOf('leader-crash', ...project({ server: { policies: dirname(path) } }))).toBe(
    `${path} is a folder; name a file`,
  )
})

test('a policy that is a broken link', async () => {
  const path = newPath('admin.hcl')
  symlinkSync('nowhere', path)
  expect(await refusalOf('leader-crash', ...project({ server: { policies: dirname(path) } }))).toBe(
    `there is no ${path}`,
  )
})

test.each([
  ['objectives: [rto]', 'objectives[0] must be an objective, such as rto()'],
  [
    "objectives: [rto({ limit: '5s' })]",
    'the objective rto, called without a limit as its first argument, has no option "limit"',
  ],
  [
    "steps: [kill('leader')]",
    'steps[0] must be an incident(FAULT), a runbook(), a step() or a wait()',
  ],
  ['steps: [], fault: kill()', 'a scenario may have "steps" or "fault"'],
  [
    "steps: [runbook('backup', { name: 'a' })]",
    'runbook() has no option "name"; its options are: values',
  ],
  ["repair: runbook('backup')", '"repair" needs a "fault"'],
  ['cluster: { nodes: 4 }', 'cluster.nodes must be one of: 1, 3, 5'],
  ['cluster: { sael: 1 }', 'cluster has the unknown field "sael"'],
  ['fault: kill', "fault must be a fault, such as kill('leader'), or a list of faults"],
  ["repair: 'start-nodes'", "repair must be a step, such as runbook('start-nodes')"],
  ["repiar: runbook('start-nodes')", 'scenario() has no option "repiar"; did you mean "repair"?'],
  ['lasts: 5', "lasts must be a duration such as '20s'"],
  ["uses: ['backup']", 'uses[0] must be a fault or a procedure'],
  ["requires: ['vault', 'openbao']", 'requires must name at most one product'],
  ["suites: 'smoke'", 'suites must be a list'],
  ['load: {}', 'load must be a load, such as k6({ rate: 90 })'],
])('a scenario with %s', async (field, problem) => {
  const file = fileWith(
    'mine.scenario.ts',
    `import { kill, rto, runbook, scenario } from 'vault-drill'
    export default scenario('Mine', { objectives: [], ${field} })`,
  )
  expect(await refusalOf(file)).toContain(`error in ${file}: line 2: ${problem}`)
})

test('an invalid limit is refused with its line, and a dry run still shows the other plans', async () => {
  const file = fileWith(
    'mine.scenario.ts',
    `import { rto, scenario } from 'vault-drill'
    export default scenario('Mine', { objectives: [rto(5000)] })`,
  )
  const mistake = 'mine.scenario.ts:2: 5000 is not a positive duration such as 500ms'
  expect(await refusalOf(file)).toContain(mistake)
  const { status, stdout } = await callDrill(['run', file, 'leader-crash', '--dry-run'])
  expect(status).toBe(64)
  expect(stdout).toContain('Total: 1 scenario')
  expect(stdout).toContain(mistake)
})
