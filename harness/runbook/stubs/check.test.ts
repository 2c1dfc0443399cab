import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { readOptions } from '../../cluster/stubs/options.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { readSince } from '../../sandbox/docker/stubs/journalctl.ts'
import { readIsolation } from '../../sandbox/docker/stubs/nft.ts'
import { STUBS } from '../../sandbox/docker/stubs/table.ts'
import { DEFAULT_NAMES, type SiteNames } from '../../spec/site-names.ts'
import { readProcedure } from '../procedure.ts'
import { checkStubCalls } from './check.ts'

const folder = mkdtempSync(join(tmpdir(), 'drill-stubs-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** The message for a procedure whose commands begin on line 6. Empty: it may run. */
function check(
  commands: string,
  site: Partial<SiteNames> = {},
  host?: string,
  user?: string,
): string {
  const path = join(folder, 'fix.md')
  const block = `\`\`\`sh\n${commands}\n\`\`\``.replaceAll(/^/gm, '   ')
  writeFileSync(path, `# Fix\n## Before you start\n## Procedure\n1. Step\n${block}\n`)
  const procedure = readProcedure(path)
  const steps = procedure.steps.map((step) => ({ ...step, host, user }))
  try {
    checkStubCalls({ ...procedure, steps }, { ...DEFAULT_NAMES, ...site }, STUBS)
    return ''
  } catch (error) {
    if (error instanceof WrongInput) return error.message
    throw error
  }
}

const onNode = (commands: string, site?: Partial<SiteNames>) => check(commands, site, 'vault-1')
const SUBSTITUTION = 'substitutions:'

describe('nft', () => {
  const table = (rule: string) =>
    `create table inet vault_temporary_61000 { flags owner; }; add chain inet vault_temporary_61000 output { type filter hook output priority raw; ${rule}; }\n`

  test("changes no other rules on the operator's host", () => {
    expect(check('sudo nft flush ruleset')).toContain('installs only the table')
    expect(onNode('sudo nft flush ruleset')).toBe('')
  })

  test('accepts a table that filters one group', () => {
    const { commands } = readIsolation(table('meta skgid 61000 tcp dport 1 accept'))
    expect(commands).toContain('meta skgid 61000 tcp dport 1 accept')
  })

  test.each(['drop', 'meta skgid 0 drop', 'meta skgid 61000 dup to 10.0.0.1'])(
    'refuses the rule "%s"',
    (rule) => expect(() => readIsolation(table(rule))).toThrow('installs only the table'),
  )
})

describe('the check finds a call', () => {
  test.each([
    ['behind ssh and sudo', 'ssh -n vault-1 sudo -n systemctl stop nginx'],
    ['on a host that only the run knows', 'ssh "$node" "cd /; systemctl stop nginx"'],
    ['in bash -c', `ssh vault-1 "sudo bash -ec 'true && systemctl stop nginx'"`],
    ['behind timeout and env', 'timeout -k 1 5 env A=1 ssh vault-1 /bin/systemctl stop nginx'],
    ['in a command substitution', 'state=$(ssh vault-1 systemctl is-active nginx || true)'],
    ['in a here-document', 'ssh vault-1 sudo bash -s <<EOF\nsystemctl stop nginx\nEOF'],
    ['in the input of a login shell', "ssh vault-1 <<< 'service nginx stop'"],
    ['in a function', 'stop() { ssh vault-1 systemctl stop nginx; stop; }; stop'],
    ['in the arguments of a function', 'on() { ssh -n "$@"; }; on vault-1 systemctl stop nginx'],
  ])('%s', (_, commands) => {
    expect(check(commands)).toMatch(/fix\.md:6: .*"nginx".*\n.*\nsite:\n {2}other-units: \[nginx\]/)
  })

  test.each(['. ~/runbook/stop.sh', 'source ./stop.sh'])(
    'in a sourced file, with its own line: %s',
    (command) => {
      writeFileSync(join(folder, 'stop.sh'), '#!/bin/bash\n\nssh vault-1 systemctl stop nginx\n')
      expect(check(command)).toContain('stop.sh:3: ')
    },
  )

  test('on each line', () => {
    const message = onNode('systemctl edit vault\ntrue\njournalctl -fu vault')
    expect(message.match(/fix\.md:\d+/g)).toEqual(['fix.md:6', 'fix.md:8'])
    expect(message).toContain('"journalctl -fu vault": COMMAND')
  })
})

test.each([
  ['a unit in a variable', 'ssh vault-1 systemctl restart "$unit"'],
  ['a function that nothing calls', 'unused() { docker run vault; }'],
  ['a function with the name of a stub', 'terraform() { :; }; terraform import'],
  ['a search for a program', 'command -v docker'],
  ['a text', 'echo systemctl edit vault'],
  ['the unit of the load balancer', 'ssh lb sudo systemctl reload haproxy'],
  ['a prompt with its answer', 'echo yes | terraform apply'],
  ["a search for a process of the operator's host", 'pkill vault'],
])('the check accepts %s', (_, commands) => {
  expect(check(commands)).toBe('')
})

test.each(['systemctl restart vault', 'systemctl daemon-reload', 'journalctl -xe'])(
  "%s needs a node, not the operator's host",
  (command) => {
    expect(check(command)).toContain('runbook:\n  procedures:\n    fix:\n      hosts: down')
    expect(onNode(command)).toBe('')
  },
)

describe('the project declares', () => {
  const container = { name: 'kv', service: 'server' }
  test.each<readonly [string, string, Partial<SiteNames>]>([
    ['systemctl start secrets.service', 'write "unit: secrets"', { unit: 'secrets' }],
    ['journalctl -u nginx', 'other-units: [nginx]', { otherUnits: ['nginx'] }],
    ['docker restart kv', 'container: kv', { container }],
    ['docker compose start server', 'container: server', { container }],
    ['podman exec -i -e A=1 -u vault kv vault status -format=json', 'container: kv', { container }],
    [
      "terraform taint 'module.kv.aws_instance.node[2]'",
      "terraform-address: 'module.kv.aws_instance.node[{index}]'",
      { terraformAddress: 'module.kv.aws_instance.node[{index}]' },
    ],
  ])('what %s needs', (command, line, site) => {
    expect(onNode(command)).toContain(line)
    expect(onNode(command, site)).toBe('')
  })

  test.each([
    ['systemctl start vault', { unit: 'secrets' }, 'no unit "vault"'],
    ['docker stop vault', { container }, 'container is "kv"'],
    ['docker compose stop kv', { container }, 'service is "server"'],
    ['docker compose up -d', { container }, 'compose-file: PATH'],
    ['docker compose -f a.yml up -d server', { container }, 'compose-file: PATH'],
    ['docker cp a.snap vault:/tmp', { container }, 'container is "kv"'],
  ])('other names, so %s is refused', (command, site, why) => {
    expect(onNode(command, site)).toContain(why)
  })
})

test.each([
  ['systemctl --no-pager -l status vault', 'systemctl --user status vault'],
  ['systemctl kill -s HUP vault', 'systemctl kill -s STOP vault'],
  ['systemctl show -p ActiveState --value vault', 'systemctl show -p MainPID vault'],
  ['systemctl enable --now vault', 'systemctl reboot'],
  ['service vault reload', 'service vault kill'],
  ['journalctl -xeu vault --since "5 min ago"', 'journalctl -u vault --since noon'],
  ['journalctl -u vault -n50 -o cat', 'journalctl -u vault -p err'],
  ['docker logs --tail 5 vault', 'docker logs -f vault'],
  ['docker compose down', 'docker compose down -v'],
  ['docker-compose up -d', 'docker-compose up'],
  ["docker inspect -f '{{.State.Running}}' vault", "docker inspect -f '{{.Mounts}}' vault"],
  ['docker exec -it vault vault status', 'docker exec -it vault /bin/sh'],
  ['docker ps -qf name=vault', 'docker run vault'],
  ['docker compose -f a.yml stop', 'docker compose -p proxy stop'],
  ['docker compose restart -t 5', 'docker compose --env-file test.env restart'],
  ['systemctl start --no-block vault', 'systemctl stop --no-block vault'],
  ['apt-get -o DPkg::Lock::Timeout=60 update', 'apt-get -o APT::Get::Simulate=1 update'],
  ['terraform plan -var region=us-west-2', 'terraform plan -var nodes=0'],
  ['terraform plan -lock=false', 'terraform plan -var-file=staging.tfvars'],
  ['terraform init -reconfigure', 'terraform init -backend-config=staging.hcl'],
  ['terraform -chdir=x plan -target aws_instance.vault', 'terraform -chdir=dns plan'],
  ['terraform -chdir=x apply saved', 'terraform apply -destroy saved'],
  ['echo yes | terraform apply', 'echo yes | terraform apply -input=false'],
  ['terraform apply --auto-approve', 'terraform apply'],
  ['terraform destroy -auto-approve', 'terraform destroy'],
  ['terraform state list', 'terraform state rm x'],
  ['terraform init -upgrade', 'terraform output -raw address'],
  ['terraform plan -target aws_instance.vault', 'terraform plan -target aws_s3_bucket.backups'],
  ['terraform apply saved.plan', 'terraform workspace select prod'],
  [
    'aws --region us-east-1 ec2 describe-instances',
    'aws --region eu-west-1 ec2 describe-instances',
  ],
  [
    'aws ec2 describe-instances --filters "Name=tag:Name,Values=v*" Name=instance-state-name,Values=running',
    'aws ec2 describe-instances --filters "Name=tag:Role,Values=v*"',
  ],
  ['aws ec2 reboot-instances --instance-ids $id', 'aws ec2 stop-instances --instance-ids $id'],
  [
    'aws ec2 wait instance-running --instance-ids $id',
    'aws ec2 start-instances --instance-ids i-0a',
  ],
  ['aws --profile ec2 s3 ls', 'aws autoscaling set-desired-capacity'],
  ['apt-get -qq install -y vault=2.0.1-1', 'apt install -y jq'],
  ['pgrep sleep', 'kill -HUP $(pidof vault)'],
])('%s is on the lists, and %s needs a substitution', (known, unknown) => {
  const site = { container: { name: 'vault', service: 'vault', composeFile: 'a.yml' } }
  expect(onNode(known, site)).toBe('')
  expect(onNode(unknown, site)).toContain(SUBSTITUTION)
})

test.each([
  [['-qn5', 'a'], { quiet: [''], lines: ['5'] }, ['a']],
  [['a', '--lines=5', '-n', '-6'], { lines: ['5', '-6'] }, ['a']],
  [['--lines', '5', '--', '-q'], { lines: ['5'] }, ['-q']],
])('the options of %j are read as getopt does', (args, options, operands) => {
  const list = { quiet: '-q', lines: '-n --lines=' }
  expect(readOptions('x', args, list)).toEqual({ options, operands })
})

test.each([
  ['10 minutes ago', '2026-10-02T13:50:00Z'],
  ['-2h', '2026-10-02T12:00:00Z'],
  ['yesterday', '2026-10-01T00:00:00Z'],
  ['2026-10-02 13:05', '2026-10-02T13:05:00Z'],
])('--since %s is %s', (word, time) => {
  expect(readSince(word, Date.parse('2026-10-02T14:00:00Z'))).toBe(Date.parse(time))
})

test.each([
  ['vault-1', 'vault', /^$/],
  ['vault-1', 'svc', /runs as svc.*user: svc/s],
  [undefined, 'root', /^$/],
  [undefined, 'vault', /"su vault" runs on a node/],
])('on the node %s, a step in a shell of %s gets the answer %s', (host, user, message) => {
  expect(check('id', {}, host, user)).toMatch(message)
})
