import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { Secret } from '../../lib/secret.ts'
import { Clock } from '../../lib/time.ts'
import { readRecord } from '../../verdict/record/read-record.ts'
import { DRILL } from '../kind.ts'
import { USUAL_CLIENTS } from '../record/plan.ts'
import { startClients } from './start-clients.ts'

/** Nothing listens on this port. */
const closedPort = { host: '127.0.0.1', port: 1 }

const options = (folder: string) => ({
  folder,
  origin: new Clock().origin,
  token: new Secret('t'),
  path: 'secret/data/',
  seed: 'seed',
  rates: USUAL_CLIENTS,
  balancer: closedPort,
  nodes: { 'vault-1': closedPort },
  steadyMs: 100,
})

test('clients that cannot start report the cause', async () => {
  const folder = join(tmpdir(), 'no-such-folder')
  await expect(startClients(options(folder))).rejects.toThrow(/no-such-folder.* does not exist/)
})

test('clients without a server report and record the errors', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'clients-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const clients = await startClients(options(folder))
  await expect(clients.waitUntilServed(0, 100, { withinMs: 500 })).rejects.toThrow(
    /write: bad, .*ECONNREFUSED/,
  )
  await clients.stop()
  expect(clients.died.aborted).toBe(false)
  writeFileSync(join(folder, 'plan.json'), JSON.stringify(readKeptRun('bring-up').plan))
  const { history } = await readRecord(folder, DRILL)
  const writes = history.filter(({ lane }) => lane === 'write')
  expect(new Set(writes.map(({ outcome }) => outcome))).toEqual(new Set(['refused']))
})
