import { cpSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { dirname, join } from 'node:path'
import { readCatalogue, select } from '../drill/plan/catalogue.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { PROJECT_FILE } from '../project/file-names.ts'
import { print } from './print.ts'

const FOLDER = 'scenarios'
/** The TypeScript sources. The package has them beside `dist`. */
const SOURCES = join(dirname(findPackageJSON('../../', import.meta.url) as string), FOLDER)

type ScenarioCopy = {
  /** The path of the new scenario file. */
  readonly file: string
  /** The argument of `vault-drill run` for the copy. */
  readonly argument: string
  /** The files that the working directory does not have yet. */
  readonly missing: readonly { readonly from: string; readonly to: string }[]
}

/**
 * Plans the copy of a built-in scenario's file, and of the files that it needs. It writes nothing.
 * @throws {WrongInput} if the name is unknown, or the copy would overwrite a file
 */
export async function planScenarioCopy(name: string): Promise<ScenarioCopy> {
  const { scenarios } = await readCatalogue()
  select({ scenarios, suites: new Map() }, { names: [name] }) // refuses an unknown name
  const [stem = ''] = name.split(':')
  const source = `${stem}.scenario.ts`
  // A scenario is named after its file, and the built-in name is taken.
  const file = join(FOLDER, `my-${source}`)
  if (existsSync(file))
    throw new WrongInput(
      `${file} exists already. To get a new copy, rename the existing file first`,
    )
  const files = listNeededFiles(source).map((path) => ({
    from: join(SOURCES, path),
    to: path === source ? file : join(FOLDER, path),
  }))
  for (const { from, to } of files) {
    if (!existsSync(to) || readFileSync(to).equals(readFileSync(from))) continue
    throw new WrongInput(
      `${name} needs ${to}, which exists already with other contents. Rename that file, or run init in another folder`,
    )
  }
  const missing = files.filter(({ to }) => !existsSync(to))
  return { file, argument: `./${file}${name.slice(stem.length)}`, missing }
}

/** Writes the copy, and says how to run it. */
export function copyScenario({ file, argument, missing }: ScenarioCopy): void {
  for (const { from, to } of missing) {
    cpSync(from, to, { force: false, errorOnExist: true })
    print(`Wrote ${to}.`)
  }
  print(`\nEdit the scenario, check its plan, and run it:
  vault-drill run ${argument} --dry-run
  vault-drill run ${argument}
To run it by name and in suites, add ${file} to "scenarios" in ${PROJECT_FILE}.`)
}

/** Returns a file and all that it refers to, directly or not. Paths are relative to the sources. */
function listNeededFiles(source: string): readonly string[] {
  const needed = new Set([source])
  for (const path of needed) {
    if (path.startsWith('..')) {
      throw new WrongInput(
        `${source} cannot be copied, because it needs ${path}, which is outside the folder of the built-in scenarios. Choose another scenario`,
      )
    }
    for (const each of listReferences(path)) needed.add(each)
  }
  return [...needed].filter((path) => statSync(join(SOURCES, path)).isFile())
}

/** Matches `'./PATH'`, `'../PATH'` and `join(import.meta.dirname, 'PATH'`. */
const REFERENCE = /(?<=')\.\.?\/[^']+|(?<=import\.meta\.dirname,\s*')[^']+/g

/** Returns the entries of a folder, or the paths that a module names. */
function listReferences(path: string): readonly string[] {
  const source = join(SOURCES, path)
  if (statSync(source).isDirectory()) return readdirSync(source).map((name) => join(path, name))
  if (!path.endsWith('.ts')) return []
  const named = readFileSync(source, 'utf8').match(REFERENCE) ?? []
  return named.map((name) => join(dirname(path), name))
}
