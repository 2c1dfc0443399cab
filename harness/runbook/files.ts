/**
 * Reads the files of a procedure. A host gets a copy of one folder, from which some files are left
 * out. The commands of a procedure name scripts in that folder, whose text is read too.
 * `files.decide.ts` has the rules.
 */

import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type File, HOME } from '../lib/files.ts'
import { scanUserFile } from '../lib/read-file.ts'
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

/** A larger file is not copied to a host. */
const COPY_LIMIT_BYTES = 10 * 2 ** 20

/** A larger file is not taken for a script. */
const SCRIPT_LIMIT_BYTES = 1_000_000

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
    isFileUpTo(resolveScriptPath(folder, written), SCRIPT_LIMIT_BYTES)
  const filesBesidePage = listWords(blocks.join('\n'))
    .filter((written) => existsIn(pageFolder, written))
    .map((written) => ({
      written,
      isAlsoInProject: projectFolder !== undefined && existsIn(projectFolder, written),
    }))
  return decideFolders({ pageFolder, projectFolder, filesBesidePage })
}

/** Reads a folder recursively, as files to copy to `~/runbook` on a host. */
export function readRunbookFiles(folder: string): readonly File[] {
  // `exclude` keeps the search out of the folders that are left out.
  return globSync('**', { cwd: folder, exclude: (path) => isLeftOutName(basename(path)) })
    .filter((path) => isCopied(folder, path))
    .map((path) => {
      const { mode, mtime } = statSync(join(folder, path))
      const content = readFileSync(join(folder, path))
      return { path: `${HOME}/runbook/${path}`, content, mode: mode & 0o777, mtime }
    })
}

const isCopied = (folder: string, path: string): boolean =>
  !isLeftOutName(basename(path)) && isFileUpTo(join(folder, path), COPY_LIMIT_BYTES)

/**
 * Lists the files of a folder that {@link readRunbookFiles} leaves out, and that a text names. A
 * folder that is left out counts as one file.
 * @returns paths below `folder`
 */
export function listNamedLeftOut(folder: string, texts: readonly string[]): readonly string[] {
  const named = listPathParts(texts)
  return listUserFiles(folder).filter(
    (path) => named.has(basename(path)) && !isCopied(folder, path),
  )
}

/** Lists the paths of the user's files below `folder`. A folder that is left out is not entered. */
function listUserFiles(folder: string, subfolder = ''): readonly string[] {
  // Like the copy, a glob skips a folder that cannot be read, such as a container's volume.
  return globSync(['*', '.*'], { cwd: join(folder, subfolder), withFileTypes: true })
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
export function addNamedFiles(commands: readonly string[], startFolder: string): readonly string[] {
  // A script often names its neighbours, so remember the folder of each.
  const folderByScript = new Map(commands.map((command) => [command, startFolder]))
  // This loop also visits the scripts that it adds to the map.
  for (const [script, scriptFolder] of folderByScript) {
    for (const word of listWords(script)) {
      const candidates = listCandidatePaths(word, startFolder, scriptFolder)
      const file = candidates.find((path) => isFileUpTo(path, SCRIPT_LIMIT_BYTES))
      if (file === undefined || !mayBeCode(file)) continue
      folderByScript.set(scanUserFile(file), dirname(file))
    }
  }
  return [...folderByScript.keys()]
}

/** Returns the text of a file, or `undefined` if the path is not a regular file of at most 1 MB. */
export const readIfFile = (path: string): string | undefined =>
  isFileUpTo(path, SCRIPT_LIMIT_BYTES) ? scanUserFile(path) : undefined

function isFileUpTo(path: string, limitBytes: number): boolean {
  if (!existsSync(path)) return false
  const stats = statSync(path)
  return stats.isFile() && stats.size <= limitBytes
}
