import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readBash, type ShellCommand } from './bash.ts'
import { RUNBOOK } from './built-in.ts'
import type { Procedure } from './procedure.ts'

/**
 * The programs that a procedure calls, although the operator's host lacks them. A function counts
 * only if the procedure reaches it.
 * @param platform selects the file of the verbs, such as `systemd` for `lib/systemd.sh`
 * @param lacking the programs that the host does not have
 */
export function findMissingPrograms(
  procedure: Procedure,
  platform: string,
  lacking: readonly string[],
): readonly string[] {
  return [...findCalls(procedure, platform)].filter((name) => lacking.includes(name))
}

/** Whether a procedure reaches the function of the library that fetches key shares. */
export const usesKeyShares = (procedure: Procedure, platform: string): boolean =>
  findCalls(procedure, platform).has('three_shares')

/** The names of all commands that a procedure reaches. */
function findCalls(procedure: Procedure, platform: string): ReadonlySet<string> {
  const blocks = procedure.steps.flatMap((step) => step.blocks)
  const texts = [...openingOf(procedure, platform), ...blocks]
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
 * The blocks of "Before you start", and the files that they source with `. ~/runbook/NAME`. They stay
 * separate texts, so that `readBash` parses each file once for all procedures.
 */
export function openingOf({ before, path }: Procedure, platform: string): readonly string[] {
  // A procedure for one platform is in a folder below the runbook. The host also has the built-in files.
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
