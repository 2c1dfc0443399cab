import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { inspectBinary } from '../backup/host-binary.ts'

const OBJECTIVES = 'objectives: { rto: 30min, rpo: 1h, failover: 30s }\n'
const NO_DOCKER = { DOCKER_HOST: 'unix:///nowhere' }

function createProject(settings: string, files: Record<string, string> = {}): string {
  const folder = newFolder()
  for (const [name, text] of Object.entries({
    'vault-drill.yaml': OBJECTIVES + settings,
    ...files,
  })) {
    writeFileSync(join(folder, name), text)
  }
  return folder
}

const plan = (line: string, project: string, env = {}) =>
  callDrill(['run', ...line.split(' '), '--dry-run', '--project', project], {
    ...NO_DOCKER,
    ...env,
  })

test.each([
  [
    'the project file',
    'server:\n  product: openbao\n  version: 2.3.2',
    'leader-crash',
    {},
    /vault-drill.yaml:4: server.version: OpenBao 2.3.2 is not supported; use 2.4 or later. Older releases lack/,
  ],
  [
    'an option',
    'server: { version: 2.0.1 }',
    'leader-crash --vault-version v1.14.10',
    {},
    /--vault-version: HashiCorp Vault 1.14.10 is not supported; use 1.15 or later/,
  ],
  [
    'the start of an upgrade',
    '',
    'upgrade:rolling --product openbao --vault-version 2.3.2 --upgrade-to 2.7.2',
    {},
    /--vault-version: OpenBao 2.3.2 is not supported/,
  ],
  [
    'the target of an upgrade',
    '',
    'upgrade:rolling --upgrade-to 1.14.0',
    {},
    /--upgrade-to: HashiCorp Vault 1.14.0 is not supported/,
  ],
  [
    'the tag of an image',
    '',
    'leader-crash',
    { DRILL_IMAGE_VAULT: 'registry.example.com/vault:1.13.3' },
    /DRILL_IMAGE_VAULT: HashiCorp Vault 1.13.3 is not supported/,
  ],
])('an older release in %s is refused', async (_, settings, line, env, refusal) => {
  const { status, stderr } = await plan(line, createProject(settings), env)
  expect(stderr.replaceAll(/\s+/g, ' ')).toMatch(refusal)
  expect(status).toBe(64)
})

test("an older release in a scenario's cluster is refused", async () => {
  const project = createProject('', {
    'old.scenario.ts': `import { scenario, wait } from '${CHECKOUT}/harness/index.ts'
export default scenario('an old cluster', { cluster: { version: '1.14.0' }, steps: [wait('1s')] })`,
  })
  const { status, stderr } = await plan(join(project, 'old.scenario.ts'), project)
  expect(stderr).toContain('the scenario "an old cluster": HashiCorp Vault 1.14.0 is not supported')
  expect(status).toBe(64)
})

test.each(['--vault-version 1.15.0', '--product openbao --vault-version 2.4.0'])(
  'a run with %s is planned',
  async (options) => {
    expect(await plan(`leader-crash ${options}`, createProject(''))).toMatchObject({ status: 0 })
  },
)

test('an older binary is refused, whatever its name', async () => {
  const path = join(newFolder(), 'server')
  writeFileSync(path, '#!/bin/sh\necho "OpenBao v2.3.2 (b1a68f5)"\n', { mode: 0o755 })
  await expect(inspectBinary(path, 'openbao')).rejects.toThrow(
    `--binary ${path}: OpenBao 2.3.2 is not supported`,
  )
})

test('a stored run of an older release opens', async () => {
  const kept = readKeptRun('leader-crash-2')
  const run = writeRun(newFolder(), [{ ...kept, plan: { ...kept.plan, version: '2.3.2' } }])
  const { status, stderr } = await callDrill(['report', run])
  expect(status, stderr).toBe(0)
  expect(readFileSync(join(run, 'report.html'), 'utf8')).toContain('2.3.2')
})

const VALUES = 'server:\n  ha: { enabled: true, raft: { enabled: true } }\n'
const CONTEXT =
  '  statefulSet: { securityContext: { container: "capabilities: { add: [IPC_LOCK] }" } }\n'

test.each([
  [
    '',
    '--upgrade-to 2.0.1',
    64,
    /values.yaml: the official image of HashiCorp Vault 2.0.1 does not start/,
  ],
  ['', '--upgrade-to 2.0.2', 0, /^(?!.*IPC_LOCK)/],
  [CONTEXT, '--upgrade-to 2.0.1', 0, /^(?!.*IPC_LOCK)/],
  ['', '--vault-version 2.0.1 --upgrade-to 2.0.2', 0, /^(?!.*your values with)/],
  ['', '--vault-version 1.21.4', 0, /not tested: your values with 2.0.1.*IPC_LOCK/],
])('an upgrade in Kubernetes with %j and %s exits with %s', async (more, options, code, says) => {
  const project = createProject('targets: { kubernetes: { values: values.yaml } }', {
    'values.yaml': VALUES + more,
  })
  const line = `upgrade:rolling --on kubernetes --product vault ${options}`
  const { status, stdout, stderr } = await plan(line, project)
  expect(`${stdout}${stderr}`.replaceAll(/\s+/g, ' ')).toMatch(says)
  expect(status).toBe(code)
})
