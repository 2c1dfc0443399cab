import { execFile } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { RUNBOOK } from './built-in.ts'
import { readProcedure } from './procedure.ts'

/** Runs blocks in bash. `world`: stubs for the programs that reach other hosts. */
async function runBlocks(blocks: readonly string[], world: string): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), 'lib-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  cpSync(RUNBOOK, join(home, 'runbook'), { recursive: true })
  const lib = join(home, 'runbook/lib.sh')
  writeFileSync(lib, readFileSync(lib, 'utf8').replace('=/var/vault/backups', `=${home}/copies`))
  const script = `${world}\nsleep() { SECONDS=$((SECONDS + 60)); }\n${blocks.join('\n')}\necho "ended with $?"`
  const env = { PATH: process.env.PATH, HOME: home }
  // lib.sh ends a script that must not go on.
  const { stdout } = await promisify(execFile)('bash', ['-c', `(${script}) || :`], { env })
  return stdout
}

/** vault-1 leads, and a KMS opens the nodes. */
const SERVING = `curl() { case $* in
  *seal-status*) echo '{ "type": "awskms", "version": "1.0.0" }' ;;
  *vault-1*) echo '200 0' ;;
  *) echo '429 0' ;;
esac; }
aws() { echo Enabled; }
vault() { printf 'Healthy: true\\nFailure Tolerance: 1\\n'; }`

const procedures = globSync('*.md', { cwd: RUNBOOK })
  .map((file) => readProcedure(join(RUNBOOK, file)))
  .filter(({ before }) => before.some((block) => block.includes('lib.sh')))

/** The procedures that refuse to begin. Each one has to say why, and each other one has to go on. */
async function findRefusing(trouble: string): Promise<readonly string[]> {
  const refusing = procedures.map(async ({ path, before }) => {
    const printed = await runBlocks(before, `${SERVING}\n${trouble}`)
    expect(printed, path).toMatch(/STOP|ended with 0/)
    return printed.includes('STOP') ? [basename(path, '.md')] : []
  })
  return (await Promise.all(refusing)).flat().sort()
}

test.each<[string, string, string[]]>([
  [
    'the KMS key is disabled',
    'aws() { echo Disabled; }',
    [
      'migrate-seal',
      'raise-trailing-logs',
      'replace-node',
      'restore-node-id',
      'rolling-restart',
      'unlock-data-file',
      'upgrade',
    ],
  ],
  [
    'a node does not vote',
    'vault() { echo "Healthy: false"; }',
    ['monthly-drill', 'rolling-restart', 'rotate-kms-key'],
  ],
])('guarded procedures refuse to begin when %s', async (_, trouble, guarded) => {
  const [always, now] = await Promise.all([findRefusing(''), findRefusing(trouble)])
  expect(now.filter((name) => !always.includes(name))).toEqual(guarded)
})

test('a second shell is told which procedure runs in the first one', async () => {
  const second = '(window=; . ~/runbook/lib.sh upgrade; lock)'
  const printed = await runBlocks(['. ~/runbook/lib.sh restore-cluster; lock', second], '')
  expect(printed).toMatch(/STOP: another session is changing the cluster: restore-cluster since \d/)
})

test('the procedure upgrade finds the backup from before it, though a job has made newer ones', async () => {
  const { steps } = readProcedure(join(RUNBOOK, 'upgrade.md'))
  const block = steps.find(({ title }) => title.includes('backup'))?.blocks ?? []
  const names = 'manual/vault-manual-20260102-020000.snap\\tvault-snapshot-20260102-023000.snap'
  const world = `${SERVING}\naws() { printf '${names}\\n'; }`
  expect(await runBlocks(['. ~/runbook/lib.sh', ...block], world)).toContain(
    'manual/vault-manual-2026',
  )
})

test.each<[string, string, string, string, string?]>([
  ['counts when its server is down', 'vault-2\trunning', '000 0', 'with data: vault-1 vault-2.'],
  ['is lost when its host is gone', 'vault-2\tterminated', '000 0', 'with data: vault-1.'],
  ['is lost when its host is new and empty', 'vault-2\trunning', '501 0', 'with data: vault-1.'],
  ['is looked for when AWS does not list it', '', '000 0', 'STOP: AWS does not list vault-2.'],
  ['is lost when the operator says so', '', '000 0', 'with data: vault-1.', 'gone=vault-2'],
  ['counts when it responds, whatever AWS says', '', '503 0', 'with data: vault-1 vault-2.'],
])('a node that may have its data %s', async (_, listed, response, expected, commands = '') => {
  const world = `VAULT_NODES='vault-1 vault-2'
aws() { echo '${listed}'; }
curl() { case $* in *vault-1*) echo '429 0' ;; *) echo '${response}' ;; esac; }`
  const find = 'find_left && echo with data: $left.'
  expect(await runBlocks(['. ~/runbook/lib.sh', commands, find], world)).toContain(expected)
})

/** By default, Raft IDs in Kubernetes are no names of pods. vault-0 leads, and vault-2 is broken. */
const AUTOPILOT = JSON.stringify({
  Leader: 'id-0',
  Servers: Object.fromEntries(
    [0, 1, 2].map((i) => {
      const Address = `vault-${i}.vault-internal:8201`
      return [`id-${i}`, { ID: `id-${i}`, Address, Healthy: i !== 2 }]
    }),
  ),
})

/** The proxy starts, and each pod responds as `status` says: with a body, and a status in the last line. */
const inKubernetes = (
  status: string,
) => `VAULT_PLATFORM=kubernetes VAULT_NODES='vault-0 vault-1 vault-2'
setsid() { printf '0\\nStarting to serve on 127.0.0.1:1\\n'; }
kubectl() { echo data-vault-0 data-vault-1; }
aws() { echo Enabled; }
vault() { echo '${AUTOPILOT}'; }
responds() { printf '{ "initialized": true }\\n%s' $1; }
fails() { printf '{ "kind": "Status" }\\n503'; }
curl() { case $* in *seal-status*) echo {} ;; ${status} esac; }`
const ONE_LOST = '*vault-0*) responds 200 ;; *vault-1*) responds 429 ;; *) fails ;;'
const TWO_LOST = '*vault-0*) responds 429 ;; *) fails ;;'

test.each([
  ['the pod that does not respond', 'host-lost', ONE_LOST, '', 'lost: vault-2'],
  [
    'the same pod, though a new leader has at first heard only one',
    'host-lost',
    ONE_LOST,
    `sleep() { :; }; vault() { if [ -e ~/heard ]; then echo '${AUTOPILOT}'; else touch ~/heard; echo '${AUTOPILOT.replace('true', 'false')}'; fi; }`,
    'lost: vault-2',
  ],
  ['the broken pod', 'replace-node', ONE_LOST, '', 'vault-2 unreachable\nto replace: vault-2'],
  [
    'the leader, whose volume must stay',
    'replace-node',
    ONE_LOST,
    'node=vault-0',
    'STOP: vault-0 is',
  ],
  ['a pod that the quorum needs', 'replace-node', ONE_LOST, 'node=vault-1', 'STOP: only 1 '],
  ['a volume that may come back', 'recover-quorum', TWO_LOST, '', 'STOP: most nodes'],
  ['the survivor', 'recover-quorum', TWO_LOST, 'gone=vault-1', 'with data: vault-0\n'],
  [
    'a volume of no node',
    'recover-quorum',
    TWO_LOST,
    'nodes=vault-1',
    'STOP: the PVC data-vault-0',
  ],
])('in Kubernetes, a procedure names %s', async (_, name, status, commands, expected) => {
  const { before, steps } = readProcedure(join(RUNBOOK, `kubernetes/${name}.md`))
  const blocks = [...before, commands, ...(steps[0]?.blocks ?? [])]
  expect(await runBlocks(blocks, inKubernetes(status))).toContain(expected)
})

test.each([
  ['goes on without a leader', TWO_LOST, 'left=vault-0', 'kept: vault-0'],
  ['stops without a survivor', TWO_LOST, 'left=', 'STOP: no pod'],
  ['stops in a rerun with a leader', ONE_LOST, 'echo vault-0 > survivors', 'STOP: there is a'],
  [
    'stops while clients are served',
    `*example.com*) echo 200 ;; ${TWO_LOST}`,
    'left=vault-0',
    'STOP: there is a',
  ],
  [
    'reports each failure',
    TWO_LOST,
    'left=vault-0; kubectl() { [[ $* != *vault-1* ]]; }',
    'STOP: vault-1',
  ],
])('in Kubernetes, the deletion of old volumes %s', async (_, status, commands, expected) => {
  const { before, steps } = readProcedure(join(RUNBOOK, 'kubernetes/recover-quorum.md'))
  const blocks = [...before, commands, ...(steps[2]?.blocks ?? [])]
  expect(await runBlocks(blocks, inKubernetes(status))).toContain(expected)
})

test.each([
  ['unreachable', '000 0', 7],
  ['unreachable', '000 1', 28],
  ['expired', '000 10', 60],
  ['untrusted', '000 20', 60],
  ['untrusted', '000 1', 60],
])('a node is %s when curl says "%s" and ends with %i', async (state, says, status) => {
  const world = `curl() { printf '${says}'; return ${status}; }`
  expect(await runBlocks(['. ~/runbook/lib.sh', 'state vault-1'], world)).toContain(`${state}\n`)
})

test.each([
  [
    'with its DNS record',
    'aws_route53_record.vault["vault-1"] will be updated in-place',
    'applied',
  ],
  ['unless another one would go, too', 'aws_instance.vault["vault-2"] will be destroyed', 'STOP: '],
])('a host is replaced %s', async (_, change, expected) => {
  const world = `terraform() {
  [[ $* != *apply* ]] || { echo applied; return; }
  [[ $* = *-no-color* ]] || printf '\\e[1m'
  printf '%s\\n' 'Plan: 1 to add, 1 to change, 1 to destroy.' \\
    '  # aws_instance.vault["vault-1"] will be replaced, as requested' '  # ${change}'
}
ssh-keygen() { touch ~/forgotten-$2; }
curl() { echo '501 0'; }`
  const printed = await runBlocks(['. ~/runbook/lib.sh', 'replace_hosts vault-1; ls ~'], world)
  expect(printed).toContain(expected)
  expect(printed.includes('forgotten-vault-1')).toBe(expected === 'applied')
})

test.each([
  ['after a procedure about the other one', 'use_region us-west-2', 'vault-3 in us-east-1'],
  ['after a failover', 'echo us-west-2 > $copies/serving', 'west-3 in us-west-2'],
])('a procedure is about the region that serves, %s', async (_, earlier, expected) => {
  const read = '. ~/runbook/lib.sh'
  const blocks = [read, earlier, read, 'echo $nodes in $AWS_REGION']
  expect(await runBlocks(blocks, 'export AWS_REGION=eu-west-1')).toContain(expected)
})

/** `ssh` leads to this host, and `/etc` is in its home. */
const ON_THIS_HOST = `ssh() { while [[ $1 = -* ]]; do [ $1 = -n ] && shift || shift 2; done; (shift; eval "$*"); }
sudo() { [ $1 != -u ] || shift 2; "$@"; }
cd() { [[ $1 != /etc/* ]] || set -- "$HOME$1"; builtin cd "$1"; }
systemctl() { echo "systemctl $*"; }`

test('a balancer that is closed has no connections to Vault, and serves others', async () => {
  const config = '~/etc/haproxy/haproxy.cfg'
  const servers = ['\tserver vault-1 10.0.0.1:8200 check', '\tserver shop 10.0.0.2:443 check']
  const prepare = `mkdir -p ~/etc/haproxy; echo '${servers.join('\n')}' > ${config}`
  const world = `${ON_THIS_HOST}\ncurl() { echo '000 0'; }`
  const blocks = [prepare, '. ~/runbook/lib.sh', `close_balancer; cat ${config}`]
  expect(await runBlocks(blocks, world)).toBe(
    `systemctl restart haproxy\nvault.example.com is closed\n${servers.join(' disabled\n')}\nended with 0\n`,
  )
})

test('a node without room for a copy of its data keeps it as it is', async () => {
  const world = `${ON_THIS_HOST}\ncp() { mkdir "\${!#}"; return 1; }`
  const blocks = ['. ~/runbook/lib.sh; data=~/data; mkdir -p $data/raft', 'write_peers vault-1']
  const printed = await runBlocks([...blocks, 'ls ~ $data/raft'], world)
  expect(printed).toContain('STOP: vault-1 has no room')
  expect(printed).not.toMatch(/data\.(part|copy)|peers/)
})

test.each([
  [
    'a region is alive, though its certificates are wrong',
    `getent() { :; }; curl() { [[ $* = *' -k '* ]] || { echo '000 1'; return 60; }; }`,
    'is_gone us-east-1',
    'STOP: us-east-1 is alive: ',
  ],
  [
    'a region does not count as lost when its hosts are unknown',
    `getent() { return 2; }; curl() { echo '000 0'; return 6; }`,
    'is_gone us-east-1',
    'STOP: write the addresses',
  ],
  [
    'DNS stays as it is when two zones have the same name',
    `dig() { echo 10.0.0.1; }; aws() { printf 'Z1\\tZ2\\n'; }`,
    'point_dns_here 60',
    'STOP: Route 53 has these zones example.com: Z1\tZ2.',
  ],
  [
    'the leader gets a new certificate when clients refuse only the balancer',
    SERVING,
    readProcedure(join(RUNBOOK, 'renew-certificate.md')).before.join('\n'),
    'to renew: vault-1\n',
  ],
  [
    'only hosts that are stopped are started',
    `aws() { echo "$*" >> ~/calls; printf 'vault-1\\trunning\\ti-1\\nvault-2\\tstopped\\ti-2\\n'; }; ssh() { :; }`,
    'start_hosts && cat ~/calls',
    'ec2 start-instances --instance-ids i-2\n',
  ],
])('%s', async (_, world, commands, expected) => {
  expect(await runBlocks(['. ~/runbook/lib.sh', commands], world)).toContain(expected)
})

test.each([
  ['waits for the log host that no longer responds', 124, '10.0.0.7:514'],
  ['does not wait for one that responds again', 0, ''],
  ['does not wait for one that refuses connections', 1, ''],
])('a node %s', async (_, status, host) => {
  const line = 'audit: dial tcp 10.0.0.7:514: i/o timeout'
  const ssh = `ssh() { case $* in *journalctl*) echo '${line}' ;; *) return ${status} ;; esac; }`
  const printed = await runBlocks(
    ['. ~/runbook/lib.sh', 'echo "it waits for <$(waits_for vault-1)>"'],
    ssh,
  )
  expect(printed).toContain(`it waits for <${host}>`)
})

test('writes-fail waits for an election after it has named the leader', async () => {
  const { before, steps } = readProcedure(join(RUNBOOK, 'writes-fail.md'))
  const world = `curl() { echo '{ "leader_address": "https://vault-1:8200" }'; }; ssh() { :; }`
  const blocks = [...before, ...(steps[0]?.blocks ?? []), 'wait_for 60 false']
  expect(await runBlocks(blocks, world)).toContain('STOP: waited 60 s')
})

test.each(['openbao-shamir', 'openbao-transit', 'vault-awskms'])(
  'with "set -e", as in job.sh, a good snapshot of %s is accepted',
  async (file) => {
    const snapshot = join(RUNBOOK, `../fixtures/snapshots/${file}.snap`)
    const job = `. ~/runbook/lib.sh; check_snapshot ${snapshot}`
    const blocks = [`bash -ec '${job}'`]
    expect(await runBlocks(blocks, 'aws() { echo Enabled; }; export -f aws')).toContain('is good')
  },
)

test.each([
  ['has a Shamir seal', 'openbao-shamir', '["a","b","c"]', 'ended with 0'],
  ['has a KMS seal', 'vault-awskms', '["a","b","c"]', 'the backup has the seal awskms'],
  ['needs more shares than are stored', 'openbao-shamir', '["a","b"]', 'none, or too few'],
  ['has no stored shares', 'openbao-shamir', '[]', 'STOP: the backup needs 3 key shares'],
])('before a forced restore, a backup is checked that %s', async (_, file, shares, says) => {
  const snapshot = join(RUNBOOK, `../fixtures/snapshots/${file}.snap`)
  const world = `VAULT_SEAL=shamir; aws() { echo '{ "shares": ${shares} }'; }`
  const blocks = [`. ~/runbook/lib.sh; cp ${snapshot} backup.snap`, 'shares_are_ready']
  expect(await runBlocks(blocks, world)).toContain(says)
})

test.each([
  ['step_down', /^vault-1 leads\nended with 0/],
  ["has_peers 'See there'", /^STOP: vault-1 is the only node. See there\nended with 1/],
])('with a single node, %s calls no server', async (command, printed) => {
  const world = `${SERVING}\nvault() { echo called; }\nVAULT_NODES=vault-1 leader=vault-1`
  expect(await runBlocks(['. ~/runbook/lib.sh', command], world)).toMatch(printed)
})

/**
 * @param nodes for vault-1 to vault-3: `CLUSTER_ID leader|standby PEER…`, or empty for a sealed node. A
 *   leader without peers rejects the token.
 */
function withClusters(...nodes: readonly string[]): string {
  const parts = nodes.map((node, i) => {
    const [id, role, ...peers] = node.split(' ')
    const health = { standby: role !== 'leader', ...(id && { cluster_id: id }) }
    const servers = peers.map((peer) => ({ node_id: `vault-${peer}` }))
    const list = `echo '${JSON.stringify({ data: { config: { servers } } })}'`
    return {
      curl: `*vault-${i + 1}*) echo '${JSON.stringify(health)}' ;;`,
      vault: `*vault-${i + 1}*) ${peers.length > 0 ? list : 'return 2'} ;;`,
    }
  })
  return `curl() { case $* in ${parts.map(({ curl }) => curl).join(' ')} esac; }
vault() { case $VAULT_ADDR in ${parts.map(({ vault }) => vault).join(' ')} esac; }`
}

const SECOND_INIT = ['a leader 1 2 3', 'a standby', 'b leader']
const RESTORED_COPY = ['a leader 1 2 3', 'a standby', 'a leader 3']

test('with two clusters, each procedure stops in its first block, except the way out', async () => {
  const going = procedures.map(async ({ name, before }) => {
    const printed = await runBlocks(before, withClusters(...SECOND_INIT))
    const hasStopped = /STOP: .* more than one cluster/.test(printed) && !/ended with/.test(printed)
    return hasStopped ? [] : [name]
  })
  expect((await Promise.all(going)).flat()).toEqual(['two-clusters'])
})

test.each([
  ['stops at a restored copy, which has the same ID', RESTORED_COPY, 'STOP: '],
  ['stops at two leaders that reject the token', ['a leader', 'a standby', 'a leader'], 'STOP: '],
  ['stops at a foreign leader beside a lone standby', ['', 'a standby', 'b leader'], 'STOP: '],
  ['goes on beside a former leader', ['a leader 1 2 3', 'a standby', 'a leader 3 2 1'], 'with 0'],
  ['goes on during a restore', ['b leader', '', ''], 'with 0'],
  ['goes on when all nodes are sealed', ['', '', ''], 'with 0'],
])('a procedure %s', async (_, nodes, expected) => {
  expect(await runBlocks(['. ~/runbook/lib.sh any'], withClusters(...nodes))).toContain(expected)
})

test.each([
  ['replaces the new node', SECOND_INIT, '', 'real: vault-1, to replace: vault-3\n'],
  [
    'refuses the token of the new node',
    ['a leader', 'a standby', 'b leader 3'],
    '',
    'STOP: most nodes',
  ],
  [
    'keeps the last real node, though most nodes accept the token',
    ['a standby', 'b standby', 'b leader 2 3'],
    '',
    'STOP: vault-1 is no Raft peer',
  ],
  ['does not choose between copies', RESTORED_COPY, '', 'STOP: exactly one leader'],
  [
    'does not give up a copy that is slow',
    ['a leader 1 2 3', 'a standby', 'a leader'],
    '',
    'are copies',
  ],
  ['follows a decision between copies', RESTORED_COPY, 'real=vault-1', 'to replace: vault-3\n'],
  ['has nothing to do in one cluster', ['a leader 1 2 3', 'a standby', ''], '', 'STOP: the nodes'],
])('two-clusters %s', async (_, nodes, commands, expected) => {
  const { before, steps } = readProcedure(join(RUNBOOK, 'two-clusters.md'))
  const blocks = [...before, commands, ...(steps[0]?.blocks ?? [])]
  expect(await runBlocks(blocks, withClusters(...nodes))).toContain(expected)
})

test('override changes a setting', async () => {
  const blocks = ['. ~/runbook/lib.sh', 'override slow=0; wait_for 60 false']
  expect(await runBlocks(blocks, SERVING)).toMatch(/STOP: waited \d s/)
})

test.each([
  ['stops one of three nodes', 'vault-1|vault-2', 'acknowledged; to replace: vault-3', ['vault-3']],
  ['stops nothing when all have caught up', 'vault-1|vault-2|vault-3', 'to replace: none', []],
  ['stops nothing that the quorum needs', 'vault-1', 'STOP: the quorum needs vault-2 vault-3', []],
])('standby-behind %s', async (_, current, says, stopped) => {
  const { before, steps } = readProcedure(join(RUNBOOK, 'standby-behind.md'))
  const world = `timeout() { [[ $* != *autopilot* ]]; }
ssh() { echo "ssh $*"; }
curl() { case $* in
  *sys/leader*) [[ $* =~ ${current} ]] && echo '{ "raft_applied_index": 9 }' || echo '{ "raft_applied_index": 8 }' ;;
  *vault-1*) echo '200 0' ;;
  *) echo '429 0' ;;
esac; }`
  const printed = await runBlocks([...before, ...(steps.at(-1)?.blocks ?? [])], world)
  expect(printed).toContain(says)
  expect(printed.match(/(?<=^ssh .*)vault-\d/gm) ?? []).toEqual(stopped)
})

test.each([
  ['once', 1, 'status 0, replaced 1'],
  ['each time', 9, 'status 1, replaced 2'],
])('a new host that replays its removal %s is replaced again', async (_, times, says) => {
  const verbs = `made=0; join_node() { :; }; replace_hosts() { made=$((made + 1)); }
state() { if [ $1 = vault-1 ]; then echo leader; elif [ $made -lt ${times} ]; then echo removed; else echo standby; fi; }
applied_index() { echo 9; }`
  const call = 'join_replacements vault-2; echo "status $?, replaced $made"'
  expect(await runBlocks([`. ~/runbook/lib.sh; ${verbs}`, call], SERVING)).toContain(says)
})

test.each([
  ['has joined when it follows the log', 9, 'status 0'],
  ['has not joined while it stays behind', 8, 'status 1'],
])('a node that autopilot calls healthy %s', async (_, index, says) => {
  const verbs = `sleep() { :; }; applied_index() { [ $1 = vault-2 ] && echo ${index} || echo 9; }`
  const call = 'is_healthy_or_removed vault-2; echo "status $?"'
  expect(await runBlocks([`. ~/runbook/lib.sh; ${verbs}`, call], SERVING)).toContain(says)
})

const voter = (id: string, healthy = true, status = 'voter') => ({ id, healthy, status })
const [one, two, three] = [voter('vault-1', true, 'leader'), voter('vault-2'), voter('vault-3')]

test.each([
  ['keep the quorum when all are healthy', [one, two, three], 0],
  ['keep it beside a dead non-voter', [one, two, three, voter('new', false, 'non-voter')], 0],
  ['lose it beside a dead voter', [one, two, three, voter('retired', false)], 1],
  ['lose it when the leader cannot reach one', [one, two, voter('vault-3', false)], 1],
  ['are not counted when its ID is unknown', [voter('a1b2'), two, three], 1],
  ['are counted by their states when autopilot does not respond', [], 0],
])('without the leader, the other nodes %s', async (_, servers, status) => {
  const world = `${SERVING}\ntimeout() { echo '${JSON.stringify({ data: { servers } })}'; }`
  const printed = await runBlocks(['. ~/runbook/lib.sh', 'has_quorum_without vault-1'], world)
  expect(printed).toContain(`ended with ${status}`)
})

test.each([
  ['a retired host', '429', 'target="{Voter i-0abc 10.0.0.9:8201}"', 0],
  ['a retired host, in JSON', '429', '"target":{"Suffrage":0,"ID":"old","Address":"old:8201"}', 0],
  ['one of the nodes', '429', 'target="{Voter vault-3 10.0.0.3:8201}"', 1],
  ['a retired host, while a node is sealed', '503', 'target="{Voter i-0abc 10.0.0.9:8201}"', 1],
])('recover-quorum looks for dead voters in a failed vote of %s', async (_, code, peer, status) => {
  const { before } = readProcedure(join(RUNBOOK, 'recover-quorum.md'))
  const world = `curl() { echo '${code} 0'; }; ssh() { echo 'failed to make requestVote RPC ${peer}'; }`
  const printed = await runBlocks([...before, "left='vault-1 vault-2'; has_dead_voters"], world)
  expect(printed).toContain(`ended with ${status}`)
})

/** vault-2 does not respond, and has this log. `ssh` prints each restart. */
const withLog = (log: string, isActive = true) => `${SERVING}
curl() { case $* in *vault-1*) echo '200 0' ;; *vault-2*) echo '000 0' ;; *) echo '429 0' ;; esac; }
ssh() { case $* in
  *vault-2*journalctl*) printf '${log}\\n' ;;
  *is-active*) ${isActive} ;;
  *restart*) echo restarted ;;
esac; }`

const LOADS = 'post-unseal setup complete\\npre-seal teardown complete\\npost-unseal setup starting'
const INSTALLED = 'creating new snapshot\\nInstalled remote snapshot\\n'

test.each([
  ['that loads its entities is left alone', withLog(LOADS), false],
  ['that installs a snapshot is left alone', withLog('creating new snapshot'), false],
  [
    'whose long transfer has filled the log is left alone',
    withLog('snapshot network transfer progress\\nfailed to take snapshot'),
    false,
  ],
  [
    'whose transfer was cut off is restarted',
    withLog('creating new snapshot\\nfailed to receive whole snapshot'),
    true,
  ],
  [
    'that has loaded them, and hangs, is restarted',
    withLog(`${LOADS}\\npost-unseal setup complete`),
    true,
  ],
  ['that was killed while it loaded is restarted', withLog(LOADS, false), true],
  ['that hangs at its next start is restarted', withLog(`${LOADS}\\nVault server started!`), true],
])('a node %s', async (_, world, isRestarted) => {
  const { steps } = readProcedure(join(RUNBOOK, 'start-nodes.md'))
  const printed = await runBlocks(['. ~/runbook/lib.sh', ...(steps[1]?.blocks ?? [])], world)
  expect(printed.includes('\nrestarted') || printed.startsWith('restarted')).toBe(isRestarted)
})

test('no procedure restarts a node only because it does not respond', () => {
  const blocks = globSync('**/*.md', { cwd: RUNBOOK }).flatMap((file) =>
    readProcedure(join(RUNBOOK, file)).steps.flatMap((step) => step.blocks),
  )
  expect(blocks.filter((block) => /is \$node .*unreachable.* restart_/.test(block))).toEqual([])
})

test.each([
  ['ends at its limit', withLog(''), /STOP: waited \d{2,3} s/],
  ['goes on for an hour while a node loads', withLog(LOADS), /STOP: waited 3\d{3} s/],
  [
    'names a node that gets one snapshot after the other',
    withLog(`${INSTALLED.repeat(3)}creating new snapshot`),
    /STOP: waited \d{2,3} s.*vault-2 gets one snapshot after the other/s,
  ],
])('a wait %s', async (_, world, expected) => {
  expect(await runBlocks(['. ~/runbook/lib.sh', 'wait_for 120 false'], world)).toMatch(expected)
})

test.each([
  ['is refused at once is not repeated', 'echo could not verify hash file', '', 'has not accepted'],
  [
    "hits the user's own timeout names it",
    'sleep; echo i/o timeout',
    'http_read_timeout = "40s"',
    'STOP: raise http_read_timeout in the configuration of vault-1',
  ],
])('an upload that %s', async (_, restore, config, expected) => {
  const world = `${SERVING}
vault() { ${restore}; return 2; }
ssh() { case $* in *cat*) echo '${config}' ;; *restart*) echo restarted ;; esac; }`
  const printed = await runBlocks(['. ~/runbook/lib.sh', 'upload_snapshot vault-1'], world)
  expect(printed).toContain(expected)
  expect(printed).not.toContain('restarted')
})

test('the host keeps three local copies, and no snapshot for more than a week', async () => {
  const old = '20200101-000000'
  const files = `touch backup.snap $copies/{bad-,failback-,mine-,}${old}.snap $copies/bad-$(ago 1).snap`
  const keep = 'for days in 5 4 3 2 1; do keep_local_copy $(ago $days); done; ls $copies'
  const names = (await runBlocks(['. ~/runbook/lib.sh', files, keep], SERVING)).match(
    /^.*\.snap$/gm,
  )
  expect(names?.map((name) => name.replace(/\d{8}-\d{6}/, 'TIME')).sort()).toEqual([
    ...Array(3).fill('TIME.snap'),
    'bad-TIME.snap',
    'mine-TIME.snap',
  ])
  expect(names?.filter((name) => name.includes(old))).toEqual([`mine-${old}.snap`])
})
