import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

/** The folders of vault-drill's own code, as opposed to a user's files in the same checkout. */
const OUR_CODE = ['harness', 'scenarios', 'load']
const PARTS = [...OUR_CODE, 'runbook', 'compose', 'package-lock.json']

/** A Git commit. `isChanged` is true if the work tree had uncommitted changes. */
type CodeVersion = { readonly commit: string; readonly isChanged: boolean }

let codeVersion: CodeVersion | undefined

/** Returns the commit of this installation of vault-drill, as it was at the first call. */
export function readCodeVersion(): CodeVersion {
  codeVersion ??= findCodeVersion()
  return codeVersion
}

function findCodeVersion(): CodeVersion {
  // version.json is filled in by build-package.ts, or by `git archive` (see .gitattributes).
  const path = join(ROOT, 'version.json')
  const written = existsSync(path) ? readFileSync(path, 'utf8') : '$Format'
  if (!written.includes('$Format')) return JSON.parse(written)
  const changes = runGit(ROOT, 'status', '--porcelain', '--', ...PARTS.map((part) => `:/${part}`))
  return { commit: runGit(ROOT, 'rev-parse', 'HEAD') ?? 'unknown', isChanged: changes !== '' }
}

/** Returns Git's output, or `undefined` without Git or outside of a repository. */
export function runGit(cwd: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd, encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

/** Formats a version: `cc43d69a1f, with changes`. A merged run may list several commits. */
export const describeVersion = ({ commit, isChanged }: CodeVersion): string =>
  `${commit.replaceAll(/(\w{10})\w+/g, '$1')}${isChanged ? ', with changes' : ''}`

/**
 * Returns the SHA-256 of a user's file or folder, or by default of vault-drill's own code. Tests,
 * hidden files, `node_modules`, run folders and files above 1 MB are ignored.
 */
export function fingerprint(userPath?: string): string {
  const hash = createHash('sha256')
  const paths = userPath === undefined ? OUR_CODE.map((part) => join(ROOT, part)) : [userPath]
  for (const path of paths) {
    const isFolder = statSync(path).isDirectory()
    const files = isFolder ? readdirSync(path, { recursive: true, encoding: 'utf8' }).sort() : ['']
    for (const file of files) {
      if (IGNORED_FILES.test(file)) continue
      const found = statSync(join(path, file), { throwIfNoEntry: false })
      if (!found?.isFile() || found.size > 1e6) continue
      // Resolve symbolic links first, because `latest` links to a run folder.
      const below = realpathSync(join(path, file)).slice(realpathSync(path).length)
      if (/\/\d{8}T\d{6}Z-/.test(below)) continue
      hash.update(`${file}\n`).update(readFileSync(join(path, file)))
    }
  }
  return hash.digest('hex')
}

const IGNORED_FILES = /(^|\/)(\.|node_modules\/)|\.test\./

/** The names under which a run records the hashes of the built-in files and the image overrides. */
const HARNESS_INPUT = 'vault-drill itself'
const RUNBOOK_INPUT = 'the runbook of vault-drill'
const IMAGES_INPUT = 'DRILL_IMAGE_*'
export const BUILT_IN_INPUTS = [HARNESS_INPUT, RUNBOOK_INPUT, IMAGES_INPUT]

/** Returns the current fingerprint of a run's input, or `undefined` if the file is missing. */
export function hashInput(name: string): string | undefined {
  if (name === HARNESS_INPUT) return fingerprint()
  if (name === RUNBOOK_INPUT) return fingerprint(join(ROOT, 'runbook'))
  if (name === IMAGES_INPUT) {
    const settings = Object.entries(process.env).filter(([each]) => each.startsWith('DRILL_IMAGE_'))
    return settings.sort().join(' ')
  }
  return existsSync(name) ? fingerprint(name) : undefined
}

/** Whether an input is a JavaScript or TypeScript file, such as a scenario. */
export const isCodeFile = (input: string): boolean => /\.[jt]s$/.test(input)

/** Whether an input is read again during a run, as procedures are. Code is loaded only once. */
export const isReadAgain = (input: string): boolean =>
  input !== HARNESS_INPUT && input !== IMAGES_INPUT && !isCodeFile(input)

/** Returns the name of the first input that no longer matches its recorded fingerprint. */
export const findChanged = (inputs: Readonly<Record<string, string>>): string | undefined =>
  Object.keys(inputs).find((name) => hashInput(name) !== inputs[name])
