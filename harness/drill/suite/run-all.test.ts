import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import Dockerode from 'dockerode'
import { expect, test } from 'vitest'
import { checkRecord } from '../../../tests/support/check-record.ts'
import { startLocalServer } from '../../../tests/support/local-server.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { HEADER } from '../../../tests/support/write-run.ts'
import { RunFolder } from '../../runner/run-folder.ts'
import { readRunFile } from '../../verdict/record/run-file.ts'
import { DRILL } from '../kind.ts'
import { runAll } from './run-all.ts'

test('a run records which of its files have a secret', async () => {
  // No scenario is left to run, so an engine that has nothing and starts nothing is enough.
  using server = await startLocalServer(({ method, url = '' }) => {
    if (method !== 'GET') return [404]
    return [200, url.includes('/volumes') ? { Volumes: [] } : []]
  })
  const docker = new Dockerode({ protocol: 'http', host: server.host, port: server.port })
  const folder = RunFolder.create(DRILL, newFolder(), 'run', HEADER, [checkRecord('one').plan])
  writeFileSync(join(folder.path, 'one/vault-1.log'), `token hvs.${'CAESIJ0x'.repeat(4)}\n`)
  const { signal } = new AbortController()
  const images = { base: { id: 'base' } }
  await runAll({ engine: { docker }, images, folder, jobs: [], parallel: 1, signal } as never)
  expect(readRunFile(folder.path).leaks).toEqual(['one/vault-1.log'])
})
