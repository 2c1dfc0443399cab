import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { TUNED_CLUSTER } from '../../../../tests/support/tuned-raft.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { Clock } from '../../../lib/time.ts'
import { WrongInput } from '../../../lib/wrong-input.ts'
import { openOperator } from '../../../runbook/open-operator.ts'
import type { Operator } from '../../../runbook/operator.ts'
import { DEFAULT_NAMES, type SiteNames } from '../../../spec/site-names.ts'
import { EventLog } from '../../../verdict/record/event-log.ts'
import type { Event } from '../../../verdict/record/record.ts'
import { connectEngine } from '../../engine/engine.ts'
import { removeRun } from '../../engine/sweep.ts'
import { resolveImages } from '../../images/images.ts'
import type { DockerCluster } from '../docker-cluster.ts'
import { startCluster } from '../start.ts'

/** Tests the stubs on a real cluster with custom site names. The tests depend on their order. */

const names: SiteNames = {
  ...DEFAULT_NAMES,
  unit: 'secrets',
  otherUnits: ['node_exporter'],
  container: { name: 'kv', service: 'server', composeFile: '/tmp/compose.yaml' },
  terraformAddress: 'module.kv.aws_instance.node[{index}]',
}

const run = `stubs-test-${process.pid}`
const folder = mkdtempSync(join(tmpdir(), 'drill-stubs-'))
const engine = await connectEngine()
const events: Event[] = []
let cluster: DockerCluster
let operator: Operator

beforeAll(async () => {
  const stack = ['localstack', 'toxiproxy', 'base', 'operator'] as const
  const images = await resolveImages(engine, ['openbao', ...stack])
  cluster = await startCluster(engine, {
    run,
    product: 'openbao',
    version: images.openbao.version,
    cluster: { ...TUNED_CLUSTER, names },
    images: { ...images, server: images.openbao },
  })
  const log = new EventLog(folder, new Clock(), (event) => events.push(event))
  operator = await openOperator(cluster, log)
})

afterAll(async () => {
  await operator?.close()
  cluster?.close()
  await removeRun(engine.docker, run)
  rmSync(folder, { recursive: true })
})

async function runBlock(commands: string): Promise<string> {
  const path = join(folder, 'procedure.md')
  const block = `\`\`\`sh\n${commands}\n\`\`\``.replaceAll(/^/gm, '   ')
  writeFileSync(path, `# Procedure\n## Before you start\n## Procedure\n1. Step\n${block}\n`)
  events.length = 0
  await operator.run(path)
  return events.findLast((event) => event.type === 'step')?.output ?? ''
}

type Row = readonly [command: string, exitCode: number, output?: string | RegExp]

/** Runs the commands in order on a host. An expected string must equal the whole output. */
async function expectOn(host: string, rows: readonly Row[]): Promise<void> {
  const lines = rows.map(([command]) => {
    const line = host === 'operator' ? command : `ssh -n ${host} ${shellQuote(command)}`
    return `{ ${line}; } > /tmp/out 2>&1 && status=0 || status=$?; tail -c 300 /tmp/out; echo "<$status>"`
  })
  const seen = [...(await runBlock(lines.join('\n'))).matchAll(/(.*?)<(\d+)>/gs)]
  expect(
    seen.map(([, output = '', status], i) => [rows[i]?.[0], Number(status), output.trim()]),
  ).toEqual(
    rows.map(([command, exitCode, output = '']) => [
      command,
      exitCode,
      typeof output === 'string' ? output : expect.stringMatching(output),
    ]),
  )
}

const COUNT_STARTS =
  'journalctl -u secrets --since "1 hour ago" | grep -c "secrets.*server started"'

test('systemctl changes the state of the server as systemd does', () =>
  expectOn('vault-3', [
    [`${COUNT_STARTS} > /tmp/starts`, 0], // the cluster's setup restarts its nodes
    ['sudo -u nobody systemctl stop secrets', 4, /Access denied/],
    ['systemctl is-active secrets', 0, 'active'],
    ['sudo systemctl start secrets', 0], // the server runs, so this counts as no start
    ['sudo systemctl stop secrets.service', 0],
    ['sudo systemctl try-restart secrets; systemctl is-active secrets', 3, 'inactive'],
    ['systemctl status -n 0 secrets', 3, /Active: inactive \(dead\)$/],
    ['sudo systemctl reload secrets', 1, 'secrets.service is not active, cannot reload.'],
    ['sudo systemctl mask secrets; sudo systemctl start secrets', 1, /is masked/],
    [
      'sudo systemctl unmask secrets; sudo systemctl disable secrets; systemctl is-enabled secrets',
      1,
      'disabled',
    ],
    [
      'sudo systemctl enable --now secrets; systemctl show -p SubState --value secrets',
      0,
      'running',
    ],
    [`echo $(($(${COUNT_STARTS}) - $(cat /tmp/starts)))`, 0, '1'],
    ['journalctl -u secrets -n 3 | wc -l', 0, '3'],
    [
      'sudo systemctl kill -s KILL secrets; systemctl status -n 0 secrets; sudo systemctl stop secrets',
      0,
      /activating \(auto-restart\) \(Result: signal\)$/,
    ],
    ['systemctl is-failed secrets', 1, 'inactive'],
    [
      'sudo systemctl reload-or-restart secrets; service secrets status | grep Active',
      0,
      /running/,
    ],
  ]))

test('a start fails when the server refuses its configuration, and at the start limit', () =>
  expectOn('vault-3', [
    [`echo '{' | sudo tee -a ${names.paths.config} > /dev/null`, 0],
    ['sudo systemctl restart secrets', 1, /^Job for secrets.service failed/],
    // That was the third start within a minute.
    [`sudo sed -i '$s/{$//' ${names.paths.config}; sudo systemctl start secrets`, 1, /failed/],
    ['systemctl status -n 3 secrets | grep -c "systemd.*repeated too quickly"', 0, '1'],
    ['systemctl is-active secrets', 3, 'failed'],
    ['sudo systemctl reset-failed; sudo systemctl start secrets', 0],
  ]))

test('set-property sets and lifts the memory limit', () =>
  expectOn('vault-3', [
    ['sudo systemctl set-property secrets MemoryMax=2G', 0],
    ['systemctl show -p MemoryMax --value secrets', 0, '2147483648'],
    ['sudo systemctl set-property secrets MemoryMax=infinity', 0],
    ['systemctl show -p MemoryMax --value secrets', 0, 'infinity'],
  ]))

test('another unit has a state of its own', () =>
  expectOn('vault-3', [
    [
      'sudo systemctl stop node_exporter; systemctl is-active node_exporter secrets',
      0,
      'inactive\nactive',
    ],
    ['sudo service node_exporter start; systemctl is-active node_exporter', 0, 'active'],
  ]))

test('HAProxy keeps running when a reload finds a wrong configuration', () =>
  expectOn('lb', [
    ['echo nonsense | sudo tee -a /etc/haproxy/haproxy.cfg > /dev/null', 0],
    ['sudo systemctl reload haproxy', 1, /failed/],
    ['systemctl is-active haproxy', 0, 'active'],
    ['sudo systemctl restart haproxy', 1, /failed/],
    [`sudo sed -i '$d' /etc/haproxy/haproxy.cfg; sudo systemctl start haproxy`, 0],
    ['sudo systemctl reload haproxy', 0],
  ]))

test('docker exec passes only what its options say, and has files of its own', () =>
  expectOn('vault-3', [
    ['A=1 B=2 docker exec -e B -e "C=3 4" kv sh -c \'echo $A-$B-$C\'', 0, '-2-3 4'],
    ['echo text | docker exec kv cat', 0],
    ['echo text | docker compose -f /tmp/compose.yaml exec -T server cat', 0, 'text'],
    ['echo text | docker exec -it kv cat', 1, 'the input device is not a TTY'],
    ['docker exec -t kv echo a | wc -c', 0, '3'],
    ['docker exec -u vault -w /tmp kv sh -c "id -un; pwd"', 0, 'vault\n/tmp'],
    ['echo data > /tmp/a; docker exec kv cat /tmp/a', 1, /No such file/],
    ['docker cp /tmp/a kv:/tmp/b && docker cp kv:/tmp/b /tmp/c && cat /tmp/c', 0, 'data'],
    ['docker cp kv:/tmp/none /tmp/c', 1, /No such file/],
    ['docker exec $(docker ps -qf name=kv) vault status | grep -c Sealed', 0, '1'],
    ['docker stop kv; docker exec kv true', 1, /is not running/],
    ["docker ps --format '{{.Names}}'; docker inspect -f '{{.State.Status}}' kv", 0, 'exited'],
    ['docker compose -f /tmp/compose.yaml down server; docker start kv', 1, /No such container/],
    ['docker compose -f /tmp/compose.yaml start server', 1, /No such container/],
    [
      'docker compose -f /tmp/compose.yaml up -d server; docker exec kv cat /tmp/b',
      1,
      /No such file/,
    ],
  ]))

test('another Compose file is also refused if a variable names it', () =>
  expect(
    expectOn('vault-3', [['COMPOSE_FILE=/other.yaml docker compose up -d', 0]]),
  ).rejects.toThrow('and not /other.yaml'))

const THIRD = `'module.kv.aws_instance.node[2]'`
const STATES = `aws ec2 describe-instances --output text --query 'Reservations[].Instances[].State.Name'`

test('terraform destroys and provisions hosts, and EC2 shows them', () =>
  expectOn('operator', [
    ['terraform plan -detailed-exitcode', 0, /^No changes/],
    [`echo no | terraform destroy -target ${THIRD}`, 1, /cancelled/],
    [
      `terraform plan -no-color -out=old -replace=${THIRD}`,
      0,
      /1 to add, 0 to change, 1 to destroy/,
    ],
    [
      `terraform apply -destroy -target ${THIRD} < <(yes yes)`,
      0,
      /0 added, 0 changed, 1 destroyed/,
    ],
    [STATES, 0, 'running\trunning\tterminated'],
    ['terraform apply old', 1, /stale/],
    ['terraform plan -out=new -detailed-exitcode', 2, /node\[2\] will be created/],
    ['terraform -chdir=/tmp apply new', 1, /Failed to load/],
    ['terraform apply new', 0, /1 added, 0 changed, 0 destroyed/],
    [STATES, 0, 'running\trunning\trunning'],
  ]))

test('an instance that is terminated cannot be started', () =>
  expectOn('operator', [
    [
      `id=$(aws ec2 describe-instances --filters 'Name=tag:Name,Values=*-3' | jq -r '.Reservations[].Instances[].InstanceId')`,
      0,
    ],
    [
      'ssh -n vault-3 sudo systemctl disable secrets; aws ec2 reboot-instances --instance-ids $id',
      0,
    ],
    ['ssh -n vault-3 systemctl is-active secrets', 3, 'inactive'],
    ['aws ec2 terminate-instances --instance-ids $id', 0, /terminated/],
    ['aws ec2 start-instances --instance-ids $id', 254, /IncorrectInstanceState/],
  ]))

test('the built-in runbook replaces a host by the address of the site', async () => {
  const output = await runBlock(
    '. ~/runbook/start.sh; terraform apply -auto-approve $(check plan-options vault-3)',
  )
  expect(output).toContain('1 added')
})

test('a call that only the run can refuse ends the procedure, though it ignores failures', async () => {
  const running = runBlock('unit=nginx\nuntil ssh -n vault-1 systemctl stop $unit; do :; done')
  await expect(running).rejects.toThrow(WrongInput)
  expect(events.filter((event) => event.type === 'error')).toMatchObject([
    {
      blame: 'input',
      message: expect.stringContaining('procedure.md:7: '),
      hint: expect.stringContaining('node_exporter, nginx'),
    },
  ])
})
