/**
 * Finds the by-products in a folder: logs, scenarios, reports, and what Git ignores. They are
 * no part of the system, unless a command names them. Only the project's own files decide this, so
 * that CI, a fresh clone and an auditor's machine get the same answer.
 */

import { closeSync, openSync, readSync } from 'node:fs'
import { basename, dirname, join, parse, relative, resolve } from 'node:path'
import { constants, gunzipSync } from 'node:zlib'
import { loadOnUse } from '../../lib/load-on-use.ts'
import { scanUserFile } from '../../lib/read-file.ts'
import { GENERATOR } from '../../report/template.ts'
import { listWords, mayBeCode, removeCommentLines } from '../../runbook/files.decide.ts'
import { addNamedFiles, readIfFile } from '../../runbook/files.ts'

/** How a text can name a by-product. */
type Naming = {
  /** The file may be code or configuration, so the name of its folder or module names it too. */
  readonly mayBeInput?: true
  /** The files of a run have common names, such as `plan.json`, so this folder must be named too. */
  readonly run?: string
}

/** The by-products of a folder, by their path. Asking how one is named may read it. */
export type ByProducts = ReadonlyMap<string, () => Naming>

/**
 * Finds the by-products among the files of a folder. It reads no file that Git ignores.
 * @param paths all files of `folder`
 * @param projectFolder its `.gitignore` applies too, if `folder` is below it
 */
export function findByProducts(
  folder: string,
  paths: readonly string[],
  projectFolder: string,
): ByProducts {
  const top = relative(projectFolder, folder).startsWith('..') ? folder : projectFolder
  const isIgnored = createGitFilter(top)
  const all = new Set(paths)
  const runs = new Map<string, boolean>()
  const isRun = (below: string): boolean => {
    const file = join(below, 'run.json')
    if (!runs.has(below)) runs.set(below, all.has(file) && isRunFile(join(folder, file)))
    return runs.get(below) === true
  }
  const hasReport = (path: string) => all.has(path) && isReport(join(folder, path))
  const classify = (path: string): Naming | undefined => {
    const run = listFolders(path).find((each) => isRun(each) || AUDIT_FOLDER.test(basename(each)))
    if (run !== undefined) return { run: basename(run) }
    const isBesidePage =
      ['report.md', 'junit.xml'].includes(basename(path)) &&
      hasReport(join(dirname(path), 'report.html'))
    if (LOG.test(basename(path)) || hasReport(path) || isBesidePage) return {}
    // A looser limit in a scenario must not turn its earlier misses into those of another system.
    return /\.scenario\.[cm]?[jt]s$/.test(path) ? {} : undefined
  }
  return new Map(
    paths.flatMap((path): readonly (readonly [string, () => Naming])[] => {
      if (isIgnored(relative(top, resolve(folder, path))))
        return [[path, () => classify(path) ?? INPUT]]
      const naming = classify(path)
      return naming ? [[path, () => naming]] : []
    }),
  )
}

const INPUT: Naming = { mayBeInput: true }

/** Also matches a rotated log, such as `run.log.2.gz`. */
const LOG = /\.log([.-]\d+)?(\.gz)?$|^nohup\.out$/

/** The folder inside the archive of an audit. */
const AUDIT_FOLDER = /^audit-\d{4}-\d\d-\d\d-to-\d{4}-\d\d-\d\d/

/** Lists the folders of a path, such as `a` and `a/b` for `a/b/c`. */
const listFolders = (path: string): readonly string[] =>
  dirname(path) === '.' ? [] : [...listFolders(dirname(path)), dirname(path)]

function isRunFile(path: string): boolean {
  try {
    const run = JSON.parse(scanUserFile(path))
    return ['format', 'id', 'asked'].every((key) => key in run)
  } catch {
    return false
  }
}

/** `--out` can name any place, and the project does not record it. So the content decides. */
function isReport(path: string): boolean {
  const [buffer, file] = [Buffer.alloc(1024), openSync(path, 'r')]
  const start = buffer.subarray(0, readSync(file, buffer))
  closeSync(file)
  const text = start.toString('latin1')
  if (text.startsWith('<!doctype html>')) return text.includes(GENERATOR)
  if (!text.startsWith('\x1f\x8b')) return text.startsWith('# HELP vault_drill_')
  try {
    // A tar file begins with the path of its first entry.
    return AUDIT_FOLDER.test(gunzipSync(start, { finishFlush: constants.Z_SYNC_FLUSH }).toString())
  } catch {
    return false
  }
}

/**
 * Returns a test for paths below `top`, from the `.gitignore` files in it. Git's other sources, such
 * as a user's global excludes and the folders above `top`, differ between machines.
 */
function createGitFilter(top: string): (path: string) => boolean {
  const rules = createRules()
  const read = new Set<string>()
  return (path) => {
    // The last matching rule decides, so a folder's rules must follow those of its parents.
    for (const folder of ['.', ...listFolders(path)].filter((each) => !read.has(each))) {
      read.add(folder)
      const lines = readIfFile(join(top, folder, '.gitignore'))?.split(/\r?\n/) ?? []
      rules.add(folder === '.' ? lines : lines.flatMap((line) => moveRule(line, folder)))
    }
    return rules.ignores(path)
  }
}

const ignore = loadOnUse<typeof import('ignore')>('ignore')
const createRules = () => ignore()({ ignorecase: false, allowRelativePaths: true })

/** Rewrites a line of a subfolder's `.gitignore`, so that it has the same meaning at the top. */
function moveRule(line: string, folder: string): readonly string[] {
  const [, negation = '', pattern = ''] = /^(!?)(.*)/.exec(line) ?? []
  if (line.startsWith('#') || /^[/ ]*$/.test(pattern)) return []
  const isAnchored = /\/[^ ]/.test(pattern)
  const below = isAnchored ? pattern.replace(/^\//, '') : `**/${pattern}`
  return [`${negation}/${folder.replaceAll(/[\\*?[\]]/g, '\\$&')}/${below}`]
}

/**
 * Lists the by-products that commands name, directly or through other files. No syntax is parsed, and
 * a name counts in any subfolder, because a file that is wrongly left out could hide a change.
 * @param paths all files of `folder`
 */
export function listNamedByProducts(
  folder: string,
  paths: readonly string[],
  byProducts: ByProducts,
  commands: readonly string[],
): ReadonlySet<string> {
  const named = new Set<string>()
  // `paths` lacks the hidden scripts, which an application can run.
  let texts = byProducts.size > 0 ? addNamedFiles(commands, folder) : []
  while (texts.length > 0) {
    const isNamed = createNameTest(texts)
    const found = paths.filter(
      // The widest test comes first, because it needs no content.
      (path) =>
        !named.has(path) &&
        isNamed(path, INPUT) &&
        isNamed(path, byProducts.get(path)?.() ?? INPUT),
    )
    for (const path of found) named.add(path)
    texts = found.filter(mayBeCode).flatMap((path) => {
      const text = readIfFile(join(folder, path))
      return text === undefined || text.includes('\0') ? [] : text
    })
  }
  return named.intersection(byProducts)
}

function createNameTest(texts: readonly string[]): (path: string, naming: Naming) => boolean {
  const code = texts.map(removeCommentLines).join('\n')
  // The word of `${FILE:-a.env}` begins with a dash, and a sentence may end with a full stop.
  const words = listWords(code).map((word) => word.replace(/^-+|\.+$/g, ''))
  const names = new Set(words.map((word) => basename(word)))
  const parts = new Set(words.flatMap((word) => word.split('/')))
  // A pattern needs a letter, because a lone `*` is more often a case label or a schedule.
  const patterns = createRules().add(
    [...new Set(code.match(/[\w.*-]+/g))].filter(
      (word) => word.includes('*') && /[a-z]/i.test(word),
    ),
  )
  const hasName = (name: string) =>
    names.has(name) || (/[^\w.~-]/.test(name) && code.includes(name)) || patterns.ignores(name)
  return (path, { mayBeInput, run }) => {
    if (hasName(basename(path))) return run === undefined || parts.has(run)
    const otherNames = [parse(path).name, ...listFolders(path).map((each) => basename(each))]
    return mayBeInput === true && otherNames.some(hasName)
  }
}
