import { basename, resolve } from 'node:path'
import chalk from 'chalk'
import type { Target } from '../cluster/target.ts'
import { splitIntoShards } from '../drill/durations.ts'
import { type Catalogue, readCatalogue, select } from '../drill/plan/catalogue.ts'
import { nodeCountOf } from '../drill/plan/cluster-size.ts'
import { readProcedures } from '../drill/plan/procedures.ts'
import {
  checkAlertEntries,
  explainMisfit,
  findMisfit,
  type Subject,
} from '../drill/plan/scenario-fit.ts'
import { readUserInputs, type Setup, setupOf, type UserInputs } from '../drill/plan/user-inputs.ts'
import type { Scenario } from '../drill/scenario.ts'
import { count } from '../lib/count.ts'
import { say } from '../lib/say.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import {
  describeMissingStore,
  findContradictions,
  loadProject,
  type Project,
  withObjectivesOf,
} from '../project/project.ts'
import { runbookOf } from '../runbook/user-runbook.ts'
import { amountsOf } from '../sandbox/synthetic/count.ts'
import { targetNamed } from '../sandbox/targets.ts'
import type { Amounts } from '../verdict/record/amounts.ts'
import type { Product } from '../verdict/record/plan.ts'
import type { NotApplicable } from '../verdict/record/run-header.ts'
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
  /** Those of the selection that are left out, by reason. */
  readonly notApplicable: readonly NotApplicable[]
  readonly userInputs: UserInputs
  /** The project's `data`. Missing: it has none, or the cluster is the user's own. */
  readonly amounts?: Amounts | undefined
}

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
  const place = { project, target, setup, inputs: readUserInputs(setup) }
  const wanted = await chooseScenarios(place, names, options)
  return { ...wanted, amounts: options.data ?? (await amountsOf(project)) }
}

/** Chooses the scenarios of the command line for a target. @throws {WrongInput} as {@link readWanted} */
export async function chooseScenarios(
  place: Pick<Wanted, 'project' | 'setup'> & {
    readonly target: Target
    readonly inputs: UserInputs
  },
  names: readonly string[],
  options: Options,
): Promise<Wanted> {
  const { project, target, setup } = place
  const { alerts, ...inputs } = place.inputs
  const suite = options.suite ?? (names.length === 0 ? 'smoke' : undefined)
  const files = filesIn(names)
  const catalogue = await readCatalogue(files, project, target, options.durations)
  const lines = catalogue.broken.map(({ file, why }) => {
    return `${chalk.yellow('not readable')} ${file}: ${why}`
  })
  const isWanted = catalogue.broken.some(({ file }) => files.some((name) => resolve(name) === file))
  if (isWanted || (suite !== undefined && lines.length > 0)) throw new WrongInput(lines.join('\n'))
  for (const line of lines) say(line)
  const [part, parts] = options.shard
  const selected = select(catalogue, { names: names.map(withoutPath), suite })
  const runbook = runbookOf(project)
  if (alerts) checkAlertEntries(project, [...catalogue.scenarios.keys()], alerts)
  const subject = { ...inputs, alerts, project }
  const { all, notApplicable } = thatApply(selected, catalogue, subject, names)
  const toSplit = new Map(all.map((name) => [name, catalogue.scenarios.get(name) as Scenario]))
  const chosen = splitIntoShards(toSplit, parts, targetNamed(setup.on).cores)[part - 1] ?? []
  if (chosen.length === 0) {
    throw new WrongInput(`more shards than scenarios: use at most --shard N/${all.length}`)
  }
  const nodes = nodeCountOf(project, inputs)
  if (nodes !== (project.server.nodes ?? nodes)) {
    const place = project.placeOf(['server', 'nodes'])
    warnOnce(`${place}: in ${target.title}, the cluster has ${count(nodes, 'node')}`)
  }
  const scenarios = chosen.flatMap((name) => catalogue.scenarios.get(name) ?? [])
  const userInputs = {
    ...inputs,
    ...(scenarios.some(({ cluster }) => cluster?.monitoring) && { alerts }),
  }
  for (const scenario of scenarios) readProcedures(scenario, runbook, target.operator)
  return { project, setup, catalogue, suite, all, chosen, notApplicable, userInputs }
}

/** `explore` plans many runs in one process. */
const warned = new Set<string>()

function warnOnce(line: string): void {
  if (!warned.has(line)) say(`${chalk.yellow('warning')} ${line}`)
  warned.add(line)
}

/**
 * Leaves out the scenarios that are for other products.
 * @throws {WrongInput} when the user has named one of them, or none is left
 */
export function forProducts(
  wanted: Wanted,
  products: readonly Product[],
  named: readonly string[],
): Wanted {
  const { project, userInputs, catalogue } = wanted
  const subject = { ...userInputs, project, products }
  const { all, notApplicable } = thatApply(wanted.all, catalogue, subject, named)
  return {
    ...wanted,
    all,
    chosen: thatApply(wanted.chosen, catalogue, subject, named).all,
    notApplicable: [...wanted.notApplicable, ...notApplicable],
  }
}

/**
 * Separates the scenarios that apply from the others, which are grouped by reason.
 * @throws {WrongInput} when the user has named one that does not apply, or none is left
 */
function thatApply(
  names: readonly string[],
  { scenarios }: Catalogue,
  subject: Subject,
  named: readonly string[],
): Pick<Wanted, 'all' | 'notApplicable'> {
  const misfits = names.flatMap((name) => {
    const misfit = findMisfit(name, scenarios.get(name) as Scenario, subject)
    return misfit === undefined ? [] : { name, ...misfit }
  })
  const all = names.filter((name) => !misfits.some((misfit) => misfit.name === name))
  const byReason = (some: typeof misfits) =>
    [...Map.groupBy(some, ({ why }) => why)].map(([why, same]) => {
      return { why, wayOut: same[0]?.wayOut, scenarios: same.map(({ name }) => name) }
    })
  const refused = misfits.filter(
    ({ name }) => all.length === 0 || named.map(withoutPath).includes(name),
  )
  if (refused.length > 0) {
    const lines = byReason(refused).map((each) => explainMisfit(each.scenarios, each))
    throw new WrongInput(lines.join('\n'))
  }
  return { all, notApplicable: byReason(misfits).map(({ wayOut: _, ...group }) => group) }
}

/** A user's scenarios are named by their file: `my.scenario.ts`, `my.scenario.ts:one`. */
export const filesIn = (names: readonly string[]): readonly string[] =>
  names.flatMap((name) => /^.*\.[jt]s(?=:|$)/.exec(name) ?? [])

/** `my:one` */
const withoutPath = (name: string): string =>
  basename(name).replace(/(\.scenario)?\.[jt]s(?=:|$)/, '')
