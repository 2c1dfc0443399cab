import { seconds } from '../lib/time.ts'
import { getErrorMessage } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Procedure } from '../runbook/procedure.ts'
import type { ShellPlace } from '../runbook/procedure-host.ts'
import { getBlockMode, ShellClosed, type Spawn, Terminal } from '../runbook/terminal.ts'

/** `runsPrograms` is set if a step is not a shell script, and so runs from a file in `/tmp`. */
type NeededShell = ShellPlace & { readonly runsPrograms: boolean }

/** Lists each shell that these procedures may open. Any node may be the one that is down. */
export function listShells(
  procedures: readonly Procedure[],
  nodes: readonly string[],
): readonly NeededShell[] {
  const shells = procedures.flatMap(({ folders, steps }) => {
    const ofSteps = steps.flatMap(({ blocks, host = '', user }) => {
      if (blocks.length === 0) return []
      const runsPrograms = getBlockMode(blocks.join('\n')) === 'program'
      const hosts = ['down', 'leader', 'survivor'].includes(host) ? nodes : host.split(' ')
      return hosts.map((node) => ({ node, folders, user, runsPrograms }))
    })
    return [{ node: '', folders, user: undefined, runsPrograms: false }, ...ofSteps]
  })
  return [...new Map(shells.map((shell) => [JSON.stringify(shell), shell])).values()]
}

/**
 * Opens a shell, and checks that `true` succeeds and `false` fails in it. No command of the user runs.
 * @throws {WrongInput} with the host and what the shell has printed
 */
export async function tryShell(
  { node, user, runsPrograms }: NeededShell,
  spawn: Spawn,
): Promise<void> {
  let terminal: Terminal | undefined
  try {
    terminal = await Terminal.open(spawn, { isPrivate: true })
    for (const block of ['true', ...(runsPrograms ? ['#!/usr/bin/env true'] : []), 'false']) {
      const rules = { tolerate: () => false }
      const { exitCode, failure, output } = await terminal.run(block, rules, seconds(30))
      const isRight = block === 'false' ? failure !== undefined : exitCode === 0
      if (!isRight) throw new ShellClosed(`"${block}" ended with ${exitCode}`, output)
    }
  } catch (cause) {
    const place = `${node || 'this host'}${user ? ` as ${user}` : ''}`
    const output = cause instanceof ShellClosed ? cause.output.trim().split('\n').slice(-3) : []
    const lines = [
      `the procedures need a shell on ${place}, and that shell does not work: ${getErrorMessage(cause)}`,
      ...output.filter(Boolean),
      'Steps need bash 5 as the first bash in PATH, and a writable /tmp. On macOS, run "brew install bash"',
    ]
    throw new WrongInput(lines.join('\n'), { cause })
  } finally {
    await terminal?.kill()
  }
}
