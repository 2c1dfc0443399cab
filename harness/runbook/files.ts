/** Decides which of the user's files a procedure gets, and finds the files that it names. */

import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { type File, HOME } from '../lib/files.ts'
import type { Procedure } from './procedure.ts'

/**
 * Chooses the folders of a user's procedure. Its commands run in a copy of the project's folder.
 * They begin beside the page instead if they name a file that exists only there.
 * @param project the path of the project file
 */
export function chooseFolders(
  path: string,
  blocks: readonly string[],
  project: string,
): Procedure['folders'] {
  const [page, root] = [dirname(path), dirname(project)]
  const isInProject = existsSync(project) && !relative(root, page).startsWith('..')
  const named = listWords(blocks.join('\n')).filter((word) =>
    isSmallFile(resolveScriptPath(page, word)),
  )
  if (!isInProject || named.some((word) => word.startsWith('~/')))
    return { root: page, start: page }
  const beside = named.filter((word) => !isSmallFile(resolveScriptPath(root, word)))
  return { root, start: beside.length > 0 ? page : root }
}

/** The size limit for files copied to a host. */
const LARGEST_FILE_BYTES = 10 * 2 ** 20
/** Files that are not copied to a host. Snapshots, Terraform state and hidden files such as `.env`, may hold real secrets. */
const NOT_COPIED =
  /^(\..+|.+\.(snap|tfstate)(\..+)?|node_modules|reports|vault-drill\.yaml|allowed_signers|\d{8}T\d{6}Z-.*)$/

/** Reads a folder recursively, as files to copy to `~/runbook` on a host. */
export function readRunbookFiles(folder: string): readonly File[] {
  const isLeftOut = (name: string) => NOT_COPIED.test(basename(name))
  return globSync('**', { cwd: folder, exclude: isLeftOut })
    .filter((name) => !isLeftOut(name) && isSmallFile(join(folder, name), LARGEST_FILE_BYTES))
    .map((name) => {
      const { mode, mtime } = statSync(join(folder, name))
      const content = readFileSync(join(folder, name))
      return { path: `${HOME}/runbook/${name}`, content, mode: mode & 0o777, mtime }
    })
}

/**
 * Lists the files of a folder that {@link readRunbookFiles} leaves out, and that a text names. A
 * folder that is left out counts as one file.
 * @returns paths below `folder`
 */
export function listNamedLeftOut(folder: string, texts: readonly string[]): readonly string[] {
  const code = texts.map((text) => text.replaceAll(/^\s*#.*/gm, '')).join('\n')
  const named = new Set(listWords(code).flatMap((word) => word.replace(/\.+$/, '').split('/')))
  const visit = (below: string): readonly string[] =>
    listEntries(join(folder, below)).flatMap((entry) => {
      const path = join(below, entry.name)
      if (NOT_OF_SITE.test(entry.name)) return []
      if (entry.isDirectory() && !NOT_COPIED.test(entry.name)) return visit(path)
      if (!named.has(entry.name)) return []
      const isCopied = isSmallFile(join(folder, path), LARGEST_FILE_BYTES)
      return isCopied && !NOT_COPIED.test(entry.name) ? [] : [path]
    })
  return visit('')
}

/** Like the copy itself, this skips a folder that cannot be read, such as a container's volume. */
const listEntries = (cwd: string) => globSync(['*', '.*'], { cwd, withFileTypes: true })

/** No procedure at a site reads the files of vault-drill. */
const NOT_OF_SITE = /^(node_modules|reports|vault-drill\.yaml|allowed_signers)$/

/** Returns a procedure's commands, and the text of the files that they name. */
export function readProcedureTexts({ before, steps, folders }: Procedure) {
  const commands = [...before, ...steps.flatMap(({ blocks }) => blocks)]
  return addNamedFiles(commands, folders.start)
}

const NOT_CODE = /(\.(md|log|snap)|vault-drill\.yaml)$/

/** Adds the text of each file in `folder` that a script names, and of the files that those name. */
export function addNamedFiles(texts: readonly string[], folder: string): readonly string[] {
  // A script often names its neighbours, so remember the folder of each.
  const scripts = new Map(texts.map((text) => [text, folder]))
  for (const [script, own] of scripts) {
    for (const word of listWords(script)) {
      const paths = [
        resolveScriptPath(folder, word),
        join(own, word),
        join(own, basename(word)),
        join(folder, 'bin', word),
        join(folder, 'bin/checks', `${word}.py`),
      ]
      const file = paths.find((each) => isSmallFile(each))
      if (file && !NOT_CODE.test(file)) scripts.set(readFileSync(file, 'utf8'), dirname(file))
    }
  }
  return [...scripts.keys()]
}

const listWords = (text: string): readonly string[] => [...new Set(text.match(/[\w.~/-]{1,200}/g))]

const isSmallFile = (path: string, bytes = 1e6): boolean =>
  existsSync(path) && statSync(path).isFile() && statSync(path).size <= bytes

/** Returns the text of a file, or `undefined` if the path is not a regular file. */
export const readIfFile = (path: string): string | undefined =>
  isSmallFile(path) ? readFileSync(path, 'utf8') : undefined

/** Resolves `./a.sh`, `~/runbook/a.sh` or `$(dirname "$0")/a.sh` in a folder. */
export const resolveScriptPath = (folder: string, written: string): string =>
  join(folder, written.replace(/^([^.\s]\S*\/runbook|\$\(dirname .*\))\//, ''))
