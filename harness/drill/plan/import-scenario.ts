import { registerHooks } from 'node:module'
import { pathToFileURL } from 'node:url'
import { locateModule } from '../../lib/module-path.ts'
import { watchImport } from '../scenario/escaped-errors.ts'
import type { Scenario } from '../scenario/scenario.ts'

const LIBRARY = pathToFileURL(locateModule('index')).href

/** The URLs of this module, and of the TypeScript files that it has imported, directly or not. */
const importers = new Set<string | undefined>([import.meta.url])

registerHooks({
  resolve(name, context, next) {
    if (name === 'vault-drill') return { url: LIBRARY, shortCircuit: true }
    const resolved = next(name, context)
    if (!importers.has(context.parentURL) || !resolved.url.endsWith('.ts')) return resolved
    importers.add(resolved.url)
    return { ...resolved, format: 'module-typescript' }
  },
})

/**
 * Returns the default export of a scenario file. In any folder, the file can import 'vault-drill',
 * and its TypeScript is an ES module, although `npm init` writes `"type": "commonjs"`.
 * @throws if the file exports a scenario only by its name
 */
export async function importScenario(file: string): Promise<unknown> {
  const { default: value, ...named } = await watchImport(
    file,
    () => import(pathToFileURL(file).href),
  )
  const run = [value, ...Object.values(value ?? {})]
  const [name] = Object.entries(named).find(([, it]) => isScenario(it) && !run.includes(it)) ?? []
  if (name === undefined) return value
  throw new Error(
    `the scenario "${name}" would not run, because only the default export counts; write: export default { ${name}, … }`,
  )
}

/** Whether a value is the result of `scenario()`. */
export const isScenario = (value: unknown): boolean =>
  typeof (value as Partial<Scenario> | undefined)?.holdMs === 'number'
