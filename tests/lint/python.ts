import { dirname, join, relative } from 'node:path'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { runShell } from '../support/run-shell.ts'
import { installWheels } from './install.ts'
import { listSources } from './sources.ts'

export const REQUIREMENTS = join(import.meta.dirname, 'requirements.txt')

/** Tests need no type annotations. */
const TEST = /^(tests|fixtures)\/|(^|\/)test_[^/]*$|[._]test\.py$/

/** The programs of the runbook import from this folder. Any other file imports from its own. */
const RUNBOOK = 'runbook/bin/'

/**
 * Runs Ruff on each new Python file below `root`, and mypy on each one that is not a test.
 * @returns the command and the output of each check that has failed
 */
export async function findPythonProblems(root: string): Promise<readonly string[]> {
  const tools = await installWheels(REQUIREMENTS)
  const setting = (file: string) => shellQuote(join(import.meta.dirname, file))
  const ruff = `${shellQuote(join(tools, 'bin/ruff'))} --config ${setting('ruff.toml')}`
  const cache = shellQuote(join(tools, 'mypy-cache'))
  const mypy = `PYTHONPATH=${shellQuote(tools)} python3 -m mypy --config-file ${setting('mypy.ini')} --cache-dir ${cache}`
  const commands = listSources('python', root).flatMap((path) => {
    const base = path.startsWith(RUNBOOK) ? RUNBOOK : dirname(path)
    const types = `(cd ${shellQuote(base)} && ${mypy} ${shellQuote(relative(base, path))})`
    return [
      `${ruff} check --no-cache ${shellQuote(path)}`,
      `${ruff} format --no-cache --diff ${shellQuote(path)}`,
      ...(TEST.test(path) ? [] : [types]),
    ]
  })
  const problems: string[] = []
  for (const command of commands) {
    const { status, printed } = await runShell(command, root)
    if (status !== 0) problems.push(`${command}\n${printed}`)
  }
  return problems
}
