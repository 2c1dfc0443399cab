/** What a Vitest configuration imports from 'vault-drill/vitest-plugin'. */

import { globSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import type { Plugin, TestProjectInlineConfiguration } from 'vitest/config'
import { parseCLI } from 'vitest/node'
import type { StartOptions } from './drill/library/start.ts'
import { locateModule } from './lib/module-path.ts'

export type ScenariosOptions = Omit<StartOptions, 'signal' | 'monitoring'> & {
  /** Glob patterns, relative to Vitest's root. The default finds every `NAME.scenario.ts`. */
  readonly include?: readonly string[]
}

const PROJECT = 'scenarios'
const BUILT_IN = join(import.meta.dirname, '../scenarios')
const SCENARIO_FILE = /\.scenario\.[jt]s$/
/** Scenarios measure time, so no other test may run beside them. Groups run one at a time. */
const OWN_GROUP = 1000

/**
 * Adds the Vitest project `scenarios`, in which each scenario is a test. A built-in scenario file
 * is included only if the command line names it: `vitest run leader-crash`.
 * @example
 * export default defineConfig({ plugins: [scenarios()] })
 */
export function scenarios(options: ScenariosOptions = {}): Plugin {
  let isAdded = false
  return {
    name: 'vault-drill',
    // Vitest applies `--project` before a plugin can inject a project.
    config({ test }) {
      const isAlone = String(readCommandLine().options.project) === PROJECT
      if (!isAlone && test?.projects === undefined) return undefined
      isAdded = true
      return { test: { projects: [defineProject(options)] } }
    },
    // If the user has no list of projects, a new list would hide their tests.
    async configureVitest({ injectTestProjects }) {
      if (!isAdded) await injectTestProjects(defineProject(options))
    },
  }
}

const readCommandLine = () =>
  parseCLI(['vitest', ...process.argv.slice(2)], { allowUnknownOptions: true })

const defineProject = (options: ScenariosOptions): TestProjectInlineConfiguration => ({
  extends: false,
  plugins: [replaceByTests(options)],
  test: {
    name: PROJECT,
    fileParallelism: false,
    sequence: { groupOrder: OWN_GROUP },
    exclude: [], // the built-in scenarios are in node_modules
    // Node loads the harness and the scenarios itself, as in a run.
    server: { deps: { inline: [SCENARIO_FILE], external: [/\/vitest-scenarios\.[jt]s$/] } },
  },
})

/** Finds the scenario files, and gives Vitest a module with tests in place of each. */
function replaceByTests({ include, ...drillOptions }: ScenariosOptions): Plugin {
  let root = ''
  return {
    name: 'vault-drill:tests',
    enforce: 'pre',
    config(config) {
      root = resolve(config.root ?? '.')
      const builtIn = findNamedBuiltIn().map((file) => relative(root, file))
      return { test: { include: [...findOwn(root, include), ...builtIn].map(escapeGlob) } }
    },
    load(file) {
      if (!SCENARIO_FILE.test(file)) return undefined
      return `import { defineTests } from ${JSON.stringify(locateModule('vitest-scenarios'))}
defineTests(${JSON.stringify({ root, file, drillOptions })})`
    },
  }
}

/** All built-in scenarios together take hours, so a part of a name selects none. */
function findNamedBuiltIn(): readonly string[] {
  const { filter } = readCommandLine()
  return globSync('*.scenario.{ts,js}', { cwd: BUILT_IN })
    .filter((file) => filter.includes(file.replace(SCENARIO_FILE, '')))
    .map((file) => join(BUILT_IN, file))
}

/** Leaves out `reports`, which holds results and none of the project's sources. */
function findOwn(root: string, include: readonly string[] = ['**/*.scenario.{ts,js}']) {
  const exclude = (path: string) => ['node_modules', 'reports'].includes(basename(path))
  return globSync(include, { cwd: root, exclude })
}

const escapeGlob = (path: string): string => path.replaceAll(/[()[\]{}*?!|]/g, '\\$&')
