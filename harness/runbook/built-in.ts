import { existsSync, globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { PLATFORMS, type Platform } from '../cluster/target.ts'

/** The folder of the built-in runbook. */
export const RUNBOOK = join(import.meta.dirname, '../../runbook')

/** The names of the built-in procedures of all platforms, such as `restore-cluster`. */
export function procedureNames(): readonly string[] {
  const files = globSync(['*.md', `{${PLATFORMS}}/*.md`], { cwd: RUNBOOK })
  const names = files.map((file) => basename(file, '.md')).filter((name) => /^[a-z-]+$/.test(name))
  return [...new Set(names)].sort()
}

/**
 * The file of a built-in procedure: that of the platform, or else the common one.
 * `undefined`: only another platform has it.
 */
export const builtInPath = (name: string, platform: Platform): string | undefined =>
  [join(RUNBOOK, platform, `${name}.md`), join(RUNBOOK, `${name}.md`)].find(existsSync)

/** The files of a built-in procedure on all platforms, each once. That of the default platform is first. */
export const builtInPaths = (name: string): readonly string[] => [
  ...new Set(PLATFORMS.flatMap((platform) => builtInPath(name, platform) ?? [])),
]

/** `lib.sh` and the files that it sources on any platform, relative to {@link RUNBOOK}. */
export const libraryFiles = (): readonly string[] =>
  globSync(['lib.sh', 'lib/*.sh'], { cwd: RUNBOOK })
