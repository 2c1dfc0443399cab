/**
 * Reads the files of a procedure. A host gets a copy of one folder, which `copy.ts`
 * makes. The commands of a procedure name scripts in that folder, whose text is read too.
 * `files.decide.ts` has the rules.
 */

import { existsSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { INPUT_LIMITS } from '../lib/input-limits.ts'
import { memoize } from '../lib/memoize.ts'
import { scanUserFile } from '../lib/read-file.ts'
import { describeIfCopied, listEntries } from './copy.ts'
import {
  belongsToVaultDrill,
  decideFolders,
  isLeftOutName,
  listCandidatePaths,
  listPathParts,
  listWords,
  mayBeCode,
  resolveScriptPath,
} from './files.decide.ts'
import type { Procedure } from './procedure.ts'

/**
 * Chooses the folders of a user's procedure. Its commands run in a copy of the project's folder.
 * They begin beside the page instead if they name a file that exists only there.
 * @param blocks the commands of the page
 */
export function chooseFolders(
  pageFile: string,
  blocks: readonly string[],
  projectFile: string,
): Procedure['folders'] {
  const pageFolder = dirname(pageFile)
  const projectFolder = existsSync(projectFile) ? dirname(projectFile) : undefined
  const existsIn = (folder: string, written: string) =>
    mayBeScript(resolveScriptPath(folder, written))
  const filesBesidePage = listWords(blocks.join('\n'))
    .filter((written) => existsIn(pageFolder, written))
    .map((written) => ({
      written,
      isAlsoInProject: projectFolder !== undefined && existsIn(projectFolder, written),
    }))
  return decideFolders({ pageFolder, projectFolder, filesBesidePage })
}

/**
 * Lists the files of a folder that its copy leaves out, and that a text names. A
 * folder that is left out counts as one file.
 * @returns paths below `folder`
 */
export function listNamedLeftOut(folder: string, texts: readonly string[]): readonly string[] {
  const named = listPathParts(texts)
  return listUserFiles(folder).filter(
    (path) => named.has(basename(path)) && describeIfCopied(folder, path).length === 0,
  )
}

/** Lists the paths of the user's files below `folder`. A folder that is left out is not entered. */
function listUserFiles(folder: string, subfolder = ''): readonly string[] {
  return listEntries(join(folder, subfolder))
    .filter((entry) => !belongsToVaultDrill(entry.name))
    .flatMap((entry) => {
      const path = join(subfolder, entry.name)
      const isCopiedFolder = entry.isDirectory() && !isLeftOutName(entry.name)
      return isCopiedFolder ? listUserFiles(folder, path) : [path]
    })
}

/** Returns a procedure's commands, and the text of the files that they name. */
export function readProcedureTexts({ before, steps, folders }: Procedure): readonly string[] {
  const commands = [...before, ...steps.flatMap(({ blocks }) => blocks)]
  return addNamedFiles(commands, folders.start)
}

/**
 * Returns the commands, followed by the text of each file that they name, and of the files that
 * those name. Equal texts appear once.
 * @param startFolder where the shell that runs the commands starts
 */
export const addNamedFiles = (
  commands: readonly string[],
  startFolder: string,
): readonly string[] => [
  ...new Set([...commands, ...listNamedFiles(commands, startFolder).map(({ text }) => text)]),
]

export type NamedFile = { readonly path: string; readonly text: string }

/**
 * Lists each file that the commands name, and the files that those name.
 * @param follow returns the part of a file that can name further files, if any
 */
export function listNamedFiles(
  commands: readonly string[],
  startFolder: string,
  follow = (file: NamedFile): string | undefined => file.text,
): readonly NamedFile[] {
  const files = new Map<string, NamedFile>()
  // A script often names its neighbours, so remember the folder of each.
  const folderByScript = new Map(commands.map((command) => [command, startFolder]))
  // Most words name no file, so ask only once for each path, and for each missing folder.
  const isScript = memoize(mayBeScript)
  const exists = memoize(existsSync)
  // This loop also visits the scripts that it adds to the map.
  for (const [script, scriptFolder] of folderByScript) {
    for (const word of listWords(script)) {
      const path = listCandidatePaths(word, startFolder, scriptFolder).find(
        (each) => exists(dirname(each)) && isScript(each),
      )
      if (path === undefined || !mayBeCode(path) || files.has(path)) continue
      const file = { path, text: scanUserFile(path) }
      files.set(path, file)
      folderByScript.set(follow(file) ?? '', dirname(path))
    }
  }
  return [...files.values()]
}

/** Returns the text of a file, or `undefined` if the path is not a regular file of at most 1 MB. */
export const readIfFile = (path: string): string | undefined =>
  mayBeScript(path) ? scanUserFile(path) : undefined

function mayBeScript(path: string): boolean {
  if (!existsSync(path)) return false
  const stats = statSync(path)
  return stats.isFile() && stats.size <= INPUT_LIMITS.scriptBytes
}
