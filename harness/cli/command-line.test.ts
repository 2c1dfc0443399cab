import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { listLoaded } from '../../tests/support/loaded-modules.ts'
import { loadProgram } from './command-line.ts'
import { formatCommandPath } from './strict.ts'

const withSubcommands = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(withSubcommands),
]
const commands = withSubcommands(await loadProgram())
const drill = (line: string) => callDrill(line.split(' '))

test.each(commands.map(formatCommandPath))(
  'the help of %s has examples that exist',
  async (path) => {
    const { stdout, status } = await callDrill([...path.split(' ').slice(1), '--help'])
    expect(status).toBe(0)
    expect(stdout.match(/^Examples:$/gm)).toHaveLength(1)
    expect(stdout.split('\n').filter((line) => line.length > 100)).toEqual([])
    const examples = stdout.split('Examples:')[1]?.match(/(?<=^ {2})vault-drill [^#\n]*/gm) ?? []
    expect(examples).not.toEqual([])
    for (const example of examples) {
      const command = commands.findLast((each) =>
        `${example} `.startsWith(`${formatCommandPath(each)} `),
      )
      expect(command?.commands, example).toEqual([])
      const known = command?.options.map(({ long }) => long)
      for (const flag of example.match(/(?<= )--[\w-]+/g) ?? []) expect(known).toContain(flag)
    }
  },
)

test("the first help has headings and the field's terms, and no command for contributors", async () => {
  const { stdout } = await drill('help')
  expect(stdout).toMatch(/Disaster recovery testing.*RTO.*RPO.*^Sandbox:$/ms)
  expect(stdout).not.toMatch(/^ {2}(test|images) /m)
})

test('the first help loads no command, and only the packages that print it', () => {
  const { stdout, modules, packages } = listLoaded(['--help'])
  expect(stdout).toMatch(/^ {2}history +show trends/m)
  expect(modules.filter((module) => module.startsWith('cli/')).sort()).toEqual([
    'cli/command-line.ts',
    'cli/examples.ts',
    'cli/strict.ts',
  ])
  expect(modules.length).toBeLessThan(40)
  expect(packages.filter((name) => !/^(chalk|commander|fast)/.test(name))).toEqual([])
})

test.each([
  ['history', /^(sandbox|runbook|backup|watch)\//],
  ['report', /^(sandbox|runbook)\//],
  ['evidence verify', /^(sandbox|runbook)\//],
  ['snapshot inspect', /^(sandbox|runner|report|evidence)\//],
  ['list', /^(evidence|watch|drill\/(session|suite))\//],
  ['status', /^(evidence|watch|drill\/(session|suite))\//],
])('%s loads none of the modules %s', (line, foreign) => {
  const { stdout, modules, packages } = listLoaded([...line.split(' '), '--help'])
  expect(stdout).toContain(`Usage: vault-drill ${line}`)
  expect(modules.filter((module) => foreign.test(module))).toEqual([])
  expect(packages.filter((name) => /^(@aws|dockerode|testcontainers|axios)/.test(name))).toEqual([])
})

/** What a Vault operator tried first, without reading anything. */
test.each<[line: string, status: number, output: RegExp]>([
  ['run failover --dry-run', 64, /leader-crash|region:failover/],
  ['run snapshot-restore --dry-run', 64, /full-restore/],
  ['run partition --dry-run', 64, /network:/],
  ['run split-brain --dry-run', 64, /network:/],
  ['run unseal --dry-run', 64, /manual-unseal/],
  ['run leader-crash --dry-run', 0, /incident: kill leader/],
  ['run full-restore --rto 10min', 64, /objectives\.rto .*"--limit rto=10min"/],
  ['run full-restore --limit rto=10min --dry-run', 0, /RTO +limit 10 min/],
  ['run full-restore --limit rpo=45min --dry-run', 0, /RPO +limit 45 min/],
  ['list snapshot', 0, /^ {2}full-restore /m],
  ['restore', 64, /"vault-drill snapshot test" or "vault-drill run full-restore"/],
])('the guess "%s" works, or names the right command', async (line, status, output) => {
  const called = await drill(line)
  expect(called.stdout + called.stderr).toMatch(output)
  expect(called.status).toBe(status)
})

test.each([
  ['rnu', 'unknown command "rnu". Did you mean "vault-drill run"'],
  ['sign reports/latest', 'Did you mean "vault-drill evidence sign"?'],
  ['snapshot verify a.snap', 'Did you mean "vault-drill snapshot inspect"?'],
  ['evidence reprot', 'Did you mean "vault-drill evidence report"?'],
  ['constructor', 'unknown command "constructor". See vault-drill --help'],
  ['run --dry', 'unknown option --dry. Did you mean "--dry-run"?'],
  ['run --version 2.0.1', 'Did you mean "--vault-version"?'],
  ['run --runbook team/', 'Set runbook.folder in vault-drill.yaml'],
  ['run --config=vault.hcl', 'Set server.config in vault-drill.yaml'],
  ['up --nodes 5', 'Set server.nodes in vault-drill.yaml'],
  ['snapshot test --config vault.hcl', '"--vault-config"'],
  ['report --to all', 'Did you mean "--out"?'],
  ['down --everything', 'unknown option --everything. See vault-drill down --help'],
  ['inject kill', 'needs a target, as in "vault-drill inject kill leader'],
  ['run --on staging', 'vault-drill watch CLUSTER'],
  ['list zebra', 'no scenario matches "zebra"'],
])('"%s" is refused with the way out', async (line, advice) => {
  expect(await drill(line)).toEqual({
    status: 64,
    stdout: '',
    stderr: expect.stringContaining(advice),
  })
})
