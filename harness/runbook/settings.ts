import { basename, dirname, join } from 'node:path'
import { WrongInput } from '../lib/wrong-input.ts'
import { readBash } from './bash.ts'
import { provideRunbook, type RunbookSite } from './built-in.ts'
import { readIfFile } from './files.ts'
import { type Procedure, readMarkdown, shortenPath } from './procedure.ts'

/** Returns the blocks of "Before you start", and the files that they source with `. ~/runbook/NAME`. */
export function readOpeningScripts({ before, path }: Procedure, site: RunbookSite) {
  const texts = new Set([before.join('\n')])
  for (const text of texts) {
    for (const [, name = ''] of text.matchAll(/^\. ~\/runbook\/([^\s;]+)/gm)) {
      const own = readIfFile(join(dirname(path), name))
      texts.add(own ?? readIfFile(join(provideRunbook(site), name)) ?? '')
    }
  }
  return [...texts]
}

/**
 * Checks a procedure that sources `start.sh`. Its `settings.sh` must name what the sandbox has, and
 * its steps must not overwrite a setting, except for one command (`NAME=… command`).
 * @throws {WrongInput} with file, line and a hint
 */
export function checkSettings(
  procedure: Procedure,
  site: RunbookSite,
  isCopyInSandbox: boolean,
): void {
  const { path, before, steps } = procedure
  if (!before.some((block) => block.includes('. ~/runbook/start.sh'))) return
  const sourced = readOpeningScripts(procedure, site).slice(1).flatMap(listAssigned)
  const settings = new Set(sourced.map(({ name }) => name).filter((name) => /^[a-z]/.test(name)))
  const overwritten = [{ blocks: before, line: 1 }, ...steps].flatMap(({ blocks, line }) =>
    listAssigned(blocks.join('\n'))
      .filter(({ name }) => settings.has(name))
      .map(
        ({ name }) =>
          `${basename(path)}:${line}: the procedure overwrites "${name}", which is a setting. Rename the variable. To change the setting for one command, write: ${name}=VALUE COMMAND`,
      ),
  )
  const differing = isCopyInSandbox ? findDifferences(join(dirname(path), 'settings.sh'), site) : []
  const problems = new Set([...differing, ...overwritten])
  if (problems.size > 0) throw new WrongInput([...problems].join('\n'))
}

const listAssigned = (text: string) => readBash(text).assigned.filter((each) => !each.isTemporary)

/** Compares a copy's settings with those that follow from the project file. */
function findDifferences(path: string, site: RunbookSite): readonly string[] {
  const own = listAssigned(readIfFile(path) ?? '')
  const rendered = readMarkdown(join(provideRunbook(site), 'settings.sh'))
  return [...rendered.matchAll(/^(.*\S) +# project: (.*)/gm)].flatMap(([, text = '', key]) => {
    const [wanted] = listAssigned(text)
    const found = own.findLast(({ name }) => name === wanted?.name)
    if (found === undefined || found.values.join() === wanted?.values.join()) return []
    return `${shortenPath(path)}:${found.line}: ${found.name} is "${found.values.join(' ')}", but the sandbox has ${text}. Change ${key}, or make a new copy with "init --runbook"`
  })
}
