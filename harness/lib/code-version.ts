import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

/** The code that determines a run. A user's scenario may be anywhere else in the checkout. */
const OUR_CODE = ['harness', 'scenarios', 'load']
const PARTS = [...OUR_CODE, 'runbook', 'compose', 'package-lock.json']

/** `isChanged`: the work tree had uncommitted changes. */
type CodeVersion = { readonly commit: string; readonly isChanged: boolean }

/** Version of this harness. */
export function codeVersion(): CodeVersion {
  const git = (...args: readonly string[]) =>
    execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' }).trim()
  try {
    // build-package.ts writes this file for a package, and git for an archive (.gitattributes).
    const written = readFileSync(join(ROOT, 'version.json'), 'utf8')
    if (!written.includes('$Format')) return JSON.parse(written)
    const changes = git('status', '--porcelain', '--', ...PARTS.map((part) => `:/${part}`))
    return { commit: git('rev-parse', 'HEAD'), isChanged: changes !== '' }
  } catch {
    return { commit: 'unknown', isChanged: true } // not a git checkout
  }
}

/** `cc43d69a1f, with changes`. The shards of a run may come from several commits. */
export const describeVersion = ({ commit, isChanged }: CodeVersion): string =>
  `${commit.replaceAll(/(\w{10})\w+/g, '$1')}${isChanged ? ', with changes' : ''}`

/**
 * SHA-256 of the code of vault-drill, or of the file or folder of a user. Tests, hidden files,
 * `node_modules`, runs and files above 1 MB do not count.
 */
export function fingerprint(userPath?: string): string {
  const hash = createHash('sha256')
  const paths = userPath === undefined ? OUR_CODE.map((part) => join(ROOT, part)) : [userPath]
  for (const path of paths) {
    const isFolder = statSync(path).isDirectory()
    const files = isFolder ? readdirSync(path, { recursive: true, encoding: 'utf8' }).sort() : ['']
    for (const file of files) {
      if (DOES_NOT_COUNT.test(file)) continue
      const found = statSync(join(path, file), { throwIfNoEntry: false })
      if (!found?.isFile() || found.size > 1e6) continue
      // `latest` is a link to one of them.
      const below = realpathSync(join(path, file)).slice(realpathSync(path).length)
      if (/\/\d{8}T\d{6}Z-/.test(below)) continue
      hash.update(`${file}\n`).update(readFileSync(join(path, file)))
    }
  }
  return hash.digest('hex')
}

const DOES_NOT_COUNT = /(^|\/)(\.|node_modules\/)|\.test\./

/** Inputs of a run that are not paths: the built-in files, and the images that the user chose. */
export const OURS = 'vault-drill itself'
export const PROCEDURES = 'the runbook of vault-drill'
export const IMAGES = 'DRILL_IMAGE_*'

/** SHA-256 of an input as it is now; `undefined` when there is no such file. */
export function hashInput(name: string): string | undefined {
  if (name === OURS) return fingerprint()
  if (name === PROCEDURES) return fingerprint(join(ROOT, 'runbook'))
  if (name === IMAGES) {
    const settings = Object.entries(process.env).filter(([each]) => each.startsWith('DRILL_IMAGE_'))
    return settings.sort().join(' ')
  }
  return existsSync(name) ? fingerprint(name) : undefined
}

/** Procedures are read each time they run. Everything else is read only at the start of a run. */
export const isReadAgain = (input: string): boolean =>
  input !== OURS && input !== IMAGES && !/\.[jt]s$/.test(input)

/** The first input that has changed. */
export const findChanged = (inputs: Readonly<Record<string, string>>): string | undefined =>
  Object.keys(inputs).find((name) => hashInput(name) !== inputs[name])
