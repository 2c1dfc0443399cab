import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Cluster } from '../cluster/cluster.ts'
import { maskSecrets } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { provideRunbook } from '../runbook/built-in.ts'
import { describeSite } from '../runbook/prepare-host.ts'
import { openShell } from '../runbook/shell.ts'
import type { Tool } from '../runbook/stubs/stubs.ts'
import type { EventLog } from '../verdict/record/event-log.ts'

/** Reports each command to the harness: exit code, milliseconds, and its line in the history. */
const SETUP = `PS1='\\w \\$ ' HISTCONTROL= HISTFILE= IGNOREEOF=1
PS0='\${began:$((began=\${EPOCHREALTIME/[^0-9]/},0)):0}'
PROMPT_COMMAND=report
report() {
  local status=$?
  [ -z "$began" ] || typed $status $(((\${EPOCHREALTIME/[^0-9]/} - began) / 1000)) "$(HISTTIMEFORMAT= history 1)"
  began=
}
# Releases the lock of this shell, which would block the procedure.
runbook() {
  [ "$1" != run ] || { [ -z "$window" ] || exec {window}>&-; window=; }
  command runbook "$@"
}
`

type Session = {
  readonly cluster: Cluster
  readonly events: EventLog
  /** The name under which the player's commands are recorded. */
  readonly player: string
  /** The commands available in the player's shell. The game day adds its own. */
  readonly tools: Record<string, Tool>
  /** The hints, from the vaguest to the most specific. */
  readonly hints: readonly string[]
  readonly findProcedurePath: (procedure: string) => string
  readonly run: (procedure: string) => Promise<void>
  /** Aborted when all is repaired, or the run is stopped. */
  readonly signal: AbortSignal
}

/** Lets a person diagnose and repair the fault. Each of their commands is recorded. */
export async function playGameDay(session: Session): Promise<void> {
  const { cluster, events, player, tools, hints, findProcedurePath, run, signal } = session
  let number = 0
  let hinted = 0
  let performed = 0
  const note = (text: string) => events.add({ type: 'note', text })
  const record = (title: string, ms = 0, why?: string) => {
    const to = events.clock.now()
    const step = { procedure: player, origin: 'shell', number: ++number, title } as const
    events.add({ type: 'step', ...step, outcome: 'done', from: to - ms, to, ...(why && { why }) })
  }
  Object.assign(tools, {
    async typed([status = '0', ms = '0', line = '']) {
      const command = line.replace(/^\s*\d+\s+/, '')
      const why = status === '0' ? undefined : `exit code ${status}`
      record(maskSecrets(command, cluster.secrets).slice(0, 500), Number(ms), why)
      return ''
    },
    async runbook([verb, name]) {
      if (verb === 'list') {
        note(`${player} reads the triage`)
        const index = join(provideRunbook(describeSite(cluster)), 'README.md')
        return readWithoutLinks(index).replace(/^## Routine.*/ms, '')
      }
      if (verb === 'show' && name !== undefined) {
        const text = readWithoutLinks(findProcedurePath(name))
        note(`${player} reads ${name}`)
        return text
      }
      if (verb !== 'run' || name === undefined) {
        throw new WrongInput('usage: runbook list, runbook show NAME, or runbook run NAME')
      }
      performed++
      await run(name)
      return 'done\n'
    },
    async hint() {
      const hint = hints[hinted] ?? 'There are no more hints.'
      if (hinted < hints.length)
        note(`${player} takes hint ${++hinted} of ${hints.length}: ${hint}`)
      return `${hint}\n`
    },
  } satisfies Record<string, Tool>)
  process.stdout.write(greeting(cluster))
  await openShell(await cluster.operator(), { setup: SETUP, signal })
  const isTerminal = process.stdin.isTTY === true
  events.add({ type: 'game-day', isTerminal, commands: number, hints: hinted, performed })
  const end = signal.aborted ? 'Everything is repaired' : 'You have left'
  process.stdout.write(`\n${end}. Now the data is read back.\n`)
  if (!signal.aborted) record('exit')
}

const LINK = /\[([^\]]+)\]\(([\w-]+)\.md\)/g

const readWithoutLinks = (path: string): string =>
  readFileSync(path, 'utf8').replaceAll(LINK, (_, text, procedure) =>
    text === procedure ? procedure : `${text} (runbook show ${procedure})`,
  )

const greeting = ({ can: { monitoring }, data: { options } }: Cluster): string => `
Something is broken, and clients keep writing and reading. Find it, and repair it.

  runbook list         shows the triage, which leads to a procedure
  runbook show NAME    prints a procedure
  runbook run NAME     runs a procedure for you
  drill-value NAME     prints what others would type: key-share-1, or root-token
  hint                 gives a hint; the report counts them
  exit                 gives up

Alerts   ${monitoring?.prometheus}/alerts${options.monitoring === 'quick' ? '   (each fires ten times sooner than in production)' : ''}
Manual steps of other people are already done, such as issuing a new certificate.
The game day ends when clients were served for 10 s after the repair. The sandbox has no outside access.

`
