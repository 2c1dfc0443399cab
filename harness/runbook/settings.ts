import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import { readBash, type ShellCommand } from './bash.ts'
import { RUNBOOK } from './built-in.ts'
import { type Procedure, readMarkdown } from './procedure.ts'

/**
 * Checks that a procedure which sources `lib.sh` overwrites none of its settings. `local` counts too,
 * because the functions of the library then see the local value. `override NAME=…` and
 * `NAME=… command` are deliberate.
 * @throws {WrongInput} with file, line and a hint
 */
export function checkSettings({ path, before, steps }: Procedure): void {
  const blocks = [
    ...before.map((text) => ({ text, from: 1 })),
    ...steps.flatMap(({ blocks, line }) => blocks.map((text) => ({ text, from: line }))),
  ]
  if (!blocks.some(({ text }) => readBash(text).commands.some(sourcesLibrary))) return
  const settings = readSettings(dirname(path))
  const problems = blocks.flatMap(({ text, from }) =>
    readBash(text)
      .assigned.filter(({ name, isTemporary }) => settings.has(name) && !isTemporary)
      .map(({ name, line }) => {
        const place = `${basename(path)}:${findLine(path, from, text.split('\n')[line - 1])}`
        return `${place}: the procedure overwrites "${name}", a setting of lib.sh. Rename the variable. To change the setting on purpose, write: override ${name}=VALUE`
      }),
  )
  if (problems.length > 0) throw new WrongInput([...new Set(problems)].join('\n'))
}

const sourcesLibrary = ({ name, words: [file = ''] }: ShellCommand): boolean =>
  (name === '.' || name === 'source') && /(^|\/)lib\.sh$/.test(file)

/** Returns the lower-case globals of `lib.sh`, preferring the user's `lib.sh` in `folder`. */
function readSettings(folder: string): ReadonlySet<string> {
  const own = join(folder, 'lib.sh')
  const { assigned } = readBash(
    readFileSync(existsSync(own) ? own : join(RUNBOOK, 'lib.sh'), 'utf8'),
  )
  const global = assigned.filter(({ inFunction, isTemporary }) => !inFunction && !isTemporary)
  return new Set(global.map(({ name }) => name).filter((name) => /^[a-z]/.test(name)))
}

/** Finds the first line with this text at or after line `from`. Falls back to `from`. */
function findLine(path: string, from: number, text = ''): number {
  const lines = readMarkdown(path).split('\n')
  return lines.findIndex((each, i) => i + 1 >= from && each.trim() === text.trim()) + 1 || from
}
