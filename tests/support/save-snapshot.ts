/**
 * The `setup` of cases that test a snapshot. It writes `backup.snap` of a new server, and its key
 * shares as `keys`, into the current folder. The snapshot has the secret `secret/s40`.
 */
import { writeFileSync } from 'node:fs'
import { startOneServer } from './one-server.ts'

await using server = await startOneServer()
await server.enableKv2('secret')
await server.api.call('POST', 'secret/data/s40', { body: { data: { value: 'v40' } } })
await server.save('backup.snap')
writeFileSync('keys', server.shares.map((key) => key.reveal()).join('\n'), { mode: 0o600 })
