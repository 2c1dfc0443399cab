import { hash } from 'node:crypto'
import { createWriteStream, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { DRILL } from '../../harness/drill/kind.ts'
import type { ClientsPlan } from '../../harness/drill/record/plan.ts'
import { findMax } from '../../harness/lib/extremes.ts'
import { WrongInput } from '../../harness/lib/wrong-input.ts'
import { readRecord } from '../../harness/verdict/record/read-record.ts'
import type { Event, Operation } from '../../harness/verdict/record/record.ts'

/**
 * Rewrites the record of a scenario as if its clients had gone on before the read-back, at their
 * rates and against a healthy cluster. Its verdict has to be derived again.
 * @param requests how many it has afterwards, without the read-back
 * @throws {WrongInput} when it has more already, or no clients that write
 */
export async function stretchRecord(folder: string, requests: number): Promise<void> {
  const { plan, events, history, host } = await readRecord(folder, DRILL)
  const sent = history.filter(({ lane }) => lane !== 'read-back')
  if (!plan.clients?.write || sent.length > requests) {
    throw new WrongInput(`${folder} must have clients that write, and at most ${requests} requests`)
  }
  const from = findMax(sent.map(({ call }) => call))
  const cluster = new HealthyCluster(history)
  let addedMs = 0
  function* operations(rates: ClientsPlan): Generator<Operation> {
    yield* sent
    for (const [template, call] of scheduleOf(rates, sent, from).take(requests - sent.length)) {
      yield* cluster.respond(template, call)
      addedMs = Math.ceil(call - from)
    }
    for (const { due, call, end = call, ...read } of history) {
      if (read.lane !== 'read-back') continue
      yield { ...read, due: due + addedMs, call: call + addedMs, end: end + addedMs }
    }
    yield* cluster.readBack(addedMs)
  }
  await pipeline(
    operations(plan.clients).map(toLine),
    createWriteStream(join(folder, 'history.jsonl')),
  )

  const idle = Array.from({ length: addedMs / 1000 }, (_, second) => {
    return { at: from + 1000 * (second + 1), delayMs: 1, idle: 0.8, diskMs: 1 }
  })
  const samples = [...host.filter(({ at }) => at <= from), ...idle]
  writeFileSync(join(folder, 'host.jsonl'), samples.map(toLine).join(''))
  writeFileSync(join(folder, 'events.jsonl'), delayReadBack(events, addedMs).map(toLine).join(''))
}

const toLine = (value: object): string => `${JSON.stringify(value)}\n`

/** The requests from an instant on. Each is like the last successful one of its lane, or of its node. */
function* scheduleOf(rates: ClientsPlan, sent: readonly Operation[], from: number) {
  const served = sent.filter(({ outcome }) => outcome === 'ok')
  const last = new Map(served.map((each) => [`${each.lane} ${each.via}`, each]))
  const lanes = [...last.values()].flatMap((template) =>
    template.lane === 'read-back' || template.lane === 'standby'
      ? []
      : { template, everyMs: 1000 / rates[template.lane], due: from + 1 },
  )
  for (;;) {
    const next = lanes.reduce((a, b) => (b.due < a.due ? b : a))
    yield [next.template, next.due] as const
    next.due += next.everyMs
  }
}

/** As in `drill/traffic/clients.ts`. */
const OPERATIONS_PER_REGISTER = 200
const LATENCY_MS = 2

type Request = Pick<Operation, 'client' | 'lane' | 'via' | 'key' | 'id' | 'due' | 'call'>
type Stored = { readonly value: string; readonly version: number }

/** Responds as one copy of the data would. It uses secrets of its own. */
class HealthyCluster {
  readonly #secrets = new Map<string, Stored>()
  readonly #lastReadBack: Operation
  #newest: Operation
  #lastId: number
  #registerOperations = 0

  constructor(history: readonly Operation[]) {
    const lastOf = (wanted: Operation['lane']) => {
      const found = history.findLast(({ lane, outcome }) => lane === wanted && outcome === 'ok')
      if (found === undefined) throw new WrongInput(`the record has no successful ${wanted}`)
      return found
    }
    this.#lastReadBack = lastOf('read-back')
    this.#newest = lastOf('write')
    this.#lastId = findMax(history.map(({ id }) => id))
  }

  /** The lines of one request. A write has two, as in a real history. */
  respond(template: Operation, call: number): readonly Operation[] {
    const { client, lane, via } = template
    const request = { id: ++this.#lastId, client, lane, via, due: call, call }
    const end = call + LATENCY_MS
    if (lane === 'health') return [{ ...template, ...request, end }]
    if (lane === 'write') {
      const lines = this.#write({ ...request, key: `journal/stretched/${request.id}` })
      this.#newest = lines[1]
      return lines
    }
    if (lane !== 'register')
      return [{ ...this.#newest, ...request, f: 'read', cas: undefined, end }]
    const number = this.#registerOperations++
    const key = `register/stretched/${Math.floor(number / OPERATIONS_PER_REGISTER)}`
    return number % 2 === 0 ? this.#write({ ...request, key }) : [this.#read({ ...request, key })]
  }

  /** Reads each secret once, at the end of the recorded read-back. */
  *readBack(delayMs: number): Generator<Operation> {
    const { client, lane, via } = this.#lastReadBack
    const call = this.#lastReadBack.call + delayMs
    for (const key of this.#secrets.keys()) {
      yield this.#read({ id: ++this.#lastId, client, lane, via, key, due: call, call })
    }
  }

  #write(request: Request): readonly [Operation, Operation] {
    const { key, client, id, call } = request
    const text = `${key} by ${client}, operation ${id}`
    const value = `${text}, sha256 ${hash('sha256', text)}`
    const cas = this.#secrets.get(key)?.version ?? 0
    const version = cas + 1
    this.#secrets.set(key, { value, version })
    const sent = { ...request, f: 'write', cas, value, outcome: 'unknown' } as const
    return [sent, { ...sent, outcome: 'ok', end: call + LATENCY_MS, status: 200, version }]
  }

  #read(request: Request): Operation {
    const response = { outcome: 'ok', end: request.call + LATENCY_MS, status: 200 } as const
    return { ...request, f: 'read', ...response, ...this.#secrets.get(request.key) }
  }
}

/** The run ends at the same time of day, and begins earlier: a run in the future cannot be signed. */
function delayReadBack(events: readonly Event[], delayMs: number): readonly Event[] {
  const first = events.findIndex((event) => event.type === 'phase' && event.name === 'read-back')
  return events.map((event, i) => {
    if (i >= first) return { ...event, at: event.at + delayMs }
    if (event.type !== 'clock') return event
    return { ...event, utc: new Date(Date.parse(event.utc) - delayMs).toISOString() }
  })
}
