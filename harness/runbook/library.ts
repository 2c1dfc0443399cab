import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readBash, type ShellCommand } from './bash.ts'
import { RUNBOOK } from './built-in.ts'
import type { Procedure } from './procedure.ts'

/**
 * Returns the names of all commands that a procedure calls, directly or through functions.
 * @param platform selects the library file, such as `systemd` for `lib/systemd.sh`
 */
export function findCalls(procedure: Procedure, platform: string): ReadonlySet<string> {
  const blocks = procedure.steps.flatMap((step) => step.blocks)
  const texts = [...readOpeningScripts(procedure, platform), ...blocks]
  const commands = texts.flatMap((text) => readBash(text).commands)
  const bodies = Map.groupBy(commands, ({ inFunction }) => inFunction)
  const reached = new Set<ShellCommand>(bodies.get(undefined))
  // A function may be an argument of another: `wait_for 60 is vault-1 leader`.
  for (const { name, words } of reached) {
    for (const command of [name, ...words].flatMap((word) => bodies.get(word) ?? [])) {
      reached.add(command)
    }
  }
  return new Set([...reached].map(({ name }) => name))
}

/**
 * Returns the blocks of "Before you start", and the files that they source with `. ~/runbook/NAME`.
 * The texts are not joined, so that `readBash` can cache each file.
 */
export function readOpeningScripts(
  { before, path }: Procedure,
  platform: string,
): readonly string[] {
  // Search the parent folder too, because platform-specific procedures are in a subfolder.
  const folders = [dirname(path), dirname(dirname(path)), RUNBOOK]
  const texts = new Set([before.join('\n')])
  for (const text of texts) {
    for (const [, name = ''] of text.matchAll(/^\. ~\/runbook\/([^\s;]+)/gm)) {
      const files = folders.map((folder) => join(folder, name.replace('$platform', platform)))
      const file = files.find((each) => existsSync(each))
      if (file !== undefined) texts.add(readFileSync(file, 'utf8'))
    }
  }
  return [...texts]
}
