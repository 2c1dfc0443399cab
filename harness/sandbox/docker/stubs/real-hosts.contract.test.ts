import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { NODES, TestHosts } from '../../../../tests/support/test-hosts.ts'
import { isolated } from '../../../drill/faults/network.ts'
import type { Sandbox } from '../../../drill/library/sandbox.ts'
import { startCluster } from '../../../drill/library/start.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { minutes } from '../../../lib/time.ts'

/** Runs one table of commands on a sandbox node and on a host with real systemd and sshd. */

const project = mkdtempSync(join(tmpdir(), 'drill-real-hosts-'))
let hosts: TestHosts
let sandbox: Sandbox

beforeAll(async () => {
  const settings = {
    objectives: { rto: '30min', rpo: '1h' },
    server: { raft: { 'performance-multiplier': 1 } },
    site: { hosts: NODES, login: 'ada' },
  }
  writeFileSync(join(project, 'vault-drill.yaml'), JSON.stringify(settings))
  hosts = await TestHosts.start('vault')
  sandbox = await startCluster({ project, product: 'vault' })
}, minutes(15))

afterAll(async () => {
  await Promise.all([hosts?.stop(), sandbox?.stop()])
  rmSync(project, { recursive: true })
})

const DROP_IN = '/etc/systemd/system/vault.service.d'
const RESTART = 'sudo systemctl reset-failed vault; sudo systemctl restart vault'

// Each row starts from the state that the rows above have left.
test.each([
  ['same', 'whoami; pwd; sudo whoami; sudo -u vault whoami'],
  ['same', 'sudo su - vault -c true > /dev/null'],
  ['same', 'systemctl is-active vault; systemctl is-failed vault'],
  ['same', 'systemctl status vault > /dev/null'],
  ['same', 'systemctl stop vault'],
  ['refused', "ps aux | grep -q '[v]ault server'"],
  ['refused', 'sudo ss -ltnp | grep -q vault'],
  ['refused', 'pgrep -x vault'],
  ['same', 'sudo journalctl -u vault | grep -c "server started" > /dev/null'],
  ['same', 'sudo systemctl stop vault; systemctl is-active vault'],
  ['same', 'systemctl status vault > /dev/null'],
  ['same', 'systemctl show vault -p SubState'],
  ['same', 'sudo systemctl try-restart vault; systemctl is-active vault'],
  ['same', 'sudo systemctl disable vault; systemctl is-enabled vault'],
  [
    'same',
    'sudo systemctl enable --now vault; systemctl is-enabled vault; systemctl is-active vault',
  ],
  ['same', 'sudo systemctl kill -s KILL vault; sleep 2; systemctl is-active vault'],
  ['same', 'sudo systemctl stop vault; systemctl is-active -q vault'],
  [
    'same',
    `sudo mkdir ${DROP_IN} -p; printf '[Service]\\nExecStartPre=/bin/false\\n' | sudo tee ${DROP_IN}/x.conf`,
  ],
  ['refused', `sudo systemctl daemon-reload; ${RESTART}`],
  ['same', `sudo rm -r ${DROP_IN}; sudo systemctl daemon-reload; ${RESTART}`],
  ['refused', `sudo mv /usr/bin/vault /usr/bin/vault.old; ${RESTART}`],
  ['same', `sudo mv /usr/bin/vault.old /usr/bin/vault; ${RESTART}`],
  ['refused', 'sudo systemctl start valut'],
  ['refused', 'systemctl cat vault'],
])('%s: %s', async (answer, command) => {
  // The wording of error messages differs between the releases of systemd.
  const line = `ssh -n kv-c ${shellQuote(command)} ${answer === 'same' ? '2> /dev/null' : ''}`
  const [real, stub] = await Promise.all([hosts.desk(line), sandbox.exec('bash', '-c', line)])
  if (answer === 'same') expect(stub).toEqual(real)
  else expect(stub.output).toContain('vault-drill: ')
})

test('ssh does not reach an isolated node', async () => {
  await sandbox.inject(isolated('kv-b'))
  expect(await sandbox.exec('ssh', '-n', 'kv-b', 'true')).toMatchObject({ exitCode: 255 })
  await sandbox.heal()
  expect(await sandbox.exec('ssh', '-n', 'kv-b', 'true')).toMatchObject({ exitCode: 0 })
})
