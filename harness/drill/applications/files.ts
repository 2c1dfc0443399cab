import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { File } from '../../lib/files.ts'

/** Git data and run folders, which an application in the root of a project would include. */
const NEVER_COPIED = /^(\.git|\.drill|\d{8}T\d{6}Z-.*)$/

/** Lists the files below a folder recursively, as relative paths. Symbolic links are skipped. */
export function listFiles(folder: string, leftOut?: RegExp): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !NEVER_COPIED.test(name) && !leftOut?.test(name))
    .flatMap((entry) => {
      if (!entry.isDirectory()) return entry.isFile() ? entry.name : []
      return listFiles(join(folder, entry.name), leftOut).map((path) => `${entry.name}/${path}`)
    })
}

/** Reads a file and its mode. The returned path is relative to `folder`. */
export const readFile = (folder: string, path: string): File => ({
  path,
  content: readFileSync(join(folder, path)),
  mode: statSync(join(folder, path)).mode & 0o777,
})

export const readFolder = (folder: string): readonly File[] =>
  listFiles(folder).map((path) => readFile(folder, path))

/** Formats variables as a file with one `NAME=value` per line. */
export const toEnvFile = (variables: Readonly<Record<string, string>>): File => ({
  path: 'variables.env',
  content: Object.entries(variables)
    .map((pair) => `${pair.join('=')}\n`)
    .join(''),
})
