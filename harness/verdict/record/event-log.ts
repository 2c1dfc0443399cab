import { join } from 'node:path'
import { JsonLines } from '../../lib/json-lines.ts'
import { ignoreReported } from '../../lib/storage.ts'
import type { Clock } from '../../lib/time.ts'
import { filterEvent, isRestrictedFolder } from './allow-list.ts'
import type { RecordKind } from './read-record.ts'
import { type CheckTitle, type Event, type EventBody, normalizeCheckTitle } from './record.ts'

/** Appends the events of a run to `events.jsonl`, and passes each one to a listener. */
export class EventLog {
  readonly clock: Clock
  /** Whether the allow-list filters the file. The listener and `all` still get whole events. */
  readonly isRestricted: boolean
  readonly #all: Event[] = []
  readonly #lines: JsonLines<Event>
  /** The events that the disk has not taken yet. The file never skips an event. */
  #unwritten: readonly Event[] = []
  readonly #kind: RecordKind | undefined
  readonly #listen: (event: Event) => void

  constructor(folder: string, clock: Clock, listen = (_: Event) => {}, kind?: RecordKind) {
    this.#kind = kind
    this.clock = clock
    this.isRestricted = isRestrictedFolder(folder)
    this.#lines = new JsonLines(join(folder, 'events.jsonl'))
    this.#listen = listen
  }

  get all(): readonly Event[] {
    return this.#all
  }

  /** A failed write is not thrown in a run, which watches its storage and then stops. */
  add(body: EventBody): void {
    const event: Event = { at: this.clock.now(), ...body }
    const shown = filterEvent(event, false)
    this.#all.push(shown)
    const line = this.isRestricted ? filterEvent(event, true, this.#kind) : shown
    this.#unwritten = [...this.#unwritten, line]
    try {
      this.flush()
    } catch (error) {
      ignoreReported(error)
    }
    this.#listen(shown)
  }

  /** Writes the events that an earlier write has failed to store. @throws {StorageFailed} */
  flush(): void {
    this.#lines.append(...this.#unwritten)
    this.#unwritten = []
  }

  /** Records a check. Without `found`, the check is met. */
  check(about: CheckTitle, expected: string, found = expected): void {
    const outcome = found === expected ? 'met' : 'missed'
    const title = normalizeCheckTitle(about)
    this.add({ type: 'check', kind: 'fact', ...title, expected, outcome, saw: found })
  }

  /** Records that something could not be checked. The verdict names it, and can still pass. */
  notChecked(what: string, why: string): void {
    this.add({ type: 'check', kind: 'fact', title: what, outcome: 'not-checked', saw: why })
  }

  close(): void {
    this.#lines.close()
  }
}
