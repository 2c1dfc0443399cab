import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startLocalClients } from '../../../tests/support/local-clients.ts'
import { createKvStore, type Reply, startLocalServer } from '../../../tests/support/local-server.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { StorageFailed, watchStorage } from '../../lib/storage.ts'
import { NotYet, until } from '../../lib/until.ts'

const OTHER_VALUE = { data: { data: { value: 'older' }, metadata: { version: 1 } } }

test.for<[string, Reply, boolean]>([
  ['the value that was written', undefined, true],
  ['another value', [200, OTHER_VALUE], false],
  ['that the secret does not exist', [404, { errors: [] }], false],
])('whether clients are served, if a read returns %s', async ([, read, isServed]) => {
  const store = createKvStore()
  using server = await startLocalServer(
    (request, body) => (request.method === 'GET' && read) || store(request, body),
  )
  const clients = await startLocalClients(newFolder(), server)
  onTestFinished(() => clients.stop())
  const findResponse = () => {
    const lane = clients.status.lanes.find(({ lane }) => lane === 'read')
    // On a busy host, a request may also time out.
    if (lane?.state === 'good' || (lane?.state === 'bad' && lane.error?.startsWith('read ')))
      return lane.state
    throw new NotYet('no read has a response')
  }
  const state = await until('a read has a response', findResponse, { withinMs: 60_000 })
  expect(state).toBe(isServed ? 'good' : 'bad')
})

test("the run learns that the clients' process cannot write the history", async () => {
  const folder = newFolder()
  const path = join(folder, 'history.jsonl')
  mkdirSync(path)
  const failed: string[] = []
  using _ = watchStorage(folder, (failure) => failed.push(failure.path))
  using server = await startLocalServer(createKvStore())
  await expect(startLocalClients(folder, server)).rejects.toBeInstanceOf(StorageFailed)
  expect(failed).toEqual([path])
})
