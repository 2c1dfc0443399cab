import { spawnSync } from 'node:child_process'
import { cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { newFolder } from '../../tests/support/new-folder.ts'

const ROOT = join(import.meta.dirname, '../..')

function call(program: string, args: readonly string[]) {
  return spawnSync(program, args, {
    encoding: 'utf8',
    env: { ...process.env, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
}

const drill = (...args: readonly string[]) => callDrill(args)

function fileWith(name: string, content: string): string {
  const path = join(newFolder(), name)
  writeFileSync(path, content)
  return path
}

/** The options for a project file that has this section. */
const project = (section: object): readonly string[] => {
  const content = JSON.stringify({ objectives: { rto: '30min', rpo: '1h' }, ...section })
  return ['--project', fileWith('vault-drill.yaml', content)]
}

const SCENARIO = `import { scenario } from 'vault-drill'
export default scenario('Mine', { objectives: [] })`

test.each<[string, () => readonly string[], RegExp]>([
  [
    'a broken file',
    () => ['leader-crash', fileWith('bad.scenario.ts', 'export default {')],
    /^error in \/.*\/bad\.scenario\.ts: line 1: Unexpected/,
  ],
  [
    'a file with the name of another scenario',
    () => [fileWith('leader-crash.scenario.ts', SCENARIO)],
    /leader-crash\.scenario\.ts: there is another scenario "leader-crash"; give this file/,
  ],
  [
    'a release without a number',
    () => ['upgrade:rolling', '--upgrade-to', 'latest'],
    /Write all three numbers, such as 2\.0\.1/,
  ],
  [
    'a million repetitions',
    () => ['leader-crash', '--repeat', '999999999'],
    /a whole number from 1 to 1000/,
  ],
  [
    'a limit of zero',
    () => ['leader-crash', '--limit', 'failover=0s'],
    /^"0s" is not a positive duration/,
  ],
  [
    'values of Helm as a configuration',
    () => [
      'leader-crash',
      ...project({ server: { config: join(ROOT, 'fixtures/configs/helm-values.yaml') } }),
    ],
    /helm-values\.yaml: line 1: this is YAML/,
  ],
  [
    'a folder without policies',
    () => ['leader-crash', ...project({ server: { policies: newFolder() } })],
    /has no policy: expected one NAME\.hcl per policy$/,
  ],
  [
    'a scenario of Docker in Kubernetes',
    () => ['balancer-lost', '--on', 'kubernetes'],
    /^balancer-lost needs what Kubernetes lacks: balancer \(.+\)\. Run it with --on docker$/,
  ],
  [
    'a scenario of Kubernetes in Docker',
    () => ['host-lost'],
    /^host-lost needs what Docker lacks: power \(.+\)\. Run it with --on kubernetes$/,
  ],
  [
    'a scenario of the other product, beside one that applies',
    () => ['leader-crash', 'standby-reads:restore', '--product', 'vault', '--dry-run'],
    /^standby-reads:restore runs only on openbao\. Run it with --product openbao$/,
  ],
  [
    'an option that is given twice',
    () => ['leader-crash', '--out', 'a', '--out', 'b'],
    /^error: --out is given twice, and only the last one would count$/,
  ],
  [
    'two limits for one objective',
    () => ['leader-crash', '--limit', 'failover=1s', '--limit', 'failover=2s'],
    /failover is given twice\.$/,
  ],
  [
    'more shards than scenarios',
    () => ['leader-crash', 'out-of-memory', '--shard', '3/3'],
    /^there are more shards than scenarios: the total in --shard N\/TOTAL can be at most 2$/,
  ],
  ['a name that is like no other', () => ['database'], /"database"; vault-drill list shows all$/],
])('run refuses %s in one sentence', async (_, args, sentence) => {
  const { stdout, stderr, status } = await drill('run', '--dry-run', ...args())
  expect(stderr.trim()).toMatch(sentence)
  expect(stderr.trim().split('\n')).toHaveLength(1)
  expect(stdout).toBe('')
  expect(status).toBe(64)
})

const namesIn = (plan: string) => plan.match(/^\S+(?= {2})/gm)

test('a project may have a configuration, Helm values and alerts that a scenario does not use', async () => {
  const config = fileWith(
    'vault.hcl',
    'storage "raft" {}\nlistener "tcp" { address = ":8200" }\nseal "awskms" {}',
  )
  const values = fileWith(
    'values.yaml',
    'server: { ha: { enabled: true, raft: { enabled: true } }, extraEnvironmentVars: { VAULT_SEAL_TYPE: awskms } }',
  )
  const alerts = { rules: join(ROOT, 'fixtures/alerts/alerts.yml') }
  const all = project({ server: { config }, alerts, targets: { kubernetes: { values } } })
  for (const args of [['leader-crash'], ['host-lost', '--on', 'kubernetes']]) {
    const run = ['run', '--dry-run', ...args, ...all]
    const { stderr, status } = await callDrill(run, { DOCKER_HOST: 'unix:///nowhere' })
    expect(status, stderr).toBe(0)
  }
})

test('run takes a suite and names together', async () => {
  const { stdout } = await drill('run', '--dry-run', 'out-of-memory', '--suite', 'smoke')
  expect(namesIn(stdout)).toEqual([
    'full-restore',
    'leader-crash',
    'load-slo:small',
    'out-of-memory',
  ])
})

test.each([
  ['out-of-memory.scenario.ts', 'out-of-memory'],
  ['transit.scenario.ts:down', 'transit:down'],
])('run takes the path %s, as the shell completes it', async (path, name) => {
  const { stdout } = await drill('run', '--dry-run', join(ROOT, 'scenarios', path))
  expect(namesIn(stdout)).toEqual([name])
})

test('a broken file in scenarios/ is named, and all others can be listed and run', () => {
  const checkout = newFolder()
  for (const part of ['harness', 'scenarios', 'runbook', 'compose', 'package.json']) {
    cpSync(join(ROOT, part), join(checkout, part), { recursive: true })
  }
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'))
  writeFileSync(join(checkout, 'scenarios/bad.scenario.ts'), 'export default {')
  const cli = join(checkout, 'harness/cli.ts')
  const list = call(process.execPath, [cli, 'list', ...project({})])
  expect(list.stdout).toContain(' leader-crash ')
  expect(list.stderr).toMatch(/^error in .*bad\.scenario\.ts: /m)
  const run = call(process.execPath, [cli, 'run', '--dry-run', 'leader-crash', ...project({})])
  expect(run.stdout).toMatch(/^leader-crash /m)
  expect(run.stderr).toMatch(/^error in .*bad\.scenario\.ts: /)
  expect(run.status).toBe(0)
})

/** The options for a project whose configuration has this in its listener, and this after it. */
function configWith(inListener: string, after = ''): readonly string[] {
  const text = `storage "raft" { path = "/data" }
listener "tcp" { address = "0.0.0.0:8200" tls_disable = true ${inListener} }
${after}`
  return project({ server: { config: fileWith('vault.hcl', text) } })
}

test.each<[string, () => readonly string[], RegExp]>([
  [
    'a redacted version',
    () => configWith('redact_version = true'),
    /redact_version = true → left out \(.* hide what the drill reads\)/,
  ],
  ['metrics that need a token', () => configWith(''), /Consider .* unauthenticated_metrics_access/],
  [
    'metrics on a loopback listener',
    () =>
      configWith(
        '',
        'listener "tcp" { address = "127.0.0.1:8100" tls_disable = true telemetry { unauthenticated_metrics_access = true } }',
      ),
    /^(?!.*unauthenticated_metrics_access).*Consider .* disable_hostname/,
  ],
  [
    'OpenBao in the built-in chart',
    () => ['--on', 'kubernetes', '--product', 'openbao', ...project({})],
    /built-in chart: the servers were installed/,
  ],
  ['the default Raft timing', () => project({}), /warning performance_multiplier is 5/],
  [
    'a quick run',
    () => ['--quick', ...project({})],
    /warning without --quick, performance_multiplier is 5.* with performance_multiplier = 1/,
  ],
])('the plan for %s says what is true of it', async (_, args, says) => {
  const line = ['run', 'full-restore', '--dry-run', ...args()]
  const { stdout, status } = await callDrill(line, { DOCKER_HOST: 'unix:///nowhere' })
  expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(says)
  expect(status).toBe(0)
})

test('--version is that of vault-drill, and --vault-version that of the servers', async () => {
  expect((await drill('--version')).stdout).toMatch(/^\d+\.\d+\.\d+\n$/)
  const { stdout } = await drill('run', '--dry-run', 'out-of-memory', '--vault-version', '1.19.0')
  expect(stdout).toMatch(/Cluster .* 1\.19\.0, /)
})

test('with --json, standard output has nothing else', async () => {
  const { stdout, stderr } = await drill('run', '--suite', 'nightly', '--dry-run', '--json')
  expect(JSON.parse(stdout)).toContainEqual(expect.objectContaining({ name: 'leader-crash' }))
  expect(stderr).toMatch(/not applicable: needs what Docker lacks: power .*\n .*machines-return/)
})

test('an old Node is refused in one sentence', () => {
  const old = 'Object.defineProperty(process, "versions", { value: { node: "22.14.0" } })'
  const options = ['--import', `data:text/javascript,${old}`, join(ROOT, 'harness/cli.ts')]
  const { stderr, status } = call(process.execPath, [...options, 'list'])
  expect(stderr).toBe('vault-drill needs Node 24 or newer; this is 22.14.0\n')
  expect(status).toBe(10)
})
