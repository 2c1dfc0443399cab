import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { exitWhenIdle } from '../../lib/exit.ts'
import { type Endpoint, HttpClient } from '../../lib/http.ts'
import { parseJsonLines } from '../../lib/json-lines.ts'
import { Clock } from '../../lib/time.ts'
import { isServed, Recorder } from '../../runner/recorder.ts'
import { exitIfStorageFails } from './child-process.ts'
import type { ClientsSetup } from './clients.ts'
import { listWritten } from './read-back.decide.ts'

/** The clients must have stopped, and must have used the same folder, clock and path. */
export type ReadBackSetup = Pick<ClientsSetup, 'folder' | 'origin' | 'token' | 'path'> & {
  /** `balancer` or a node, and its address. */
  readonly via: string
  readonly endpoint: Endpoint
}

const AT_ONCE = 16
const TIMEOUT_MS = 2000
/** The read-back gives up after this time without any response. */
const GIVE_UP_AFTER_MS = 15_000

async function readAll({ folder, origin, via, endpoint, token, path }: ReadBackSetup) {
  const { keys, lastId } = await listWritten(parseJsonLines(join(folder, 'history.jsonl')))
  const clock = new Clock(origin)
  const recorder = new Recorder(folder, clock, { path, token: () => token }, lastId)
  let servedAt = clock.now()
  const isGivenUp = () => clock.now() - servedAt > GIVE_UP_AFTER_MS
  const queue = keys.values()
  const read = async (client: string) => {
    const http = new HttpClient(endpoint)
    // All clients take their secrets from the same queue.
    for (const key of queue) {
      if (isGivenUp()) break
      const due = clock.now()
      const request = { client, lane: 'read-back', f: 'read', key, via, due } as const
      let operation = await recorder.send(http, request, TIMEOUT_MS)
      while (!isServed(operation) && !isGivenUp()) {
        await sleep(200)
        operation = await recorder.send(http, request, TIMEOUT_MS, operation.id)
      }
      if (isServed(operation)) servedAt = clock.now()
    }
    http.close()
  }
  await Promise.all(Array.from({ length: AT_ONCE }, (_, n) => read(`read-back-${n + 1}`)))
  recorder.close()
}

process.once('message', async (setup: ReadBackSetup) => {
  exitIfStorageFails(setup.folder)
  await readAll(setup)
  exitWhenIdle()
})
process.on('disconnect', () => process.exit())
