import { relative } from 'node:path'
import { describe } from 'vitest'
import { NotApplicableError } from './cli/not-applicable.ts'
import type { StartOptions } from './drill/library/start.ts'
import { getFileStem, readCatalogue, select } from './drill/plan/catalogue.ts'
import type { Scenario } from './drill/scenario/scenario.ts'
import { WrongInput } from './lib/wrong-input.ts'
import { test as base } from './vitest.ts'

type ScenarioFile = {
  /** Vitest's root, which is the working directory of the runs. */
  readonly root: string
  readonly file: string
  readonly drillOptions: Omit<StartOptions, 'signal'>
}

/** A run has its own deadline, and decides about a second attempt itself. */
const TEST_OPTIONS = { timeout: 0, retry: 0, concurrent: false }

/** Defines a test for each scenario of a file. `vitest-plugin.ts` generates the call. */
export function defineTests(input: ScenarioFile): void {
  // Vitest calls this later. Otherwise, errors would cite a line of the generated module.
  describe(getFileStem(input.file), () => addTests(input))
}

async function addTests({ root, file, drillOptions }: ScenarioFile): Promise<void> {
  if (root !== process.cwd()) process.chdir(root)
  const test = base.extend({ drillOptions })
  for (const { title, argument } of await listTests(file)) {
    test(title, TEST_OPTIONS, async ({ runScenario, skip }) => {
      try {
        await runScenario(argument)
      } catch (error) {
        if (error instanceof NotApplicableError) skip(error.message)
        throw error
      }
    })
  }
}

/** Returns the title of each test, and the argument of `vault-drill run` for its scenario. */
async function listTests(file: string) {
  const path = `./${relative('.', file)}`
  const catalogue = await readCatalogue([file])
  const broken = catalogue.broken.find((each) => each.file === file)
  if (broken !== undefined) throw new WrongInput(`${path}: ${broken.why}`)
  const stem = getFileStem(file)
  const isBuiltIn = catalogue.userScenarios.length === 0
  const names = isBuiltIn ? select(catalogue, { names: [stem] }) : catalogue.userScenarios
  return names.map((name) => {
    const { title } = catalogue.scenarios.get(name) as Scenario
    const suffix = name.slice(stem.length) // `:failback`, or empty for a file's only scenario
    return {
      title: suffix === '' ? title : `${suffix.slice(1)}: ${title}`,
      argument: isBuiltIn ? name : path + suffix,
    }
  })
}
