import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Shell } from '../cluster/shell.ts'
import { seconds } from '../lib/time.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { openProcess } from './terminal.ts'

const PROGRAM = '/opt/drill/attempt'
const ASIDE = '/var/tmp/earlier-attempts'
const MAX_NAMED_PATHS = 5
/** Each attempt gets new copies of the project's files, which are not worth a message. */
const COPIES = /^\/(root|home\/[^/]+)\/runbook(\/|$)/

type Watcher = { readonly stream: NodeJS.WritableStream; readonly ended: Promise<unknown> }

/**
 * One attempt of a procedure in the sandbox of `up`. If it does not finish, its processes are stopped,
 * and the next attempt moves its files aside. `bin/attempt` does that on each host, so that it also
 * happens when this process is killed.
 */
export class ProcedureAttempt {
  readonly #procedure: string
  readonly #events: Pick<EventLog, 'add'>
  readonly #watchers: Watcher[] = []
  #isFinished = false

  constructor(procedure: string, events: Pick<EventLog, 'add'>) {
    this.#procedure = procedure
    this.#events = events
  }

  /** Cleans a host, and begins to watch it. Call it before the attempt's first command there. */
  async include(shell: Shell, host: string): Promise<void> {
    const content = readFileSync(join(import.meta.dirname, 'bin/attempt'))
    await shell.put([{ path: PROGRAM, content, mode: 0o755 }])
    const key = createHash('sha256').update(this.#procedure).digest('hex')
    const { stream, output } = await openProcess(shell, [PROGRAM, key])
    stream.on('error', () => {}) // the procedure may destroy the host
    const lines = createInterface({ input: output }).on('error', () => {})
    const ended = new Promise<void>((resolve) => output.on('close', resolve))
    this.#watchers.push({ stream, ended })
    const first = new Promise<string>((resolve) => lines.once('line', resolve))
    const line = await Promise.race([first, ended.then(() => 'the host does not respond')])
    if (!line.startsWith('[')) throw new Error(`cannot begin the attempt on ${host}: ${line}`)
    const removed = (JSON.parse(line) as readonly string[]).filter((path) => !COPIES.test(path))
    if (removed.length === 0) return
    const more = removed.length - MAX_NAMED_PATHS
    const paths =
      removed.slice(0, MAX_NAMED_PATHS).join(', ') + (more > 0 ? ` and ${more} more` : '')
    const place = host === 'operator' ? "the operator's host" : host
    this.#events.add({
      type: 'note',
      text: `Moved what the last attempt left on ${place} to ${ASIDE}: ${paths}`,
    })
  }

  /** Keeps the files and the processes of this attempt, because later procedures may need them. */
  finish(): void {
    this.#isFinished = true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stream } of this.#watchers) stream.end(this.#isFinished ? 'finished\n' : '')
    // A frozen host cannot confirm, so limit the wait.
    const limit = sleep(seconds(30), undefined, { ref: false })
    await Promise.race([Promise.all(this.#watchers.map(({ ended }) => ended)), limit])
  }
}
