/** Finds the source files of a language. It asks no Git, so that an unpacked archive is checked too. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ignore from 'ignore'
import { CHECKOUT } from '../support/checkout.ts'

type Language = { readonly suffix: RegExp; readonly shebang?: RegExp }

const LANGUAGES = {
  go: { suffix: /\.go$/ },
  python: { suffix: /\.pyi?$/, shebang: /^#!.*\bpython/ },
  shell: { suffix: /\.(ba)?sh$/, shebang: /^#!.*\b(ba|da)?sh\b/ },
} as const satisfies Readonly<Record<string, Language>>

/** The files from before their language had a check. */
export const UNCHECKED: readonly string[] =
  readFileSync(join(import.meta.dirname, 'unchecked.txt'), 'utf8').match(/^[^#\n].*/gm) ?? []

/** Lists the files that a language's linter must accept, relative to `root`. */
export function listSources(language: keyof typeof LANGUAGES, root = CHECKOUT): readonly string[] {
  const { suffix, shebang }: Language = LANGUAGES[language]
  const isSource = (path: string) =>
    suffix.test(path) || shebang?.test(readFileSync(join(root, path), 'latin1'))
  return listFiles(root).filter((path) => !UNCHECKED.includes(path) && isSource(path))
}

/** Lists all files below `root`, also hidden ones, except those that our `.gitignore` names. */
function listFiles(root: string): readonly string[] {
  const rules = ignore().add(
    ['.git', readFileSync(join(CHECKOUT, '.gitignore'), 'utf8')].join('\n'),
  )
  const list = (folder: string): readonly string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name)
      if (entry.isDirectory()) return rules.ignores(`${path}/`) ? [] : list(path)
      return entry.isFile() && !rules.ignores(path) ? [path] : []
    })
  return list('').toSorted()
}
