/** Finds the project file, and the files beside it, without reading the project. */

import { existsSync, statSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import { PROJECT_FILE } from './file-names.ts'
import { requireOwnProject } from './ownership.ts'

/**
 * Returns the named file, or else the nearest `vault-drill.yaml` in or above the working directory.
 * @param named a project file, or its folder
 * @throws {WrongInput} if the named file does not exist, or the search finds another user's file
 */
export function findProjectFile(named?: string): string | undefined {
  if (named === undefined) {
    const found = listProjectCandidates(resolve('.')).find(existsSync)
    if (found === undefined) return undefined
    requireOwnProject(found)
    return fromHere(found)
  }
  const isFolder = statSync(named, { throwIfNoEntry: false })?.isDirectory()
  const file = isFolder ? join(named, PROJECT_FILE) : named
  if (!existsSync(file))
    throw new WrongInput(`there is no project file ${file}; "vault-drill init" writes one`)
  return file
}

const listProjectCandidates = (folder: string): readonly string[] => [
  join(folder, PROJECT_FILE),
  ...(dirname(folder) === folder ? [] : listProjectCandidates(dirname(folder))),
]

export const fromHere = (path: string): string => relative('.', path) || '.'

/** Returns the path of a file beside the project file, or in the working directory without one. */
export const locateBeside = (projectFile: string | undefined, name: string): string =>
  join(dirname(projectFile ?? '.'), name)
