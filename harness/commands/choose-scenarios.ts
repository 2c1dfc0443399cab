import { basename, resolve } from 'node:path'
import chalk from 'chalk'
import type { Target } from '../cluster/target.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { whyNoTls } from '../project/network.ts'
import {
  describeMissingStore,
  findContradictions,
  loadProject,
  type Project,
  siteNamesOf,
  withObjectivesOf,
} from '../project/project.ts'
import type { RunHeader } from '../record/run-header.ts'
import { type Catalogue, readCatalogue, select } from '../run/catalogue.ts'
import { missingOn } from '../run/needs.ts'
import { readProcedures } from '../run/procedures.ts'
import type { Scenario } from '../run/scenario.ts'
import { checkAlertEntries, whyScenarioDoesNotFit } from '../run/scenario-fit.ts'
import { readUserInputs, type Setup, setupOf, type UserInputs } from '../run/user-inputs.ts'
import { runbookOf, type UserRunbook } from '../runbook/user-runbook.ts'
import { TARGETS, targetNamed } from '../targets/index.ts'
import type { Options } from './run-options.ts'

export type Wanted = {
  readonly project: Project
  readonly setup: Setup
  readonly catalogue: Catalogue
  /** The default one where nothing is named. */
  readonly suite: string | undefined
  /** Names of the scenarios of all shards. */
  readonly all: readonly string[]
  /** Those that are of this shard. */
  readonly chosen: readonly string[]
  /** Those of the selection that the target cannot run. */
  readonly unsupported: Unsupported
  readonly userInputs: UserInputs
}

type Unsupported = NonNullable<RunHeader['unsupported']>

/**
 * Reads what the command line names.
 * @throws {WrongInput} for a mistake in the project or its files, and when a wanted scenario cannot be
 *   read. For a suite that is any scenario: without one of them it would look complete.
 */
export async function readWanted(names: readonly string[], options: Options): Promise<Wanted> {
  const target = targetNamed(options.on)
  const project = withObjectivesOf(target.name, loadProject(options.project))
  for (const line of findContradictions(project)) warnOnce(line)
  const missingStore = describeMissingStore(project)
  if (missingStore !== undefined) warnOnce(missingStore)
  const setup = setupOf(project, options)
  const { alerts, ...inputs } = readUserInputs(setup)
  const suite = options.suite ?? (names.length === 0 ? 'smoke' : undefined)
  const files = filesIn(names)
  const catalogue = await readCatalogue(files, project, target)
  const lines = catalogue.broken.map(({ file, why }) => {
    return `${chalk.yellow('not readable')} ${file}: ${why}`
  })
  const isWanted = catalogue.broken.some(({ file }) => files.some((name) => resolve(name) === file))
  if (isWanted || (suite !== undefined && lines.length > 0)) throw new WrongInput(lines.join('\n'))
  for (const line of lines) process.stderr.write(`${line}\n`)
  const [part, parts] = options.shard
  const selected = select(catalogue, { names: names.map(withoutPath), suite })
  const runbook = runbookOf(project)
  const { fitting, unsupported } = onThisTarget(target, selected, catalogue, runbook, names)
  const here = onThisSite(fitting, catalogue, project)
  if (alerts) checkAlertEntries(project, [...catalogue.scenarios.keys()], alerts)
  const all = thatFit(here, catalogue, project, { ...inputs, alerts }, names)
  const chosen = all.filter((_, i) => i % parts === part - 1)
  if (chosen.length === 0) {
    throw new WrongInput(`more shards than scenarios: use at most --shard N/${all.length}`)
  }
  if ((target.nodes ?? project.server.nodes) !== (project.server.nodes ?? target.nodes)) {
    warnOnce(
      `${project.placeOf(['server', 'nodes'])}: in ${target.title}, the cluster has ${target.nodes} nodes`,
    )
  }
  const scenarios = chosen.flatMap((name) => catalogue.scenarios.get(name) ?? [])
  const userInputs = {
    ...inputs,
    ...(scenarios.some(({ cluster }) => cluster?.monitoring) && { alerts }),
  }
  for (const scenario of scenarios) readProcedures(scenario, runbook, target.operator)
  return { project, setup, catalogue, suite, all, chosen, unsupported, userInputs }
}

/** `explore` plans many runs in one process. */
const warned = new Set<string>()

function warnOnce(line: string): void {
  if (!warned.has(line)) process.stderr.write(`${chalk.yellow('warning')} ${line}\n`)
  warned.add(line)
}

/**
 * Leaves out the scenarios that the target cannot run, and names what it lacks for them.
 * @throws {WrongInput} when the user has named one of them, or none is left
 */
function onThisTarget(
  target: Target,
  chosen: readonly string[],
  { scenarios }: Catalogue,
  runbook: UserRunbook,
  named: readonly string[],
): { readonly fitting: readonly string[]; readonly unsupported: Unsupported } {
  const missingFor = (name: string, on = target) =>
    missingOn(on, scenarios.get(name) as Scenario, runbook)
  const byMissing = Map.groupBy(chosen, (name) => missingFor(name))
  const fitting = byMissing.get(undefined) ?? []
  const unsupported: Unsupported[number][] = []
  for (const [missing, names] of byMissing) {
    if (missing === undefined) continue
    const refused = names.filter((name) => fitting.length === 0 || named.includes(name))
    const lacks = `${target.title} lacks ${missing}`
    if (refused.length > 0) {
      const other = TARGETS.find((each) => refused.every((name) => !missingFor(name, each)))
      const wayOut = other ? `. Run it with --on ${other.name}` : ''
      throw new WrongInput(`${refused.join(', ')} cannot run: ${lacks}${wayOut}`)
    }
    process.stdout.write(`Left out, because ${lacks}: ${names.join(', ')}\n`)
    unsupported.push({ lacks, scenarios: names })
  }
  return { fitting, unsupported }
}

/**
 * Leaves out scenarios that cannot run with the project's seal or files, each with its reason.
 * @throws {WrongInput} when the user has named one of them, or none is left
 */
function thatFit(
  chosen: readonly string[],
  { scenarios }: Catalogue,
  project: Project,
  inputs: UserInputs,
  named: readonly string[],
): readonly string[] {
  const misfits = chosen.flatMap((name) => {
    const why = whyScenarioDoesNotFit(name, scenarios.get(name) as Scenario, project, inputs)
    return why === undefined ? [] : { name, says: `${name} ${why}` }
  })
  const fitting = chosen.filter((name) => !misfits.some((misfit) => misfit.name === name))
  const refused = misfits.filter(({ name }) => fitting.length === 0 || named.includes(name))
  if (refused.length > 0) throw new WrongInput(refused.map(({ says }) => says).join('\n'))
  for (const { says } of misfits) process.stdout.write(`Left out: ${says}\n`)
  return fitting
}

/** Names those that need TLS where the site has none, and leaves them out. */
function onThisSite(
  names: readonly string[],
  { scenarios }: Catalogue,
  project: Project,
): readonly string[] {
  const lacking = whyNoTls(siteNamesOf(project))
  const leftOut = names.filter((name) => scenarios.get(name)?.needsTls)
  if (lacking === undefined || leftOut.length === 0) return names
  const says = `these need TLS, and ${lacking}: ${leftOut.join(', ')}`
  if (leftOut.length === names.length) throw new WrongInput(says)
  process.stdout.write(`Left out, because ${says}\n`)
  return names.filter((name) => !leftOut.includes(name))
}

/** A user's scenarios are named by their file: `my.scenario.ts`, `my.scenario.ts:one`. */
export const filesIn = (names: readonly string[]): readonly string[] =>
  names.flatMap((name) => /^.*\.[jt]s(?=:|$)/.exec(name) ?? [])

/** `my:one` */
const withoutPath = (name: string): string =>
  basename(name).replace(/(\.scenario)?\.[jt]s(?=:|$)/, '')
