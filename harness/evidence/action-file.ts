/** The corrective actions that a team keeps in its repository, beside the project file. */

import { existsSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { visit } from 'yaml'
import { z } from 'zod'
import { runGit } from '../lib/code-version.ts'
import { readUserText } from '../lib/read-file.ts'
import { say } from '../lib/say.ts'
import { hasCredential } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { parseYaml } from '../lib/yaml.ts'
import { ACTION_FILE } from '../project/file-names.ts'
import { findProjectFile, locateBeside } from '../project/find-project.ts'
import { readYamlFile } from '../project/yaml-file.ts'
import { DUE_FORMS, isDue, isPlaceholder } from './action-fields.ts'
import type { Entry } from './entries.ts'

const Text = z.preprocess(
  (value) => (typeof value === 'object' ? value : `${value}`),
  z.string({ error: 'expected a text' }),
)
const Id = Text.refine((id) => /^[^\s/]+$/.test(id), {
  error:
    'expected an ID such as 20270105T031700Z-nightly, without a folder. Separate IDs by commas',
})
const Ids = z.union([Id, z.array(Id)]).default([])

const Written = z
  .strictObject({
    runs: Ids,
    differences: Ids,
    cause: Text.default(''),
    action: Text.default(''),
    owner: Text.default(''),
    due: Text.default('').refine((due) => isPlaceholder(due) || isDue(due), DUE_FORMS),
  })
  .refine(({ runs, differences }) => [runs, differences].flat().length > 0, {
    error: 'name the runs that this entry explains: runs: [ID]',
  })

const File = z.preprocess(
  // A file that has only comments is read as an empty map.
  (value) => (isDeepStrictEqual(value, {}) ? [] : value),
  z.array(Written, { error: 'expected a list of entries; begin each entry with "- runs:"' }),
)

/**
 * Reads the entries of the file, if it exists, each with the newest commit of its lines.
 * @throws {WrongInput} with the line of each mistake, or if the file contains a secret
 */
export function readActionFile(path: string): readonly Entry[] {
  const misnamed = path.replace(/yaml$/, 'yml')
  if (existsSync(misnamed))
    throw new WrongInput(`${misnamed} is not read; move its entries to ${path}`)
  if (!existsSync(path)) return []
  const text = readUserText(path)
  const lines = text.split('\n')
  const leak = lines.findIndex(hasCredential)
  if (leak >= 0)
    throw new WrongInput(
      `${path}:${leak + 1}: remove the secret, because the report quotes this file`,
    )
  const { value, findLine } = readYamlFile(path, File)
  const cut = findCutText(text)
  if (cut !== undefined)
    throw new WrongInput(`${path}:${cut}: YAML drops the text from # on; put the text in quotes`)
  const commits = blame(path)
  return value.map((written, i) => {
    const line = findLine([i])
    const end = i + 1 < value.length ? findLine([i + 1]) : lines.length + 1
    const own = commits
      .slice(line - 1, Math.max(line, end - 1))
      .filter((_, n) => !/^\s*(#|$)/.test(lines[line - 1 + n] ?? ''))
    const [runs, differences] = [written.runs, written.differences].map((ids) => [ids].flat()) as [
      string[],
      string[],
    ]
    const [cause = '', action = '', owner = '', due = ''] = (
      ['cause', 'action', 'owner', 'due'] as const
    ).map((key) => written[key].replaceAll(/\s+/g, ' ').trim())
    const isCommitted = own.every((each) => each !== undefined)
    const commit = isCommitted ? own.sort((a, b) => a.at - b.at).at(-1)?.commit : undefined
    const place = `${ACTION_FILE}:${line}`
    return { place, runs, differences, cause, action, owner, due, ...(commit && { commit }) }
  })
}

/** Returns the line of a text such as `See issue #42`. A comment has a space after its `#`. */
function findCutText(text: string): number | undefined {
  let line: number | undefined
  visit(parseYaml(text)[0], {
    Scalar(_, { type, range }) {
      const end = range?.[1] ?? text.length
      if (type === 'PLAIN' && /^ *#[^\s#]/.test(text.slice(end)))
        line ??= text.slice(0, end).split('\n').length
    },
  })
  return line
}

/**
 * Reads the entries for a review. A mistake in their file is only reported, because it must not keep
 * a night from being signed.
 * @param project a project file or its folder, in place of the nearest one
 * @throws {WrongInput} if `project` does not exist
 */
export function readEntriesForReview(project?: string): readonly Entry[] {
  const named = project === undefined ? undefined : findProjectFile(project)
  try {
    return readActionFile(locateBeside(named ?? findProjectFile(), ACTION_FILE))
  } catch (error) {
    if (!(error instanceof WrongInput)) throw error
    say(`${ACTION_FILE} is left out, and the audit report will refuse it: ${error.message}`)
    return []
  }
}

type Blamed = { readonly at: number; readonly commit: NonNullable<Entry['commit']> }

/** Returns the commit of each line. A changed line has none, nor has one whose commit a shallow clone lacks. */
function blame(path: string): readonly (Blamed | undefined)[] {
  const git = (...args: readonly string[]) => runGit(dirname(path), ...args)
  const isShallow = git('rev-parse', '--is-shallow-repository') === 'true'
  const output = git('blame', '--line-porcelain', '--', basename(path)) ?? ''
  return output.split(/\n(?=[\da-f]{40,} \d)/).map((part) => {
    const read = (key: string) => new RegExp(`^${key} (.*)`, 'm').exec(part)?.[1] ?? ''
    const [hash = ''] = part.split(' ')
    if (/^0*$/.test(hash) || (isShallow && /^boundary$/m.test(part))) return undefined
    const author = `${read('author')} ${read('author-mail')}`
    return { at: Number(read('committer-time')), commit: { hash, author } }
  })
}
