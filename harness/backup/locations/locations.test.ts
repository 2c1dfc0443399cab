import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { inNewFolder } from '../../cluster/snapshot/unpack.ts'

test('a link in a folder does not expose another file of this host', () =>
  inNewFolder(async (root) => {
    for (const name of ['backups', 'private']) mkdirSync(`${root}/${name}`)
    writeFileSync(`${root}/private/a.snap`, 'a password')
    symlinkSync('../private/a.snap', `${root}/backups/file.snap`)
    symlinkSync('../private', `${root}/backups/folder`)
    const { stdout, stderr } = await callDrill(['snapshot', 'inspect', `${root}/backups`])
    expect(stdout).toBe('')
    expect(stderr).toMatch(/skipped .*file.snap.*the link leaves the folder/)
  }))

test('the name of an object neither leaves the bucket, nor adds a command to a hint', async () => {
  const listed = ['../other/a.snap', 'b;id'].map((key) => `<Contents><Key>${key}</Key></Contents>`)
  const asked: string[] = []
  await using store = createServer(({ url = '' }, response) => {
    asked.push(url)
    if (url.includes('list-type')) response.end(`<Result>${listed.join('')}</Result>`)
    else response.writeHead(403).end()
  }).listen(0, '127.0.0.1')
  await once(store, 'listening')
  const endpoint = `http://127.0.0.1:${(store.address() as AddressInfo).port}`
  const env = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b', AWS_REGION: 'us-east-1' }
  const { stderr } = await callDrill(
    ['snapshot', 'inspect', 's3://ours/', '--endpoint', endpoint],
    env,
  )
  expect(asked.join()).not.toContain('other')
  expect(stderr).toContain("aws s3 cp 's3://ours/b;id' .")
})
