import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { loadProject } from '../project/project.ts'
import { findProcedure } from './find-procedure.ts'
import type { Values } from './substitutions.ts'
import { runbookOf } from './user-runbook.ts'

/** The `runbook:` section of a project. The procedure is `start-nodes`. */
type Section = { procedures?: { 'start-nodes': object }; substitutions?: Values }

/** A user's procedure, checked as before a run. */
function read(markdown: string, section: Section = {}, on?: 'kubernetes') {
  const folder = mkdtempSync(join(tmpdir(), 'drill-runbook-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'start-nodes.md'), markdown)
  const project = { objectives: { rto: '1h', rpo: '1h' }, runbook: { folder: '.', ...section } }
  writeFileSync(join(folder, 'vault-drill.yaml'), stringify(project))
  return findProcedure('start-nodes', { runbook: runbookOf(loadProject(folder)), on })
}

const withSettings = (settings: object): Section => ({ procedures: { 'start-nodes': settings } })

/** The message with which a procedure is refused, and the YAML that it proposes. */
function refusalOf(markdown: string, on?: 'kubernetes'): { message: string; proposed: Section } {
  try {
    read(markdown, {}, on)
  } catch (error) {
    const { message } = error as Error
    const [, yaml = 'runbook: {}'] = message.split(/^Add this to .*vault-drill\.yaml.*\n/m)
    return { message, proposed: parse(yaml).runbook }
  }
  throw new Error('the procedure was accepted')
}

const substitutions = { node: 'vault-2', 'leader-address': 'https://vault-1:8200' }

const FREE_FORM = `# Restore
## 4.1 All nodes
\`\`\`bash
# === STEP 1: Provision ===
# Use Terraform

# === STEP 2: Join ===
# On <node>
vault operator raft join <leader-address>
cat <<EOF
EOF
\`\`\`
## 4.2 One node
\`\`\`sh
vault status
\`\`\`
`

test('each STEP comment is a step, and one with only comments is a manual step', () => {
  const section = { ...withSettings({ file: 'start-nodes.md#4.1' }), substitutions }
  const { steps, title } = read(FREE_FORM, section)
  expect(title).toBe('4.1 All nodes')
  expect(steps).toMatchObject([
    { number: 1, title: 'STEP 1: Provision', line: 4, blocks: [] },
    { number: 2, title: 'STEP 2: Join', line: 7, host: 'vault-2' },
  ])
  expect(steps[1]?.blocks[0]).toContain('vault operator raft join https://vault-1:8200\ncat <<EOF')
})

test.each([
  ['a STEP with only comments', FREE_FORM],
  ['a section without commands', '# A\n## Provision\nUse Terraform\n## Check\n    vault status'],
])('the project gives commands and hosts to %s', (_, markdown) => {
  const steps = { 1: { commands: 'terraform apply', hosts: 'vault-3' } }
  const [first] = read(markdown, { ...withSettings({ steps }), substitutions }).steps
  expect(first).toMatchObject({ blocks: ['terraform apply'], host: 'vault-3' })
})

/** Blocks from public runbooks, and the commands that run. */
test.each([
  ['a prompt, with output below', 'console', '$ vault status\nSealed  false', 'vault status'],
  ['a prompt with user and host', '', 'ops@bastion:~$ vault status\nok', 'vault status'],
  ['a prompt with a host', 'sh', 'vault-1:~$ vault status\nok', 'vault status'],
  ['a prompt with a folder', '', '~/infra $ vault status\nok', 'vault status'],
  ['a prompt of root', 'console', '# systemctl status vault\nactive', 'systemctl status vault'],
  ['a prompt of root in a container', 'sh', '/ # vault status\nok', 'vault status'],
  [
    'a command over several lines',
    'shell-session',
    '$ vault kv \\\n    list a\nKeys',
    'vault kv \\\n    list a',
  ],
  ['a here-document', 'shell', '$ cat > a <<EOF\n> b\n> EOF\ndone', 'cat > a <<EOF\nb\nEOF'],
  ['a block without a language', '', 'export A=1\nvault status', 'export A=1\nvault status'],
  [
    'comments between commands',
    'bash',
    '# look\nvault status # here',
    '# look\nvault status # here',
  ],
  ['a key placeholder', 'sh', 'vault operator unseal <key 1>', 'vault operator unseal'],
  ['a key of another cluster', 'sh', 'vault operator unseal KEY1', 'vault operator unseal'],
  ['a key that looks like a path', 'sh', 'vault operator unseal /ab+c=', 'vault operator unseal'],
  ['no key', 'sh', 'vault operator unseal 2>&1'],
  ['the path of a program', 'sh', '/usr/local/bin/vault status', 'vault status'],
  ['the server of this host', 'sh', 'curl http://127.0.0.1:8200/v1', 'curl $VAULT_ADDR/v1'],
  [
    'the server of this host in single quotes',
    'sh',
    "export VAULT_ADDR='http://127.0.0.1:8200'",
    'export VAULT_ADDR="$VAULT_ADDR"',
  ],
  [
    'the server of this host below a comment about ssh',
    'sh',
    "# ssh in if it's sealed\nexport VAULT_ADDR=http://127.0.0.1:8200",
    "# ssh in if it's sealed\nexport VAULT_ADDR=$VAULT_ADDR",
  ],
  [
    'the server of this host below ssh with a comment',
    'sh',
    "ssh vault-1 uptime # it's down\ncurl http://127.0.0.1:8200/v1",
    "ssh vault-1 uptime # it's down\ncurl $VAULT_ADDR/v1",
  ],
  [
    'the server of another host',
    'sh',
    'ssh vault-2 "\nVAULT_ADDR=http://127.0.0.1:8200 vault status"',
    'ssh vault-2 "\nVAULT_ADDR=https://127.0.0.1:8200 vault status"',
  ],
  [
    'a certificate in a home folder',
    'sh',
    'export VAULT_CACERT="$HOME/ca.crt"',
    'export VAULT_CACERT="/etc/vault.d/tls/ca.pem"',
  ],
  ['the address of OpenBao', 'sh', 'BAO_ADDR=https://vault-1', 'VAULT_ADDR=https://vault-1'],
  ['an old token', 'sh', "VAULT_TOKEN='hvs.CAES'", 'VAULT_TOKEN=$(vault print token)'],
  ['a missing token', 'sh', 'VAULT_TOKEN="your token"', 'VAULT_TOKEN=$(vault print token)'],
  [
    'an old token on a node',
    'sh',
    "ssh vault-1 'export VAULT_TOKEN=hvs.CAES'",
    "ssh vault-1 'export VAULT_TOKEN=$(vault print token)'",
  ],
  [
    'a prompt of root, with output like a command',
    'console',
    '# systemctl restart vault\nvault is running',
    'systemctl restart vault',
  ],
  [
    'a loop behind a prompt of root',
    'console',
    '# for i in 1 2; do\n>   ssh vault-$i uptime\n> done\n# vault status\nok',
    'for i in 1 2; do\n  ssh vault-$i uptime\ndone\nvault status',
  ],
  ['a command below a comment', '', '# find it (on any node)\nvault status'],
  ['a command below a comment like one', '', '# wait until it is up\nvault status'],
  ['a script among commands', '', '/opt/unseal-all\nvault status'],
  ['a year', 'sh', 'YYYY=2026\nls $YYYY'],
  ['no line for cron', 'sh', 'true\n0 */6 * * * a.sh', 'true\n# 0 */6 * * * a.sh'],
  ['a loop', 'sh', 'for i in {1..3}; do ssh vault-$i uptime; done'],
  ['ssh with an option behind the host', 'sh', 'ssh vault-1 -t "sudo systemctl restart vault"'],
  [
    'an address without TLS',
    'sh',
    'VAULT_ADDR=http://vault-1:8200',
    'VAULT_ADDR=https://vault-1:8200',
  ],
])('%s runs', (_, language, block, commands = block) => {
  const { steps } = read(
    `# A\n\`\`\`${language}\n${block}\n\`\`\``,
    withSettings({ hosts: 'vault-1' }),
  )
  expect(steps[0]?.blocks[0]?.replace(/\n\n*$/, '')).toBe(commands)
})

test.each([undefined, 'kubernetes'] as const)(
  'the server that a procedure starts itself keeps its address, and gets keys (%s)',
  (on) => {
    const block = `sudo vault server -config=scratch.hcl > log &
export VAULT_ADDR=http://127.0.0.1:8200
vault operator unseal`
    expect(read(`# A\n\`\`\`sh\n${block}\n\`\`\``, {}, on).steps[0]?.blocks).toEqual([block])
  },
)

test.each([
  ['export VAULT_ADDR=https://vault.acme.io:8200', 'export VAULT_ADDR=$VAULT_ADDR'],
  ["export VAULT_ADDR='https://vault.acme.io:8200'", 'export VAULT_ADDR="$VAULT_ADDR"'],
  ['kubectl exec vault-1 -- env VAULT_ADDR=http://127.0.0.1:8200 vault status'],
  [
    "# exec into it if it's sealed\nexport VAULT_ADDR=http://127.0.0.1:8200",
    "# exec into it if it's sealed\nexport VAULT_ADDR=$VAULT_ADDR",
  ],
  ['curl -s http://vault.acme.io/v1/sys/health', 'curl -s $VAULT_ADDR/v1/sys/health'],
  ['kubectl exec vault-1 -- vault operator raft join http://vault-0.vault-internal:8200'],
  ['kubectl exec a -- sh\nvault status\nexit', "kubectl exec a -- sh -e -c 'vault status'"],
  ['kubectl exec a -- vault operator unseal <key 1> # Ada', 'kubectl exec a -- vault status # Ada'],
  [`sh -c "vault login token='$ROOT' > log && ls"`, 'sh -c "vault status > log && ls"'],
  ['kubectl --context prod -n vault get pods', 'kubectl -n vault get pods'],
  ['export KUBECONFIG=$(pwd)/prod', 'export KUBECONFIG='],
  ['export KUBECONFIG="$HOME/my prod"', 'export KUBECONFIG='],
  ["alias k='kubectl --kubeconfig ~/.kube/prod'", "alias k='kubectl'"],
])('in Kubernetes, "%s" runs with addresses that are there', (block, commands = block) => {
  const { steps } = read(`# A\n\`\`\`sh\n${block}\n\`\`\``, {}, 'kubernetes')
  expect(steps[0]?.blocks[0]?.trim()).toBe(commands)
})

test.each([
  ['a table', '', 'Key        Value\n---        -----\nSealed     false'],
  ['a configuration', 'hcl', 'storage "raft" {\n  path = "/data"\n}'],
  ['a folder', '', '/vault/data'],
  ['a message', '', 'Error checking seal status: connection refused'],
  ['a table in a shell block', 'bash', 'Key        Value\nSealed     false'],
])('%s does not run', (_, language, block) => {
  const { steps } = read(
    `# A\n\`\`\`sh\ntrue\n\`\`\`\nIt prints\n\`\`\`${language}\n${block}\n\`\`\``,
  )
  expect(steps.map(({ blocks }) => blocks)).toEqual([['true']])
})

test('a section without commands is a manual step, and takes the time that it names', () => {
  const call = '## Call\nThe lead decides, 5 min.\n### Phone numbers\nLead: 112'
  const { steps } = read(`# A\nFor all nodes.\n${call}\n## Restart\n    vault status\n`)
  expect(steps).toMatchObject([
    { title: 'Call', blocks: [], minutes: 5, line: 3 },
    { title: 'Phone numbers', blocks: [], line: 5 },
    { title: 'Restart', blocks: [expect.stringContaining('vault status')], line: 8 },
  ])
})

test('in a numbered list with commands, an item without any is a manual step', () => {
  const create =
    '1. Create `peers.json`:\n   ```json\n   []\n   ```\n2. If it takes 9 min, call, 3 min.\n'
  const { steps } = read(`## Procedure\n${create}3. Look\n   \`\`\`sh\n   true\n   \`\`\``)
  expect(steps).toMatchObject([
    { title: 'Create peers.json', line: 2, blocks: [] },
    { title: 'If it takes 9 min, call, 3 min.', line: 6, blocks: [], minutes: 3 },
    { title: 'Look', line: 9, blocks: ['true'] },
  ])
})

test('commands in the notes and tabs of MkDocs run', () => {
  const indent = (text: string) => text.replaceAll(/^(?=.)/gm, '    ')
  const tab = `=== "Linux"\n\n${indent('```sh\nvault status\n```')}`
  const { steps } = read(`# A\n!!! note\n${indent(tab)}`)
  expect(steps).toMatchObject([{ line: 6, blocks: ['vault status'] }])
})

test('what follows "ssh HOST" runs there, until "exit"', () => {
  const procedure =
    '# A\n```sh\nssh -i key ops@vault-a\nsudo -i\nsystemctl restart vault\nexit\n```\n```sh\nuptime\nexit\nvault status\n```\n'
  expect(read(procedure, { substitutions: { 'vault-a': 'vault-2' } }).steps).toMatchObject([
    { line: 5, host: 'vault-2' },
    { line: 9, host: 'vault-2' },
    { line: 11, blocks: [expect.stringContaining('vault status')] },
  ])
})

test.each([
  ['a placeholder', 'vault kv get <path>', 'start-nodes.md:3: <path> has no value', 'path='],
  ['a date', 'ls a-YYYYMMDD', 'a-YYYYMMDD has no value', 'a-YYYYMMDD='],
  [
    'a value on a node',
    'ssh vault-1\nvault kv get <path>',
    'start-nodes.md:4: <path> has',
    'path=',
  ],
  ['a variable', 'vault kv get $SECRET', '$SECRET is not set', 'SECRET='],
  ['a host', 'ssh vault-b.acme.io uptime', 'no host vault-b.acme.io', 'vault-b.acme.io=vault-2'],
  ['a host in a loop', 'for h in a1 a2; do ssh $h uptime; done', 'no host a1', 'a2=vault-2'],
  ['a host with a number', 'for i in {1..3}; do ssh srv$i id; done', 'srv1', 'srv$i=vault-$i'],
  ['a host too many', 'for i in {1..5}; do ssh vault-$i id; done', 'vault-4', '{1..5}={1..3}'],
  [
    'a host in a function that stands before it',
    'restart() { ssh $NODE uptime; }\nNODE=srv7\nrestart',
    'no host srv7',
    'srv7=vault-1',
  ],
  ['a host with a letter', 'for i in a b; do ssh vault-$i id; done', 'vault-a', 'a b={1..2}'],
  [
    'a host in a variable that was another one before',
    'for n in 1 2; do curl https://vault-$n:8200/v1; done\nfor n in a1; do ssh $n id; done',
    'no host a1',
    'a1=vault-1',
  ],
  [
    'a host that is an address, too',
    'export VAULT_ADDR=https://10.0.1.10:8200\nssh 10.0.1.10 uptime',
    'no host 10.0.1.10',
    '10.0.1.10=vault-1',
  ],
  [
    'an address',
    'export VAULT_ADDR=https://vault.acme.io',
    'no host vault.acme.io',
    'vault.acme.io=vault.example.com',
  ],
  ['a bucket', 'aws s3 ls s3://acme/a', 'no bucket acme', 'acme=example-vault-backups'],
  [
    'a bucket in a variable',
    'b=acme; aws s3api list-objects --bucket "$b"',
    'no bucket acme',
    'acme=example-vault-backups',
  ],
  ['a container', 'docker run vault', 'the sandbox has no "docker run"', 'docker run=true'],
  ['a program', 'sudo acme-restore now', 'the sandbox has no "acme-restore"', 'acme-restore=true'],
])('%s that only the user has is refused, with the YAML that helps', (_, block, says, add) => {
  const procedure = `# A\n\`\`\`\n${block}\n\`\`\``
  const { message, proposed } = refusalOf(procedure)
  expect(message).toContain(says)
  expect(message).not.toContain('bash cannot read it')
  expect(Object.entries(proposed.substitutions ?? {})).toContainEqual(add.split('='))
  expect(read(procedure, proposed).steps).toHaveLength(1)
})

test('a command of a node is refused until the procedure names its hosts', () => {
  const procedure = '# A\n```sh\nsystemctl restart vault\n```'
  const { message, proposed } = refusalOf(procedure)
  expect(message).toContain('start-nodes.md:3: "systemctl" runs on a node')
  expect(proposed).toEqual(withSettings({ file: 'start-nodes.md', hosts: 'down' }))
  expect(read(procedure, proposed).steps).toMatchObject([{ host: 'down' }])
})

test.each([
  ['kubectl -n security get pods', '-n security=-n vault'],
  ['kubectl get pods --namespace=security', 'security=vault'],
  ['kubectl delete pod acme-vault-0', 'acme-vault-0=vault-0'],
  [
    'for i in 0 1; do kubectl delete pvc/data-acme-bao-$i; done',
    'data-acme-bao-$i=data-openbao-$i',
  ],
  ['ssh vault-1 sudo systemctl restart vault', 'ssh=true'],
  ['sudo systemctl restart vault', 'systemctl=true'],
])('in Kubernetes, "%s" is refused until the substitution %s', (commands, add) => {
  const procedure = `# On each node\n\`\`\`sh\n${commands}\n\`\`\``
  const { proposed } = refusalOf(procedure, 'kubernetes')
  expect(Object.entries(proposed.substitutions ?? {})).toContainEqual(add.split('='))
  expect(read(procedure, proposed, 'kubernetes').steps[0]?.host).toBeUndefined()
})

test('a mistake of bash is found with its line', () => {
  expect(() => read('# A\n```sh\ntrue\nif true\n```')).toThrow(
    /start-nodes.md:4: bash cannot read it/,
  )
})

test('a section without commands is refused', () => {
  const section = withSettings({ file: 'start-nodes.md#Call' })
  expect(() => read(`${FREE_FORM}## Call\nCall Ada`, section)).toThrow(
    'below "Call": there is no Markdown block',
  )
})
