import { basename, resolve } from 'node:path'
import chalk from 'chalk'
import { WrongInput } from '../lib/wrong-input.ts'
import { whyNoTls } from '../project/network.ts'
import {
  describeMissingStore,
  findContradictions,
  loadProject,
  type Project,
  siteNamesOf,
} from '../project/project.ts'
import { type Catalogue, readCatalogue, select } from '../run/catalogue.ts'
import { readProcedures } from '../run/procedures.ts'
import type { Scenario } from '../run/scenario.ts'
import { checkAlertEntries, whyScenarioDoesNotFit } from '../run/scenario-fit.ts'
import { readUserInputs, type Setup, setupOf, type UserInputs } from '../run/user-inputs.ts'
import { runbookOf } from '../runbook/user-runbook.ts'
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
  readonly userInputs: UserInputs
}

/**
 * Reads what the command line names.
 * @throws {WrongInput} for a mistake in the project or its files, and when a wanted scenario cannot be
 *   read. For a suite that is any scenario: without one of them it would look complete.
 */
export async function readWanted(names: readonly string[], options: Options): Promise<Wanted> {
  const project = loadProject(options.project)
  for (const line of findContradictions(project)) warnOnce(line)
  const missingStore = describeMissingStore(project)
  if (missingStore !== undefined) warnOnce(missingStore)
  const setup = setupOf(project, options)
  const { alerts, ...inputs } = readUserInputs(setup)
  const suite = options.suite ?? (names.length === 0 ? 'smoke' : undefined)
  const files = filesIn(names)
  const catalogue = await readCatalogue(files, project)
  const lines = catalogue.broken.map(({ file, why }) => {
    return `${chalk.yellow('not readable')} ${file}: ${why}`
  })
  const isWanted = catalogue.broken.some(({ file }) => files.some((name) => resolve(name) === file))
  if (isWanted || (suite !== undefined && lines.length > 0)) throw new WrongInput(lines.join('\n'))
  for (const line of lines) process.stderr.write(`${line}\n`)
  const [part, parts] = options.shard
  const selected = select(catalogue, { names: names.map(withoutPath), suite })
  const here = onThisSite(onThisTarget(selected, catalogue, options.on), catalogue, project)
  if (alerts) checkAlertEntries(project, [...catalogue.scenarios.keys()], alerts)
  const all = thatFit(here, catalogue, project, { ...inputs, alerts }, names)
  const chosen = all.filter((_, i) => i % parts === part - 1)
  if (chosen.length === 0) {
    throw new WrongInput(`more shards than scenarios: use at most --shard N/${all.length}`)
  }
  if (options.on !== undefined && project.server.nodes === 5) {
    warnOnce(`${project.placeOf(['server', 'nodes'])}: in Kubernetes, the cluster has 3 nodes`)
  }
  const scenarios = chosen.flatMap((name) => catalogue.scenarios.get(name) ?? [])
  const userInputs = {
    ...inputs,
    ...(scenarios.some(({ cluster }) => cluster?.monitoring) && { alerts }),
  }
  const runbook = runbookOf(project)
  for (const scenario of scenarios) readProcedures(scenario, runbook)
  return { project, setup, catalogue, suite, all, chosen, userInputs }
}

/** `explore` plans many runs in one process. */
const warned = new Set<string>()

function warnOnce(line: string): void {
  if (!warned.has(line)) process.stderr.write(`${chalk.yellow('warning')} ${line}\n`)
  warned.add(line)
}

/** Names those that need another kind of cluster, and leaves them out. */
function onThisTarget(
  names: readonly string[],
  { scenarios }: Catalogue,
  on: Options['on'],
): readonly string[] {
  const elsewhere = names.filter((name) => scenarios.get(name)?.on !== on)
  if (elsewhere.length === 0) return names
  const [says, wayOut] =
    on === undefined
      ? ['these run only in Kubernetes', 'Add --on kubernetes']
      : [
          'these do not run in Kubernetes',
          'Leave out --on kubernetes, or choose --suite kubernetes',
        ]
  const notHere = `${says}: ${elsewhere.join(', ')}`
  if (elsewhere.length === names.length) throw new WrongInput(`${notHere}. ${wayOut}`)
  process.stdout.write(`${notHere}\n`)
  return names.filter((name) => !elsewhere.includes(name))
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
