import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { zipSync } from 'fflate'
import { listRegularFiles } from '../../harness/verdict/record/signature.ts'

/** Returns the artifact of a folder. */
export const zipFolder = (folder: string): Buffer => zipFiles(folder, listRegularFiles(folder))

/** Returns the artifact of the files and folders that match patterns below `folder`. */
export function zipMatches(folder: string, patterns: readonly string[]): Buffer {
  const matched = globSync(patterns, { cwd: folder })
  const isMatched = (name: string) => matched.includes(name.split('/')[0] ?? '')
  return zipFiles(folder, listRegularFiles(folder).filter(isMatched))
}

function zipFiles(folder: string, names: readonly string[]): Buffer {
  const files = names.map((name) => [name, readFileSync(join(folder, name))] as const)
  return Buffer.from(zipSync(Object.fromEntries(files), { level: 0 }))
}
