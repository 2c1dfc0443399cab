import { appendFileSync, cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { Command, Option } from 'commander'
import { inferSettingsFromBackups } from '../backup/describe-cluster.ts'
import { detectConfigSettings } from '../cluster/vault/config-findings.ts'
import { listMissedLimitWarnings } from '../drill/plan/missed-limits.ts'
import { planReplacements } from '../drill/plan/replacements.ts'
import { planScenarios } from '../drill/plan/resolve-plan.ts'
import {
  chooseSandboxSeal,
  findOpenbaoFile,
  findSandboxSeal,
  resolveSystem,
  type System,
} from '../drill/plan/system.ts'
import { withProgress } from '../lib/progress.ts'
import { readFile, readUserText, scanUserFile } from '../lib/read-file.ts'
import { replaceUserText } from '../lib/replace-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { parseYaml, readYamlValues } from '../lib/yaml.ts'
import { PROJECT_FILE } from '../project/file-names.ts'
import {
  formatProjectFile,
  type ImpliedSetting,
  type InitialSettings,
  REQUIRED_KEYS,
  whyInvalid,
} from '../project/init.ts'
import { findContradictions, loadProject, type Project } from '../project/project.ts'
import { readConfigFile } from '../project/user-config.ts'
import { provideRunbook } from '../runbook/built-in.ts'
import { resolveRunbook } from '../runbook/user-runbook.ts'
import { inferSettingsFromValues } from '../sandbox/targets.ts'
import type { Product } from '../spec/product.ts'
import { assumeRelease, printWeaknesses } from './check-system.ts'
import { chooseScenarios } from './choose-scenarios.ts'
import { CI_FILES, type CiSystem, writeCiJob } from './ci/write-job.ts'
import { copyScenario, planScenarioCopy } from './copy-scenario.ts'
import { addLocationOptions, type LocationFlags, readAccess } from './location-options.ts'
import { print } from './print.ts'
import { parseCount } from './run-options.ts'

type Options = LocationFlags & {
  readonly backups?: string
  readonly rto?: string
  readonly rpo?: string
  readonly failover?: string
  readonly backupEvery?: string
  readonly vaultConfig?: string
  readonly helmValues?: string
  readonly runbook?: true
  readonly scenario?: string
  readonly ci?: CiSystem
  readonly shards?: number
}

const SCHEMA = join(import.meta.dirname, '../../vault-drill.schema.json')
const COPY = 'runbook/'

/** `init`: writes a project file, and on request a copy of the built-in runbook or of a scenario. */
export const initCommand = (): Command =>
  addLocationOptions(
    new Command('init')
      .description(`Writes ${PROJECT_FILE} into the working directory. It overwrites nothing.`)
      .option('--rto <duration>', 'recovery time objective, such as 10min', duration('--rto'))
      .option('--rpo <duration>', 'recovery point objective, such as 15min', duration('--rpo'))
      .option('--failover <duration>', 'limit for a leader failover', duration('--failover'))
      .option('--backup-every <duration>', 'time between two backups', duration('--backup-every'))
      .option(
        '--backups <location>',
        'take settings from your newest snapshot; needs no key shares',
      )
      .option('--vault-config <file>', 'take settings from your server configuration')
      .option('--helm-values <file>', 'take settings from your values of the Helm chart')
      .option('--runbook', `copy the built-in runbook to ${COPY}, also into an existing project`)
      .option('--scenario <name>', 'copy a built-in scenario to scenarios/, to edit it')
      .addOption(
        new Option('--ci <system>', 'write a job that runs and signs the nightly suite').choices(
          Object.keys(CI_FILES),
        ),
      )
      .option('--shards <n>', 'spread that job over several runners', parseCount(20)),
  ).action(init)

const duration = (option: string) => (text: string) => {
  const why = whyInvalid('backups.every', text)
  if (why !== undefined) throw new WrongInput(`${option} ${text}: ${why}`)
  return text
}

async function init({ runbook, scenario, ci, shards, ...options }: Options): Promise<void> {
  if (shards && !ci) throw new WrongInput('--shards needs --ci')
  if (
    !options.backups &&
    (options.endpoint ?? options.identityFd ?? options.passphraseFd) !== undefined
  ) {
    throw new WrongInput('--endpoint, --identity-fd and --passphrase-fd need --backups')
  }
  if (runbook && existsSync(COPY)) {
    throw new WrongInput(
      `${COPY} exists already. To use it, set runbook.folder in ${PROJECT_FILE}; for a new copy, move it away`,
    )
  }
  const copy = scenario === undefined ? undefined : await planScenarioCopy(scenario)
  if (!existsSync(PROJECT_FILE)) await writeProject(options)
  else if (!(runbook || copy || ci) || Object.keys(options).length > 0)
    throw new WrongInput(`${PROJECT_FILE} exists already. Edit it, or run init in another folder`)
  if (runbook) addRunbook()
  const ignored = existsSync('.gitignore') ? scanUserFile('.gitignore') : ''
  if (!/^\/?reports\b/m.test(ignored)) appendFileSync('.gitignore', `${ignored && '\n'}reports/\n`)
  const project = loadProject(PROJECT_FILE)
  const contradictions = findContradictions(project)
  for (const each of contradictions) print(`warning: ${each}`)
  if (ci) print(await writeCiJob(ci, project, shards))
  if (copy) copyScenario(copy)
  if (ci || copy) return
  const on = project.targets.kubernetes?.values ? 'kubernetes' : undefined
  const { refusal, missedLimits = [] } = await planFirstScenario(project, on)
  for (const each of refusal ? [refusal] : missedLimits) print(`warning: ${each}`)
  print(`\nNext${refusal || contradictions.length > 0 ? ', after you have corrected that' : ''}:
  vault-drill run ${FIRST_SCENARIO}${on ? ` --on ${on}` : ''}    # destroy a test cluster, restore it, and measure RTO and RPO
  vault-drill report --open`)
}

const FIRST_SCENARIO = 'full-restore'

/** Plans the scenario that `init` proposes. Returns why `run` would refuse it, or why it will fail. */
async function planFirstScenario(
  project: Project,
  on: string | undefined,
): Promise<{ refusal?: string; missedLimits?: readonly string[] }> {
  try {
    const system = resolveSystem(project, { on })
    const { chosen } = await chooseScenarios(system, [FIRST_SCENARIO], { shard: [1, 1] })
    const [plan] = planScenarios(chosen, system, [assumeRelease(system)], 'any')
    const scenario = chosen.get(FIRST_SCENARIO)
    if (plan === undefined || scenario === undefined) return {}
    if (plan.mistake !== undefined) return { refusal: plan.mistake }
    return { missedLimits: listMissedLimitWarnings(scenario, plan, system.runbook) }
  } catch (error) {
    if (error instanceof WrongInput) return { refusal: error.message }
    throw error
  }
}

async function writeProject({ vaultConfig, helmValues, ...options }: Options) {
  const ofConfig = takeFrom(vaultConfig, 'server.config', (file) =>
    detectConfigSettings(readConfigFile(file)),
  )
  const ofValues = takeFrom(helmValues, 'targets.kubernetes.values', (file) =>
    readFile(file, inferSettingsFromValues),
  )
  const ofBackups = await takeFromBackups(options)
  const sources = [
    [vaultConfig, ofConfig],
    [helmValues, ofValues],
    [options.backups, ofBackups],
  ] as const
  for (const key of ['server.product', 'server.seal', 'server.nodes']) {
    const [first, ...others] = sources.filter(([, settings]) => settings[key])
    const other = others.find(([, settings]) => settings[key] !== first?.[1][key])
    if (!first || !other) continue
    throw new WrongInput(
      `${key} is ${first[1][key]} in ${first[0]}, but ${other[1][key]} in ${other[0]}. Correct or leave out the source that is wrong. If they describe different clusters, run init in a separate folder for each cluster`,
    )
  }
  const stated = { ...ofConfig, ...ofValues, ...ofBackups }
  const settings: InitialSettings = {
    ...stated,
    'server.product': stated['server.product'] ?? guessProduct([vaultConfig, helmValues]),
    'objectives.rto': options.rto,
    'objectives.rpo': options.rpo,
    'objectives.failover': options.failover,
    'backups.every': options.backupEvery ?? ofBackups['backups.every'],
  }
  // The project file has no value for a seal that the sandbox lacks.
  const written = {
    ...settings,
    ...(hasStandIn(settings['server.seal']) && { 'server.seal': undefined }),
  }
  // Only the path of an installation in the project is the same on every machine.
  const schema = /^(\.\.\/)?node_modules\/.*/.exec(relative('.', SCHEMA))?.[0]
  writeFileSync(PROJECT_FILE, formatProjectFile(written, schema), { flag: 'wx' })
  try {
    const project = loadProject(PROJECT_FILE)
    if (vaultConfig) await checkServers(resolveSystem(project))
    if (helmValues) await checkServers(resolveSystem(project, { on: 'kubernetes' }))
  } catch (error) {
    rmSync(PROJECT_FILE)
    throw error
  }
  print(`Wrote ${PROJECT_FILE}.`)
  if (options.backups) {
    print(
      'Review it: anyone who can write your backups can forge these facts, and "snapshot test" trusts server.version with your keys.',
    )
  }
  for (const key of REQUIRED_KEYS.filter((each) => settings[each] === undefined)) {
    print(`${key} is an example: replace it with yours.`)
  }
  for (const [key, effect] of Object.entries(IF_UNSET)) {
    if (settings[key] === undefined) print(`Set ${key}: without it, ${effect}.`)
  }
}

/** Returns `openbao` for the files that `run` refuses to test on Vault without being told to. */
function guessProduct(files: readonly (string | undefined)[]): Product | undefined {
  const file = findOpenbaoFile(files)
  if (file === undefined) return undefined
  print(`${file} mentions OpenBao, so server.product is openbao. If you run Vault, change it.`)
  return 'openbao'
}

const hasStandIn = (seal: InitialSettings[string]): boolean =>
  seal !== undefined && chooseSandboxSeal(String(seal)) !== seal

/**
 * Prints the weaknesses of the servers' files.
 * @throws {WrongInput} for a mistake in those files, which the plan of every scenario refuses
 */
async function checkServers(system: System): Promise<void> {
  planReplacements(system.cluster, assumeRelease(system), system)
  await printWeaknesses(system)
}

/** The facts that `init` asks for unless a file or an option states them. */
const IF_UNSET = {
  'server.product': 'drills assume Vault',
  'server.version': 'drills use the pinned release',
  'server.nodes': 'drills assume three nodes',
  'server.seal': 'drills assume AWS KMS',
  'backups.every': 'the RPO of a drill is unknown, and a restore is INCONCLUSIVE',
}

/**
 * Infers project settings from a server config or Helm values. Prints and returns the valid ones.
 * @param pathKey the project key that is set to the file's path
 * @throws {WrongInput} if no sandbox can run the cluster that the file describes
 */
function takeFrom(
  file: string | undefined,
  pathKey: string,
  inferSettings: (file: string) => readonly ImpliedSetting[],
): InitialSettings {
  if (file === undefined) return {}
  const implied = inferSettings(file)
  const path = relative('.', resolve(file))
  const nodes = implied.find(({ key }) => key === 'server.nodes')
  const why = nodes && whyInvalid(nodes.key, nodes.value)
  if (why) {
    throw new WrongInput(
      `${file}: a drill cannot run ${nodes.value} nodes (counted from ${nodes.from}), only 1, 3 or 5. Change the number of nodes in a copy of the file, and run init with that copy`,
    )
  }
  return { ...takeValid(file, implied), [pathKey]: path.startsWith('..') ? file : path }
}

async function takeFromBackups({ backups, ...flags }: Options): Promise<InitialSettings> {
  if (backups === undefined) return {}
  const infer = () => inferSettingsFromBackups(backups, readAccess(backups, flags))
  const { name, isOneFile, settings } = await withProgress('Read the backups', infer)
  const location = { 'backups.location': backups, 'backups.endpoint': flags.endpoint }
  return { ...takeValid(name, settings), ...(!isOneFile && location) }
}

/** Prints the settings that a file implies, and returns the valid settings. */
function takeValid(file: string, implied: readonly ImpliedSetting[]): InitialSettings {
  const taken: Record<string, string | number> = {}
  print(`From ${file}:`)
  for (const { key, value, from } of implied) {
    if (key in taken) continue
    const setting = `${key}: ${value} (${from})`
    const isReplaced = key === 'server.seal' && hasStandIn(value)
    const why = key.includes('.') && !isReplaced ? whyInvalid(key, value) : undefined
    if (why === undefined) taken[key] = value
    const note = isReplaced ? ": the sandbox's KMS stands in for it, so drills do not test it" : ''
    print(why ? `  not taken: ${setting}: ${why}` : `  ${setting}${note}`)
  }
  return taken
}

/** Matches an empty `runbook:` section, with the commented example that `init` wrote. */
const EMPTY_SECTION = /^runbook: *(?:\n|$)(?: +# folder: .*\n)?/m

/** Writes the built-in runbook for the project's site, and returns what it has assumed. */
function copyRunbook() {
  // The project file may still name the folder of an earlier copy.
  mkdirSync(COPY)
  try {
    const project = loadProject(PROJECT_FILE)
    const on = project.targets.kubernetes?.values ? 'kubernetes' : undefined
    const site = {
      platform: on ?? 'systemd',
      seal: findSandboxSeal(project, on) ?? 'awskms',
    } as const
    cpSync(provideRunbook({ ...resolveRunbook(project), ...site }), COPY, { recursive: true })
    return site
  } catch (error) {
    rmSync(COPY, { recursive: true })
    throw error
  }
}

/** Adds `runbook.folder` to the project file, unless the file already has runbook settings. */
function addRunbook(): void {
  const { platform, seal } = copyRunbook()
  const text = readUserText(PROJECT_FILE)
  const section = `runbook:\n  folder: ${COPY}\n`
  const edited = EMPTY_SECTION.test(text)
    ? text.replace(EMPTY_SECTION, section)
    : `${text}\n${section}`
  print(`Copied the built-in runbook to ${COPY}, for ${platform} and the ${seal} seal.`)
  print(`It is an example. Read what ${COPY}README.md assumes, adapt the copy, and drill it.`)
  if (readYamlValues(text)[0]?.runbook || parseYaml(edited)[0].errors.length > 0) {
    print(`To use it, set "runbook.folder: ${COPY}" in ${PROJECT_FILE}.`)
    return
  }
  replaceUserText(PROJECT_FILE, edited)
  print(`${PROJECT_FILE} now uses ${COPY}.`)
}
