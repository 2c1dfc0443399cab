import { existsSync, readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Target } from '../../cluster/target.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { findSimilarNames } from '../../lib/nearest.ts'
import { AS_WRITTEN, readUserText } from '../../lib/read-file.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { isNamed } from '../../project/objectives.ts'
import { DEFAULT_PROJECT, type Project } from '../../project/project.ts'
import { listObjectives, type Scenario, suites } from '../scenario/scenario.ts'
import { readDurations } from './durations.ts'
import { importScenario, isScenario } from './import-scenario.ts'

const FOLDER = join(import.meta.dirname, '../../../scenarios')

export type Catalogue = {
  readonly scenarios: ReadonlyMap<string, Scenario>
  /** The built-in suites and those of the project, with the names of their scenarios. */
  readonly suites: ReadonlyMap<
    string,
    { readonly description: string; readonly scenarios: readonly string[] }
  >
  /** Names of the scenarios that are not built in. */
  readonly userScenarios: readonly string[]
  /** Files that could not be read. */
  readonly broken: readonly { readonly file: string; readonly why: string }[]
}

/**
 * Reads the built-in scenarios, those of the project, and further files. A file exports one scenario
 * as its default, named after the file, or several by name: `kms-outage:refused`.
 * @throws {WrongInput} when the project names a scenario that does not exist
 */
export async function readCatalogue(
  more: readonly string[] = [],
  project = DEFAULT_PROJECT,
  target?: Target,
): Promise<Catalogue> {
  const findDuration = readDurations(target?.name)
  const files = readdirSync(FOLDER).filter((file) => /\.scenario\.[jt]s$/.test(file))
  const builtIn = files.map((file) => join(FOLDER, file))
  const paths = [...builtIn, ...[...project.scenarios, ...more].map((file) => resolve(file))]
  const scenarios = new Map<string, Scenario>()
  const userScenarios: string[] = []
  const broken: { file: string; why: string }[] = []
  for (const file of new Set(paths)) {
    const base = getFileStem(file)
    try {
      if (!existsSync(file)) throw new Error('there is no such file')
      // Node would replace invalid bytes in silence, and take UTF-16 for a syntax error.
      if (!builtIn.includes(file)) readUserText(file, AS_WRITTEN)
      const value = await importScenario(file)
      const named: [string, unknown][] = isScenario(value)
        ? [[base, value]]
        : Object.entries(value ?? {}).map(([name, each]) => [`${base}:${name}`, each])
      if (named.length === 0 || !named.every(([, each]) => isScenario(each))) {
        throw new Error(
          'the file exports no scenario as its default; write: export default scenario(TITLE, { … })',
        )
      }
      for (const [name, each] of named) {
        if (scenarios.has(name)) {
          throw new Error(`there is another scenario "${name}"; give this file another name`)
        }
        const scenario = each as Scenario
        const takesMs = findDuration(name)
        scenarios.set(name, { ...scenario, file, ...(takesMs && { takesMs }) })
        if (!builtIn.includes(file)) userScenarios.push(name)
      }
    } catch (error) {
      const place = new RegExp(`^${RegExp.escape(file)}:\\d+: `)
      const message = getErrorMessage(error).replace(place, '')
      broken.push({ file, why: `${formatErrorLine(file, error)}${message}` })
    }
  }
  const found = { scenarios, userScenarios, broken }
  checkNames(project, found)
  checkEntries(project, scenarios)
  return { ...found, suites: buildSuites(found, project, target) }
}

type Found = Omit<Catalogue, 'suites'>

export const getFileStem = (file: string): string =>
  basename(file).replace(/(\.scenario)?\.[jt]s$/, '')

/** Rejects unknown scenario names in the project file, which would otherwise be ignored. */
function checkNames(project: Project, { scenarios, broken }: Found): void {
  const lists = [
    ...Object.entries(project.suites).map(([suite, names]) => ({ keys: ['suites', suite], names })),
    ...Object.entries(project.applications).map(([name, { scenarios: names = [] }]) => {
      return { keys: ['applications', name, 'scenarios'], names }
    }),
    ...project.objectives.overrides.map(({ scenarios: names = [] }, i) => {
      return { keys: ['objectives', 'overrides', i, 'scenarios'], names }
    }),
  ]
  for (const { keys, names } of lists) {
    for (const [i, name] of names.entries()) {
      // If the scenario's file is unreadable, that error is reported instead.
      const isBroken = broken.some(({ file }) => isNamed(name, getFileStem(file)))
      if (isBroken || expandName(name, scenarios).length > 0) continue
      throw new WrongInput(`${project.citeKey([...keys, i])}: ${describeUnknown(name, scenarios)}`)
    }
  }
}

/** Rejects an alert or latency limit for a scenario that does not measure it. */
function checkEntries({ objectives, citeKey }: Project, scenarios: Catalogue['scenarios']): void {
  for (const [i, entry] of objectives.overrides.entries()) {
    for (const name of entry.scenarios ?? []) {
      const named = expandName(name, scenarios).flatMap((each) => scenarios.get(each) ?? [])
      if (named.length === 0) continue // its file is unreadable
      const refuse = (key: string, why: string): never => {
        const place = citeKey(['objectives', 'overrides', i, key])
        throw new WrongInput(`${place}: "${name}" ${why}, so this limit would never be checked`)
      }
      const hasAlert = named.some((each) =>
        listObjectives(each).some(({ kind }) => kind === 'alert'),
      )
      if (entry.alert && !hasAlert) refuse('alert', 'waits for no alert')
      if (entry.latency && !named.some(({ load }) => load)) refuse('latency', 'has no k6 load')
    }
  }
}

const expandName = (name: string, scenarios: Catalogue['scenarios']): readonly string[] =>
  [...scenarios.keys()].filter((each) => isNamed(each, name))

function buildSuites({ scenarios, userScenarios }: Found, project: Project, target?: Target) {
  const builtIn = Object.entries(suites).map(([suite, description]) => {
    const members = [...scenarios].filter(([name, each]) => {
      const labels = userScenarios.includes(name)
        ? each.suites
        : listTargetSuites(target, name, each)
      return labels?.some((label) => label === suite)
    })
    return [suite, { description, scenarios: members.map(([name]) => name) }] as const
  })
  const ofProject = Object.entries(project.suites).map(([suite, names]) => {
    const members = names.flatMap((name) => expandName(name, scenarios))
    return [suite, { description: `from ${project.file}`, scenarios: members }] as const
  })
  return new Map<string, { description: string; scenarios: string[] }>([...builtIn, ...ofProject])
}

/** Returns the suites of a built-in scenario. A target may have its own `nightly` list. */
function listTargetSuites(target: Target | undefined, name: string, { suites = [] }: Scenario) {
  if (target?.nightly === undefined) return suites
  const scheduled = target.nightly.includes(name) ? 'nightly' : 'weekly'
  return suites.map((suite) => (suite === 'nightly' || suite === 'weekly' ? scheduled : suite))
}

/** Returns a prefix such as `line 3: ` if the error's stack trace mentions the file. */
function formatErrorLine(file: string, error: unknown): string {
  const names = [file, pathToFileURL(file).href].map((name) => RegExp.escape(name))
  const place = new RegExp(`(?:${names.join('|')}):(\\d+)`)
  const [, line] = place.exec((error as Error | undefined)?.stack ?? '') ?? []
  return line === undefined ? '' : `line ${line}: `
}

/**
 * Expands a suite and names into scenario names. A file name selects all scenarios of that file.
 * @throws {WrongInput} for an unknown scenario or suite
 */
export function select(
  { scenarios, suites }: Pick<Catalogue, 'scenarios' | 'suites'>,
  { names, suite }: { readonly names: readonly string[]; readonly suite?: string | undefined },
): readonly string[] {
  const ofSuite = suite === undefined ? [] : suites.get(suite)?.scenarios
  if (ofSuite === undefined) {
    throw new WrongInput(
      `there is no suite "${suite}"; the suites are: ${[...suites.keys()].join(', ')}`,
    )
  }
  const named = names.flatMap((name) => {
    const found = expandName(name, scenarios)
    if (found.length > 0) return found
    if (suites.has(name))
      throw new WrongInput(
        `"${name}" is a suite, not a scenario; use vault-drill run --suite ${name}`,
      )
    throw new WrongInput(describeUnknown(name, scenarios))
  })
  return [...new Set([...ofSuite, ...named])]
}

/** Finds the scenarios whose keywords, name or title contain every word, best match first. */
export function search(text: string, scenarios: Catalogue['scenarios']): readonly string[] {
  const words = text.toLowerCase().split(/[\s:-]+/)
  const matches = (within: string) => words.every((word) => within.toLowerCase().includes(word))
  const ranked = [...scenarios].map(([name, { title, keywords = [] }]) => {
    const texts = [keywords.join(' '), name, `${name} ${title} ${keywords.join(' ')}`]
    return { name, rank: texts.findIndex(matches) }
  })
  return ranked
    .filter(({ rank }) => rank >= 0)
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ name }) => name)
}

const MAX_SUGGESTIONS = 6

function describeUnknown(name: string, scenarios: Catalogue['scenarios']): string {
  const names = [...scenarios.keys()].flatMap((each) => [each.replace(/:.*/, ''), each])
  const found = search(name, scenarios)
  const near = found.length > 0 ? found : findSimilarNames(name, [...new Set(names)])
  const unknown = `there is no scenario "${name}"`
  if (near.length === 0) return `${unknown}; vault-drill list shows all`
  if (near.length === 1) return `${unknown}; did you mean "${near[0]}"?`
  const shown = near.slice(0, MAX_SUGGESTIONS)
  const width = Math.max(...shown.map(({ length }) => length))
  const lines = shown.map((each) =>
    `  ${each.padEnd(width)}  ${scenarios.get(each)?.title ?? ''}`.trimEnd(),
  )
  const more =
    found.length > shown.length ? [`  All ${found.length}: vault-drill list ${name}`] : []
  return [`${unknown}; did you mean one of these?`, ...lines, ...more].join('\n')
}
