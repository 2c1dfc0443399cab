import { globSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'

/** The folder of the built-in runbook. */
export const RUNBOOK = join(import.meta.dirname, '../../runbook')

/** The names of the built-in procedures, such as `restore-cluster`. */
export const procedureNames = (): readonly string[] =>
  readdirSync(RUNBOOK)
    .filter((file) => /^[a-z-]+\.md$/.test(file))
    .map((file) => basename(file, '.md'))

/** `lib.sh` and the files that it sources on any platform, relative to {@link RUNBOOK}. */
export const libraryFiles = (): readonly string[] =>
  globSync(['lib.sh', 'lib/*.sh'], { cwd: RUNBOOK })
