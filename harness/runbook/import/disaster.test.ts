import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'

const sh = (text: string) => `\`\`\`sh\n${text}\n\`\`\`\n`

const CONFIG = `storage "raft" { node_id = "alpha" }
listener "tcp" { address = "0.0.0.0:8200" }
cluster_addr = "https://192.0.2.22:8201"`

const PROCEDURES = {
  'full-restore': 'restore-cluster',
  'quorum-loss:disks-lost': 'recover-quorum',
  'standby-loss': 'start-nodes',
}

type Site = {
  server?: object
  hosts?: string[]
  runbook?: object
  files?: Record<string, string>
  option?: string
}

/** Returns the exit code and all output of a dry run with this page. */
async function dryRun(scenario: keyof typeof PROCEDURES, page: string, site: Site = {}) {
  const folder = newFolder()
  const entry = { file: 'page.md#*', hosts: 'vault-1', 'manual-time': '5min' }
  const project = {
    objectives: { rto: '1h', rpo: '1h' },
    backups: { every: '20min' },
    server: site.server,
    site: { 'replaces-hosts': true, hosts: site.hosts },
    runbook: { procedures: { [PROCEDURES[scenario]]: entry }, ...site.runbook },
  }
  const files = { 'page.md': `# Page\n\n${page}`, 'vault-drill.yaml': stringify(project) }
  for (const [name, text] of Object.entries({ ...files, 'vault.hcl': CONFIG, ...site.files }))
    writeFileSync(join(folder, name), text)
  const args = ['run', scenario, '--dry-run', '--project', folder, site.option ?? []].flat()
  const { status, stdout, stderr } = await callDrill(args, { DOCKER_HOST: 'unix:///none' })
  return { status, printed: stdout + stderr }
}

const RESTORE = 'vault operator raft snapshot restore -force a.snap'
const INIT = 'vault operator init'
const PROSE = `Initialize the new cluster, and unseal it.\n\n## Load\n\n${sh(RESTORE)}`
const SHAMIR = { server: { seal: 'shamir' } }
const share = (n: number) => `vault operator unseal $(drill-value key-share-${n})`
const NO_INIT = 'no command initializes the new cluster'
const NO_SHARES = 'no command enters them'

test.each<[string, string, Site, number, readonly string[]]>([
  ['an initialization in prose', PROSE, {}, 64, [NO_INIT, 'does: initialize']],
  ['prose that a person performs', PROSE, { option: '--attended' }, 0, []],
  ['both in prose', PROSE, SHAMIR, 64, [NO_INIT, NO_SHARES]],
  ['no initialization at all', sh(RESTORE), {}, 0, [`${NO_INIT}, so the drill will fail`]],
  ['an initialization', sh(`${INIT}\n${RESTORE}`), {}, 0, []],
  ['one in a script', sh('bash a.sh'), { files: { 'a.sh': `${INIT}\n${RESTORE}` } }, 0, []],
  ['no shares', sh(`${INIT}\n${RESTORE}`), SHAMIR, 0, [NO_SHARES]],
  [
    'one share',
    sh('bash a.sh'),
    { ...SHAMIR, files: { 'a.sh': `${INIT}\n${share(1)}` } },
    0,
    ['enter only 1'],
  ],
  ['all shares', sh([INIT, RESTORE, ...[1, 2, 3].map(share)].join('\n')), SHAMIR, 0, []],
])('the dry run of a restore with %s', async (_, page, site, expected, named) => {
  const { status, printed } = await dryRun('full-restore', page, site)
  expect(status, printed).toBe(expected)
  for (const text of named) expect(printed).toContain(text)
  if (named.length === 0) expect(printed).not.toMatch(/no command|will fail/)
})

const PEERS = sh('echo \'[{ "id": "alpha", "address": "192.0.2.22:8201" }]\' > peers.json')

test('the dry run names a replaced node ID and address, and its substitutions work', async () => {
  const server = { config: 'vault.hcl' }
  const { status, printed } = await dryRun('quorum-loss:disks-lost', PEERS, { server })
  const proposed = [...printed.matchAll(/# (\S+): (\$\(.*?\))/g)].map((each) => each.slice(1))
  expect([status, proposed]).toEqual([
    64,
    [
      ['alpha', '$(drill-value survivor-id)'],
      ['192.0.2.22', '$(drill-value survivor)'],
    ],
  ])
  const runbook = { substitutions: Object.fromEntries(proposed) }
  expect((await dryRun('quorum-loss:disks-lost', PEERS, { server, runbook })).status).toBe(0)
})

test.each([
  ['node1', 'node2', 'node2: $(drill-value failed-node-id)'],
  ['east', 'west', 'node-ids'],
])('with the node ID %s, the dry run asks about the peer %s', async (own, peer, asks) => {
  const { status, printed } = await dryRun(
    'standby-loss',
    sh(`vault operator raft remove-peer ${peer}`),
    {
      server: { config: 'vault.hcl' },
      hosts: ['vault-1.example.com', 'east.example.com', 'west.example.com'],
      files: { 'vault.hcl': CONFIG.replace('alpha', own) },
    },
  )
  expect([status, printed]).toEqual([64, expect.stringContaining(asks)])
})

test('one dry run names each kind of obstacle', async () => {
  const page = sh('ssh <node> uptime\nsudo systemctl start consul\njournalctl -fu vault\n./a.sh')
  const files = { 'a.sh': '#!/bin/bash\r\ntrue\r\n' }
  const runbook = { setup: 'vault secrets enable -path=secret kv\necho $NODES' }
  const { printed } = await dryRun('standby-loss', page, { files, runbook })
  for (const text of [
    '<node> has no value',
    'consul',
    'until a person stops it',
    'CRLF',
    'enables secret/',
    '$NODES is not set',
  ])
    expect(printed).toContain(text)
})

const SETUP = { runbook: { setup: 'bash setup.sh' } }

test.each<[string, string, Site, number]>([
  ['a secret', 'vault kv get kv/payments/db', {}, 64],
  [
    'a secret of the setup',
    'vault kv get kv/payments/db',
    { ...SETUP, files: { 'setup.sh': 'true' } },
    0,
  ],
  ['a program', 'gsutil ls', { ...SETUP, files: { 'setup.sh': 'true' } }, 64],
  [
    'a program of the setup',
    'gsutil ls',
    { ...SETUP, files: { 'setup.sh': 'cp a /usr/local/bin/gsutil' } },
    0,
  ],
  ['a script of the setup', '/opt/a.sh', { ...SETUP, files: { 'setup.sh': 'cp a /opt/a.sh' } }, 0],
  ['a variable', 'echo $BUCKET\nsource ./site.env', { files: { 'site.env': 'A=b' } }, 64],
  [
    'a sourced variable',
    'source ./site.env\necho $BUCKET',
    { files: { 'site.env': 'export BUCKET=a' } },
    0,
  ],
  [
    'a variable after a source',
    'source ./site.env\necho $BUCKET',
    { files: { 'site.env': 'A=b' } },
    0,
  ],
  [
    'a sourced function',
    'source ./site.env\ngreet',
    { files: { 'site.env': 'greet() { echo; }' } },
    0,
  ],
])('the dry run of a page that needs %s', async (_, commands, site, expected) => {
  const { status, printed } = await dryRun('standby-loss', sh(commands), site)
  expect(status, printed).toBe(expected)
})
