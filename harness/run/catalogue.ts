import { existsSync, readdirSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { basename, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import closestMatch from 'fastest-levenshtein'
import { messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { checkScenario } from './check-scenario.ts'
import type { Scenario, Suite } from './scenario.ts'

const FOLDER = join(import.meta.dirname, '../../scenarios')

// A scenario in anybody's own folder can import { scenario, kill, … } from 'vault-drill'.
const LIBRARY = new URL('../index.ts', import.meta.url).href
registerHooks({
  resolve: (name, context, next) =>
    name === 'vault-drill' ? { url: LIBRARY, shortCircuit: true } : next(name, context),
})

export type Catalogue = {
  readonly scenarios: ReadonlyMap<string, Scenario>
  /** Names of those that are not from this repository. */
  readonly userScenarios: readonly string[]
  /** Files that could not be read. */
  readonly broken: readonly { readonly file: string; readonly why: string }[]
}

/**
 * Reads the scenarios of this repository and of further files. A file exports one scenario as its
 * default, named after the file, or several by name: `kms-outage:refused`.
 */
export async function readCatalogue(more: readonly string[] = []): Promise<Catalogue> {
  const own = readdirSync(FOLDER).filter((file) => /\.scenario\.[jt]s$/.test(file))
  const builtIn = own.map((file) => join(FOLDER, file))
  const paths = [...builtIn, ...more.map((file) => resolve(file))]
  const scenarios = new Map<string, Scenario>()
  const userScenarios: string[] = []
  const broken: { file: string; why: string }[] = []
  for (const file of new Set(paths)) {
    const base = basename(file).replace(/(\.scenario)?\.[jt]s$/, '')
    try {
      if (!existsSync(file)) throw new Error('there is no such file')
      const { default: value } = await import(pathToFileURL(file).href)
      const exported: Readonly<Record<string, unknown>> = isScenario(value)
        ? { [base]: value }
        : Object.fromEntries(
            Object.entries(value ?? {}).map(([name, each]) => [`${base}:${name}`, each]),
          )
      const named = Object.entries(exported)
      if (named.length === 0 || !named.every(([, each]) => isScenario(each))) {
        throw new Error('it exports no scenario as its default')
      }
      for (const [name, each] of named) {
        checkScenario(name, each)
        if (scenarios.has(name)) {
          throw new Error(`there is another scenario "${name}"; give this file another name`)
        }
        scenarios.set(name, each as Scenario)
        if (!builtIn.includes(file)) userScenarios.push(name)
      }
    } catch (error) {
      broken.push({ file, why: `${lineIn(file, error)}${messageOf(error)}` })
    }
  }
  return { scenarios, userScenarios, broken }
}

/** `line 3: `, where the stack of an error leads through the file. */
function lineIn(file: string, error: unknown): string {
  const names = [file, pathToFileURL(file).href].map((name) => RegExp.escape(name))
  const place = new RegExp(`(?:${names.join('|')}):(\\d+)`)
  const [, line] = place.exec((error as Error | undefined)?.stack ?? '') ?? []
  return line === undefined ? '' : `line ${line}: `
}

const isScenario = (value: unknown): boolean =>
  typeof (value as Partial<Scenario> | undefined)?.title === 'string'

/**
 * Names of scenarios: `leader-crash`, `kms-outage` for all of its file, or those of a suite.
 * @throws {WrongInput} for a name that is not there
 */
export function select(
  { scenarios }: Catalogue,
  { names, suite }: { readonly names: readonly string[]; readonly suite?: Suite | undefined },
): readonly string[] {
  const all = [...scenarios.keys()]
  const ofSuite =
    suite === undefined ? [] : all.filter((name) => scenarios.get(name)?.suites?.includes(suite))
  const named = names.flatMap((name) => {
    const found = all.filter((each) => each === name || each.startsWith(`${name}:`))
    if (found.length === 0) throw unknownScenario(name, all)
    return found
  })
  return [...new Set([...ofSuite, ...named])]
}

function unknownScenario(name: string, known: readonly string[]): WrongInput {
  const near = closestMatch.closest(name, [...known])
  const isNear = closestMatch.distance(name, near) <= Math.max(2, name.length / 3)
  const advice = isNear ? `; did you mean "${near}"?` : '; ./drill list shows all'
  return new WrongInput(`there is no scenario "${name}"${advice}`)
}
