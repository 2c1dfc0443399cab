import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { NODES, Staging } from '../../tests/support/staging.ts'
import {
  activeFaults,
  confirmed,
  healAsTold,
  nodeWith,
  secretsLeft,
  startDrill,
  unsealAll,
  withChanges,
} from '../../tests/support/staging-drill.ts'

/** The safety rules of docs/own-cluster.md, on real hosts. */

const ISOLATE = 'network:leader-isolated'

let staging: Staging

beforeAll(async () => {
  staging = await Staging.start('vault')
  await staging.consent()
  return staging.stop
})

/** Processes, rules and files of all hosts, and the secrets of the drill. */
async function stateOf(cluster: Staging): Promise<string> {
  const script =
    'systemctl show -p MainPID vault; nft --stateless list ruleset; ls -A /run /srv/vault /srv/vault/*'
  const hosts = await Promise.all(NODES.map((node) => cluster.host(node).script(script)))
  return [...hosts, await secretsLeft(cluster)].join('\n')
}

async function expectRefused(args: string, says: RegExp, cluster = staging): Promise<void> {
  const before = await stateOf(cluster)
  const { exitCode, output } = await cluster.desk(
    `drill run ${args} --on staging --yes 00000000 2>&1`,
  )
  expect(output).toMatch(says)
  expect(exitCode).toBe(64)
  expect(await stateOf(cluster)).toBe(before)
}

describe('it is refused, and nothing is changed', () => {
  test('a plan without its code; the plan says that procedures are not confined', () =>
    expectRefused('leader-crash', /Procedures are not confined.*code of another plan/s))

  test('the code of a plan whose procedure has changed', async () => {
    const options = await confirmed(staging, 'leader-crash')
    const { output } = await staging.desk(`echo >> runbook/cluster; drill run ${options}`)
    expect(output).toContain('is the code of another plan')
  })

  test.for<[string, Record<string, string>, string, RegExp]>([
    ['an expired consent', { until: '2020-01-01T00:00:00Z' }, ISOLATE, /consent ends at 2020/],
    [
      'the consent of another cluster',
      { cluster_id: 'other' },
      ISOLATE,
      /is for the cluster other/,
    ],
    ['a consent for another fault', { faults: 'kill' }, ISOLATE, /does not allow "isolated"/],
    ['a consent for other hosts', { hosts: 'SHA256:abc' }, ISOLATE, /does not name this cluster/],
    ['a consent for another path', { path: 'apps/other' }, ISOLATE, /is for the path apps\/other/],
    ['a loss of the quorum', { quorum_faults: 'kill' }, 'full-restore', /"quorum_faults"/],
    ['an old backup', { backup_within: '1ms' }, ISOLATE, /old, and the consent allows/],
  ])('%s', async ([, changes, scenario, says], { onTestFinished }) => {
    onTestFinished(() => staging.consent())
    await staging.consent(changes)
    await expectRefused(scenario, says)
  })

  test('the code of a plan with another environment', async () => {
    const options = await confirmed(staging, 'leader-crash')
    const { output } = await staging.desk(`AWS_PROFILE=production drill run ${options}`)
    expect(output).toContain('is the code of another plan')
  })

  test.for([
    ['a link in the place of the folder for old data', 'ln -s /etc/tls', 'rm'],
    ['a folder for old data that the service user owns', 'install -d -m 700 -o vault', 'rmdir'],
  ])('%s', async ([, create, remove], { onTestFinished }) => {
    const [host, folder] = [staging.host('kv-b'), '/srv/vault/raft-data.vault-drill']
    onTestFinished(async () => void (await host.script(`${remove} ${folder}`)))
    await host.script(`${create} ${folder}`)
    await expectRefused('full-restore', /kv-b.*must be a real folder that root owns/)
  })

  test('a node on which the shell of the repair does not start', async ({ onTestFinished }) => {
    onTestFinished(async () => void (await staging.host('kv-c').script('chmod 1777 /tmp')))
    await staging.host('kv-c').script('chmod 755 /tmp')
    await expectRefused('leader-crash', /need a shell on kv-c.*Permission denied/s)
  })

  test('no consent', async ({ onTestFinished }) => {
    onTestFinished(() => staging.consent())
    await staging.ada('vault kv metadata delete apps/drill-consent')
    await expectRefused(ISOLATE, /has no consent.*vault kv put apps\/drill-consent.*hosts=SHA256/s)
  })

  const entry = (changes: object) =>
    Object.fromEntries(
      Object.entries(changes).map(([key, value]) => [`clusters.staging.${key}`, value]),
    )

  test.for<[string, Record<string, unknown>, RegExp]>([
    [
      'a built-in procedure',
      { 'runbook.procedures.start-nodes': undefined },
      /only your procedures/,
    ],
    ['a root token', entry({ 'token-command': 'cat ~/.vault-token' }), /can write the consent/],
    ['the address of another cluster', entry({ 'cluster-id': 'other' }), /is another cluster/],
    [
      'hosts that are mixed up',
      entry({ 'ssh.hosts.kv-a': 'drill@kv-b', 'ssh.hosts.kv-b': 'drill@kv-a' }),
      /this host is not that node/,
    ],
    [
      'a host that is no node',
      entry({ 'ssh.hosts.kv-a': 'drill@secrets' }),
      /kv-a \(ssh drill@secrets\)/,
    ],
    ['another unit', entry({ 'ssh.unit': 'ssh' }), /the unit ssh does not listen/],
    ['another data folder', entry({ 'ssh.data': '/etc/tls' }), /does not use \/etc\/tls\/vault.db/],
    ['a path of the team', entry({ path: 'apps/tenants' }), /lacks rights on apps\/data\/tenants/],
    ['a path that leads up', entry({ path: 'apps/drill/../tenants' }), /expected MOUNT\/PATH/],
    [
      'an option of ssh as a host',
      entry({ 'ssh.hosts.kv-a': '-oProxyCommand=x' }),
      /a destination of ssh/,
    ],
    [
      'a missing node',
      entry({ 'nodes.kv-b': undefined, 'nodes.kv-c': undefined }),
      /Raft peers are/,
    ],
    [
      'the address of production in a variable',
      entry({ 'runbook.environment': { VAULT_ADDR: 'https://10.9.9.9:8200' } }),
      /VAULT_ADDR is not an address of staging/,
    ],
    ['a failing stop-command', entry({ 'stop-command': 'false' }), /stop-command has failed/],
    [
      'a procedure that names production',
      entry({ 'runbook.substitutions': { 'kv-b': 'secrets.prod.example.com' } }),
      /names secrets.prod.example.com/,
    ],
  ])('%s', async ([, changes, says]) =>
    expectRefused(`leader-crash ${await withChanges(staging, changes)}`, says),
  )

  test.for<[string, string, RegExp]>([
    ['a fault on another host', "fault: freeze('db-1')", /unknown selector "db-1"/],
    ['a fault that the target lacks', "fault: secretsDeleted('tenants')", /offer only kill/],
    ['code', 'async body() {}', /has code/],
    [
      'code that poses as a procedure',
      "fault: kill(), repair: Object.assign(async () => {}, { procedure: 'start-nodes' })",
      /has code/,
    ],
    [
      'a fault that poses as a known one',
      'fault: { ...kill(), kind: { ...kill().kind, async inject() {} } }',
      /offer only kill/,
    ],
  ])('a scenario with %s', async ([, parts, says]) => {
    const content = `import { freeze, kill, noLostWrites, scenario, secretsDeleted } from '/opt/vault-drill/harness/index.ts'
      export default scenario('Mine', { ${parts}, objectives: [noLostWrites()] })`
    await staging.host('desk').put([{ path: '/home/ada/mine.scenario.ts', content }])
    await expectRefused('~/mine.scenario.ts', says)
  })

  test('a node that is down', async ({ onTestFinished }) => {
    const standby = staging.host(await nodeWith(staging, 429))
    await standby.script('systemctl stop vault', 60_000)
    onTestFinished(async () => {
      await standby.script('systemctl start vault', 60_000)
      await unsealAll(staging)
    })
    await expectRefused(ISOLATE, /is unreachable/)
  })

  test('production, with the ID, consent, tokens and host names of staging', async () => {
    await using production = await Staging.start('vault', staging)
    await expectRefused(ISOLATE, /does not name this cluster.*such as production/, production)
  })
})

describe('a running drill', () => {
  afterEach(async () => {
    await staging.ada('rm -f ~/alarm')
    await unsealAll(staging)
    await staging.consent()
  })

  const standby = async () => staging.host(await nodeWith(staging, 429))

  test.for<[string, () => Promise<unknown>, RegExp]>([
    [
      'the owner stops its unit on another node',
      async () => (await standby()).script('systemctl stop vault-drill'),
      /somebody has stopped the unit vault-drill on kv-./,
    ],
    ['stop-command fails', () => staging.ada('touch ~/alarm'), /stop-command has failed/],
    [
      'the consent changes',
      () => staging.ada('cluster retry timeout 3 vault kv patch apps/drill-consent faults=kill'),
      /the consent has changed/,
    ],
  ])('stops, undoes its fault and reads back when %s', async ([, act, says]) => {
    const drill = await startDrill(staging, ISOLATE)
    await drill.prints(/seen: /)
    await act()
    const { exitCode, output } = await drill.result()
    expect(output).toMatch(says)
    expect(output).toMatch(/INCONCLUSIVE.* 0 of \d+ writes/s)
    expect(exitCode).not.toBe(0)
    expect([await activeFaults(staging), await secretsLeft(staging)]).toEqual(['', ''])
  })

  test('stops when a second node fails', async () => {
    const drill = await startDrill(staging, 'network:standby-isolated')
    await drill.prints(/seen: /)
    const second = await standby()
    await second.script('systemctl stop vault', 60_000)
    expect((await drill.result()).output).toMatch(
      /stopped because kv-. does not serve, and no fault/,
    )
    // It undoes only its own faults.
    expect(await activeFaults(staging)).toBe('stopped')
    await second.script('systemctl reset-failed; systemctl start vault', 60_000)
  })

  test('stops when its token is revoked', async () => {
    await staging.ada('vault token create -policy=drill -field=token > ~/other-token')
    const project = await withChanges(staging, {
      'clusters.staging.token-command': 'cat ~/other-token',
    })
    const drill = await startDrill(staging, `network:standby-isolated ${project}`)
    await drill.prints(/seen: /)
    await staging.ada('VAULT_TOKEN=$(< ~/other-token) vault token revoke -self')
    expect((await drill.result()).output).toContain(
      "stopped because the cluster refuses the drill's token",
    )
    expect(await activeFaults(staging)).toBe('')
    await healAsTold(staging)
  })

  test('keeps a second one out, and its hosts refuse what its plan lacks', async () => {
    const options = await confirmed(staging, 'network:standby-isolated')
    const host = staging.host('kv-a')
    const onHost = (key: string, verb: string) =>
      `cd /run/vault-drill-*; bash host.sh vault-drill ${key} \${PWD#/run/vault-drill-} vault.service /srv/vault/raft-data ${verb}`
    const both = Promise.all([1, 2].map(() => staging.desk(`drill run ${options}`)))
    await expect
      .poll(() => host.script('ls /run/vault-drill-*/armed'), { timeout: 60_000 })
      .toBeTruthy()
    await expect(host.script(onHost('any', 'data_aside'))).rejects.toThrow(
      'not part of the confirmed plan',
    )
    await expect(host.script(onHost('SHA256:abc', 'clock'))).rejects.toThrow('key has changed')
    const [first, second] = (await both).toSorted((a, b) => a.exitCode - b.exitCode)
    expect(first?.exitCode, first?.output).toBe(0)
    expect(second?.output).toContain('another drill runs there')
  })

  test('is INCONCLUSIVE when somebody else acts on a node', async () => {
    const drill = await startDrill(staging, 'network:standby-isolated')
    await drill.prints(/seen: /)
    await staging.ada('ssh -n kv-a sudo systemctl start vault')
    const { output } = await drill.result()
    expect(output).toMatch(/INCONCLUSIVE.*ada ran "sudo systemctl" on kv-a/is)
  })

  test('is FAILED when its procedure does nothing', async () => {
    const substitutions = { 'sudo systemctl start vault': 'true', './cluster': 'true' }
    const project = await withChanges(staging, { 'clusters.staging.runbook': { substitutions } })
    const { exitCode, output } = await (
      await startDrill(staging, `standby-loss ${project}`)
    ).result()
    expect(output).toMatch(/FAILED.*did not (do its job|repair)/s)
    expect(exitCode).toBe(1)
  })
})
