import { existsSync, globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { PLATFORMS, type Platform } from '../cluster/target.ts'

export const RUNBOOK = join(import.meta.dirname, '../../runbook')

/** Lists the names of the built-in procedures of all platforms, such as `restore-cluster`. */
export function listProcedureNames(): readonly string[] {
  const files = globSync(['*.md', `{${PLATFORMS}}/*.md`], { cwd: RUNBOOK })
  const names = files.map((file) => basename(file, '.md')).filter((name) => /^[a-z-]+$/.test(name))
  return [...new Set(names)].sort()
}

/**
 * Returns the path of a built-in procedure, preferring the platform's version to the common one.
 * Returns `undefined` if the platform has no such procedure.
 */
export const findBuiltInPath = (name: string, platform: Platform): string | undefined =>
  [join(RUNBOOK, platform, `${name}.md`), join(RUNBOOK, `${name}.md`)].find(existsSync)

/** Lists the files of a built-in procedure on all platforms, the default platform first. */
export const listBuiltInPaths = (name: string): readonly string[] => [
  ...new Set(PLATFORMS.flatMap((platform) => findBuiltInPath(name, platform) ?? [])),
]

/** Lists `lib.sh` and the files that it sources on any platform, relative to {@link RUNBOOK}. */
export const listLibraryFiles = (): readonly string[] =>
  globSync(['lib.sh', 'lib/*.sh'], { cwd: RUNBOOK })
