import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { expectRefusal } from '../../tests/support/refusal.ts'
import { getClusterEntry } from '../project/clusters.ts'
import { DEFAULT_PROJECT } from '../project/project.ts'
import { ProjectFile } from '../project/schema.ts'
import type { Procedure, Step } from '../runbook/procedure.ts'
import { buildEnvironment, checkNames, findScripts } from './shell-input.ts'
import { listShells, tryShell } from './try-shells.ts'

const TEAM = join(import.meta.dirname, '../../fixtures/staging/team')
const { clusters, site } = ProjectFile.parse(
  parse(readFileSync(join(TEAM, 'vault-drill.yaml'), 'utf8')),
)
const project = { ...DEFAULT_PROJECT, file: 'vault-drill.yaml', clusters, site }
const PRODUCTION = 'https://secrets.prod.example.com:8443'

const procedure = (block: string, environment = {}, step: Partial<Step> = {}): Procedure => ({
  path: join(TEAM, 'runbook/DR.md'),
  folders: { root: TEAM, start: join(TEAM, 'runbook') },
  name: 'DR.md',
  origin: 'user',
  title: '',
  before: [],
  steps: [{ number: 1, title: '', line: 1, text: '', blocks: [block], ...step }],
  shell: { environment, isLoggedIn: false, mayFail: {} },
})

describe('the check for the names of production', () => {
  const check = (block: string, variables: object) => () =>
    checkNames(procedure(block, variables), { INHERITED: PRODUCTION }, 'staging', project)

  test.for<[string, object, string]>([
    ['curl https://Secrets.Prod.example.com./', {}, 'names secrets.prod'],
    ['drill-value a', {}, 'names drill-value'],
    ['drill-app restart', {}, 'names drill-app'],
    ['./restore', { TARGET: PRODUCTION }, 'names secrets.prod'],
    ['curl "$INHERITED"', {}, 'names secrets.prod'],
    ['vault status', { VAULT_ADDR: PRODUCTION }, 'VAULT_ADDR is not an address of staging'],
    ['bao status', { BAO_ADDR: 'https://unknown' }, 'BAO_ADDR is not an address of staging'],
    ['vault status', { VAULT_ADDR: '$(cat address)' }, 'VAULT_ADDR is not an address of staging'],
  ])('refuses %s with %o', ([block, variables, says]) =>
    expectRefusal(check(block, variables), says),
  )

  test('refuses an inventory that leads to production', () => {
    const root = mkdtempSync(join(tmpdir(), 'drill-inventory-'))
    writeFileSync(join(root, 'hosts.yml'), PRODUCTION)
    const playbook = {
      ...procedure('ansible-playbook -i hosts.yml'),
      folders: { root, start: root },
    }
    expect(() => checkNames(playbook, {}, 'staging', project)).toThrow('names secrets.prod')
  })

  test("accepts the cluster's own names", () => {
    expect(check('ssh kv-b', { VAULT_ADDR: 'https://kv-a:8443' })).not.toThrow()
  })
})

test('the environment leads to this cluster, and is the same for two commands of one shell', () => {
  const entry = { ...getClusterEntry('staging', project), 'token-command': undefined }
  const inherited = {
    BAO_ADDR: PRODUCTION,
    VAULT_TOKEN: 'of the drill',
    SHLVL: '2',
    AWS_PROFILE: 'a',
  }
  expect(buildEnvironment(entry, inherited)).toEqual({
    AWS_PROFILE: 'a',
    VAULT_ADDR: 'https://secrets:8443',
    VAULT_CACERT: '/etc/tls/ca.pem',
  })
})

test.for<[string, object, readonly string[]]>([
  ['lost=$(./cluster down) > DR.md', {}, ['runbook/cluster']],
  ['source "../vault.hcl"', {}, ['vault.hcl']],
  ['"$TOOL" down', { TOOL: './cluster' }, ['runbook/cluster']],
  ['cd ../..; ./install', {}, ['../install']],
  ['"$D/host/boot"', { D: '../..' }, ['../host/boot']],
  ['boot', { PATH: join(TEAM, '../host') }, ['../host/boot']],
  ['bash DR.md; sh ../vault.hcl', {}, ['runbook/DR.md', 'vault.hcl']],
  ['ssh DR.md; shred DR.md', { PATH: '/bin:/usr/bin:/usr/sbin' }, []],
  ['true', { BASH_ENV: '../vault.hcl' }, ['vault.hcl']],
])('the plan covers the scripts of %s with %o', ([block, environment, files]) => {
  expect(findScripts(procedure(block), { ...environment })).toEqual(
    files.map((file) => join(TEAM, file)),
  )
})

test('a step for the node that is down needs its shell on each node', () => {
  const shells = listShells([procedure('true', {}, { host: 'down', user: 'root' })], ['a', 'b'])
  expect(shells.map(({ user = '', node }) => `${user}@${node}`)).toEqual(['@', 'root@a', 'root@b'])
})

describe('the trial of a shell', () => {
  const tryWith = (change: (script: string) => string) =>
    tryShell(
      { node: '', folders: { root: '.', start: '.' }, user: undefined, runsPrograms: true },
      async ([program = '', ...args]) => {
        const child = spawn(program, args.map(change), { detached: true })
        return { stream: child.stdin, output: child.stdout.setEncoding('utf8') }
      },
    )

  test('accepts the bash of this host', () => tryWith((script) => script))

  test('refuses a bash that cannot parse the step loop, as bash 3.2 cannot', async () => {
    await expect(tryWith((script) => script.replaceAll('[[ -v ', '[[ -Y '))).rejects.toThrow(
      /need a shell on this host.*brew install bash/s,
    )
  })
})

test.for(['prod-1', 'lb.prod', 'node.prod', 'node', 'ssh.prod'])(
  'a step on the host %s is refused',
  (host) => {
    const staging = getClusterEntry('staging', project)
    const ssh = staging.ssh && { ...staging.ssh, hosts: { node: 'root@SSH.prod' } }
    const prod = {
      ...staging,
      address: 'https://lb.prod',
      nodes: { node: 'https://node.prod' },
      ssh,
    }
    const both = { ...project, clusters: { staging, prod }, site: { ...site, hosts: ['PROD-1'] } }
    expect(() => checkNames(procedure('true', {}, { host }), {}, 'staging', both)).toThrow(
      `names ${host},`,
    )
  },
)

test.for<[string, boolean]>([
  ['VAULT_TOKEN', true],
  ['VAULT_NAMESPACE', false],
  ['VAULT_AGENT_ADDR', false],
  ['OLD_VAULT_ADDR', true],
  ['VAULT_ADDRESS', true],
  ['OLD_VAULT_NAMESPACE', true],
  ['DB_PWD', true],
  ['PWD_FILE', true],
])('with a token-command, whether a procedure inherits %s', ([name, isKept]) => {
  expect(name in buildEnvironment(getClusterEntry('staging', project), { [name]: 'a' })).toBe(
    isKept,
  )
})
