import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import type { File } from '../../lib/files.ts'
import { AS_WRITTEN, readUserText } from '../../lib/read-file.ts'
import { BUILT_IN_SCRIPTS, isFile, locateScript } from './k6.ts'

/** Captures the relative path in `import`, `export … from`, `require()` or `open()`. */
const REFERENCE =
  /\b(?:from|import|(?:require|open|resolve)\s*\()\s*['"`](?!\/)([^'"`\n]{1,255})['"`]/g

/**
 * Lists a script, and then the files that it names. A missed file cannot change a result: k6 reads
 * all files when it compiles the script, and refuses it if one is missing.
 * @throws {WrongInput} if a module is not UTF-8
 */
function listPaths(script: string): readonly string[] {
  const paths = new Set([locateScript(script)])
  for (const path of paths) {
    if (!/\.[cm]?[jt]s$/.test(path)) continue
    for (const [, name = ''] of readUserText(relative('.', path), AS_WRITTEN).matchAll(REFERENCE)) {
      const named = resolve(dirname(path), name)
      if (isFile(named)) paths.add(named)
    }
  }
  return [...paths]
}

/** Lists the user's files of a script, as paths from the working directory. */
export const listScriptInputs = (script: string | undefined): readonly string[] =>
  script === undefined || BUILT_IN_SCRIPTS.includes(script)
    ? []
    : listPaths(script).map((path) => relative('.', path))

/** Reads a script, and then its other files. The paths start at the folder that contains them all. */
export function readScriptFiles(script: string): readonly File[] {
  const paths = listPaths(script)
  let root = dirname(locateScript(script))
  while (paths.some((path) => relative(root, path).startsWith('../'))) root = dirname(root)
  return paths.map((path) => ({ path: relative(root, path), content: readFileSync(path) }))
}

/** Returns one SHA-256 for a script and its files. */
export const hashScript = (script: string): string =>
  hash(
    'sha256',
    readScriptFiles(script)
      .map(({ content }) => hash('sha256', content))
      .join(),
  )
