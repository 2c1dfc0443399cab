/** The rules for a user's files: which are copied to a host, and which a script may refer to. */

import { basename, join, relative } from 'node:path'
import { ACTION_FILE, SIGNERS_FILE } from '../project/file-names.ts'
import type { Procedure } from './procedure.ts'

/** What is known about the place of a procedure's page. */
export type PagePlace = {
  readonly pageFolder: string
  /** The folder of the project file; `undefined` if there is no such file. */
  readonly projectFolder: string | undefined
  /** The files that the page's commands name, and that exist relative to the page's folder. */
  readonly filesBesidePage: readonly {
    /** The path as the command has it. */
    readonly written: string
    /** Whether the same path also exists relative to the project's folder. */
    readonly isAlsoInProject: boolean
  }[]
}

/**
 * Decides which folder is copied to `~/runbook`, and where a procedure's shell starts. Both are the
 * project's folder, unless the page would not find its files there.
 */
export function decideFolders(place: PagePlace): Procedure['folders'] {
  const { pageFolder, projectFolder, filesBesidePage } = place
  const onlyPageFolder = { root: pageFolder, start: pageFolder }
  if (projectFolder === undefined) return onlyPageFolder
  const isOutsideProject = relative(projectFolder, pageFolder).startsWith('..')
  // `~/runbook/a.sh` finds a file beside the page only if the page's folder is `~/runbook`.
  const mustBeRoot = filesBesidePage.some(({ written }) => written.startsWith('~/'))
  if (isOutsideProject || mustBeRoot) return onlyPageFolder
  const mustStartBesidePage = filesBesidePage.some(({ isAlsoInProject }) => !isAlsoInProject)
  return { root: projectFolder, start: mustStartBesidePage ? pageFolder : projectFolder }
}

/** Whether a file or folder with this name is left out of the copy, at any depth. */
export const isLeftOutName = (name: string): boolean =>
  belongsToVaultDrill(name) || MAY_HOLD_SECRETS.test(name) || RUN_FOLDER.test(name)

/** Whether a file or folder is in the project only for vault-drill. No real procedure reads it. */
export const belongsToVaultDrill = (name: string): boolean =>
  ['node_modules', 'reports', 'vault-drill.yaml', SIGNERS_FILE, ACTION_FILE].includes(name)

/** Hidden files such as `.env`, snapshots and Terraform state, also as `a.snap.gz`. */
const MAY_HOLD_SECRETS = /^(\..+|.+\.(snap|tfstate)(\..+)?)$/

/** The folder of an earlier run, such as `20260101T000000Z-nightly`. */
const RUN_FOLDER = /^\d{8}T\d{6}Z-.*$/

/** Lists each part of each path that the texts name outside of comment lines. */
export function listPathParts(texts: readonly string[]): ReadonlySet<string> {
  const code = texts.map(removeCommentLines).join('\n')
  // A text may be an error message, whose last word ends with a full stop.
  const paths = listWords(code).map((word) => word.replace(/\.+$/, ''))
  return new Set(paths.flatMap((path) => path.split('/')))
}

/** Removes the lines that begin with `#`. */
export const removeCommentLines = (text: string): string => text.replaceAll(/^[ \t]*#.*/gm, '')

/** Lists the words of a text, each once. No shell syntax is parsed, so any word may be a path. */
export const listWords = (text: string): readonly string[] => [
  ...new Set(text.match(/[\w.~/-]{1,200}/g)),
]

/**
 * Lists the files that a word of a script may name, in the order of preference.
 * @param startFolder where the procedure's shell starts
 * @param scriptFolder where the script is
 */
export const listCandidatePaths = (
  word: string,
  startFolder: string,
  scriptFolder: string,
): readonly string[] => [
  resolveScriptPath(startFolder, word),
  join(scriptFolder, word),
  // The word of `$HERE/a.sh` is `HERE/a.sh`, and the variable is often the script's own folder.
  join(scriptFolder, basename(word)),
  // The built-in runbook and its copies have their commands in bin/, and the modules of `check` below it.
  join(startFolder, 'bin', word),
  join(startFolder, 'bin/checks', `${word}.py`),
]

/** Resolves `./a.sh`, `~/runbook/a.sh` or `$(dirname "$0")/a.sh` in a folder. */
export const resolveScriptPath = (folder: string, written: string): string =>
  join(folder, written.replace(FOLDER_PREFIX, ''))

/** A path that ends in `/runbook/` and does not begin with a dot, or `$(dirname …)/`. */
const FOLDER_PREFIX = /^([^.\s]\S*\/runbook|\$\(dirname .*\))\//

/** Whether a file may hold commands. Pages, logs, snapshots and the project file only mention some. */
export const mayBeCode = (path: string): boolean =>
  !/(\.(md|log|snap)|vault-drill\.yaml)$/.test(path)
