import chalk from 'chalk'
import { Command } from 'commander'
import { FAULTS } from '../drill/faults/catalogue.ts'
import { type Catalogue, readCatalogue, search } from '../drill/plan/catalogue.ts'
import { findSkipReason } from '../drill/plan/skip-reasons.ts'
import { resolveSystem, type System } from '../drill/plan/system.ts'
import type { Scenario } from '../drill/scenario/scenario.ts'
import { align, wrap } from '../lib/columns.ts'
import { say } from '../lib/say.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import { print } from './print.ts'
import { ON, PROJECT } from './run-options.ts'

export const listCommand = (): Command =>
  new Command('list')
    .description('list scenarios and suites, or faults')
    .argument('[text...]', 'only entries with these words in their name, title or keywords')
    .option('--faults', 'list faults, with their targets and settings')
    .addOption(ON)
    .addOption(PROJECT)
    .action(async (words: readonly string[], options: Options) => {
      if (options.faults) listFaults(words.join(' '))
      else await listScenarios(words.join(' '), options)
    })

type Options = {
  readonly on?: string
  readonly faults?: true
  readonly project?: string
}

const COLUMNS = 100

/** The headings of the list, each with its scenario files. */
const GROUPS = {
  'Several incidents': 'bad-day',
  Failover:
    'leader-crash leader-hangs step-down standby-loss balancer-lost host-lost pod-deleted drain',
  'Node and quorum loss': 'node-replacement quorum-loss disk-full out-of-memory service-manager',
  'Operator mistakes': 'second-init data-file-locked node-id-changed incident',
  'Snapshots and restore':
    'full-restore namespace-lost kubernetes-lost old-backup damaged-backup deleted-secrets',
  'Much data': 'large',
  Applications: 'applications',
  'Region failover': 'region',
  'Network partitions and degradation': 'network',
  'Reads at standbys (OpenBao)': 'standby-reads',
  'Seal, KMS and certificates': 'kms-outage manual-unseal seal transit certificate',
  'Audit devices': 'audit-blocked',
  Upgrades: 'upgrade',
  'Runbook procedures': 'runbook',
  'Load and SLO': 'load-slo',
  Alerts: 'monitoring',
}
const [OTHER, PROJECT_GROUP] = ['Other', 'Scenarios of this project']
const HEADINGS = [...Object.keys(GROUPS), OTHER, PROJECT_GROUP]

async function listScenarios(text: string, options: Options): Promise<void> {
  const system = resolveSystem(loadProject(options.project), options)
  const catalogue = await readCatalogue([], system.project, system.target)
  const { scenarios, suites, broken } = catalogue
  for (const { file, why } of broken) say(`${chalk.yellow('not readable')} ${file}: ${why}`)
  const found = search(text, scenarios)
  const rows = [...scenarios.keys()]
    .filter((name) => found.includes(name))
    .map((name) => buildScenarioRow(name, catalogue, system))
  if (rows.length === 0)
    throw new WrongInput(`no scenario matches "${text}"; vault-drill list shows all`)
  for (const heading of HEADINGS) {
    const group = rows.filter((row) => row.group === heading)
    if (group.length > 0) print(chalk.bold(heading), ...describeGroup(group), '')
  }
  if (text !== '') return
  const about = [...suites].map(([name, { description, scenarios }]) => {
    return [`  ${chalk.cyan(name)}`, String(scenarios.length).padStart(3), description]
  })
  print(chalk.bold('Suites, with their number of scenarios'), ...align(about))
}

function buildScenarioRow(name: string, catalogue: Catalogue, system: System) {
  const { scenarios, userScenarios } = catalogue
  const { product } = system.project.server
  const scenario = scenarios.get(name) as Scenario
  const { title, takesMs } = scenario
  const [file = ''] = name.split(':')
  const [topic = OTHER] =
    Object.entries(GROUPS).find(([, files]) => files.split(' ').includes(file)) ?? []
  return {
    name,
    title,
    takesMs,
    group: userScenarios.includes(name) ? PROJECT_GROUP : topic,
    notApplicable: findSkipReason(name, scenario, system, product && { servers: [{ product }] }),
  }
}

function describeGroup(rows: readonly ReturnType<typeof buildScenarioRow>[]): readonly string[] {
  const nameWidth = Math.max(...rows.map(({ name }) => name.length))
  return rows.flatMap(({ name, title, takesMs, notApplicable }) => {
    const duration = (takesMs === undefined ? '' : formatRoughly(takesMs)).padStart(6)
    const indent = `  ${name.padEnd(nameWidth)}  ${duration}  `.length
    const width = Math.max(COLUMNS - indent, 20)
    const { why, hint } = notApplicable ?? {}
    const needs = why ? wrap(`Not applicable: ${why}${hint ? `. ${hint}` : ''}`, width) : []
    const [first, ...rest] = [...wrap(title, width), ...needs.map((line) => chalk.yellow(line))]
    return [
      `  ${chalk.cyan(name.padEnd(nameWidth))}  ${chalk.dim(duration)}  ${first}`,
      ...rest.map((line) => `${' '.repeat(indent)}${line}`),
    ]
  })
}

/** Formats a duration such as `40 s` or `3 min`. */
const formatRoughly = (ms: number): string =>
  ms < 60_000 ? formatMs(ms) : `${Math.round(ms / 60_000)} min`

function listFaults(text: string) {
  const faults = FAULTS.filter(({ name, description }) =>
    `${name} ${description}`.toLowerCase().includes(text.toLowerCase()),
  )
  if (faults.length === 0) throw new WrongInput(`no fault matches "${text}"`)
  for (const { name, description, selectors, settings = {}, needs = [] } of faults) {
    const details = [
      `${description}${needs.length > 0 ? ` (needs ${needs.join(', ')})` : ''}`,
      ...Object.entries(settings).map(
        ([key, { default: value, description, choices }]) =>
          `--set ${key}=${value}  ${description}${choices ? `: ${choices.join(', ')}` : ''}`,
      ),
    ]
    const lines = details.flatMap((each) => wrap(each, COLUMNS - 4)).map((line) => `    ${line}`)
    print(`${chalk.cyan(name)} ${selectors.join(' | ')}`, ...lines)
  }
}
