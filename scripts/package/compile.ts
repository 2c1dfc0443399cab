import { execFileSync } from 'node:child_process'
import { cpSync, globSync, rmSync } from 'node:fs'
import { join, relative } from 'node:path'
import harness from '../../harness/package.json' with { type: 'json' }
import manifest from '../../package.json' with { type: 'json' }
import { DIST, findPackage, LIBRARIES, ROOT } from './paths.ts'

/** Writes the JavaScript and the type declarations of each module into `dist`. */
export function compile(): void {
  runTsc('--project', 'tsconfig.build.json')
}

/**
 * Removes the declarations that the API does not refer to, and adds those that it needs of libraries.
 * @returns the files that it took from libraries
 */
export function keepPublicTypes(): readonly string[] {
  const entries = Object.values(manifest.exports).map(({ types }) => types)
  const listed = runTsc('--listFilesOnly', '--ignoreConfig', '--module', 'nodenext', ...entries)
  const needed = listed.trim().split('\n')
  for (const file of globSync('**/*.d.ts', { cwd: DIST })) {
    if (!needed.includes(join(DIST, file))) rmSync(join(DIST, file))
  }
  return needed.filter((file) => {
    const library = findPackage(file)
    // Users bring the types of Node and of Vitest.
    if (library === undefined || !(library.name in harness.dependencies)) return false
    // A bundled library has no types, so TypeScript looks in `@types`.
    const folder = join(LIBRARIES, '@types', library.name.replace(/^@(.+)\//, '$1__'))
    cpSync(file, join(folder, relative(library.folder, file)))
    cpSync(join(library.folder, 'package.json'), join(folder, 'package.json'))
    return true
  })
}

function runTsc(...args: readonly string[]): string {
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc')
  return execFileSync(process.execPath, [tsc, ...args], { cwd: ROOT, encoding: 'utf8' })
}
