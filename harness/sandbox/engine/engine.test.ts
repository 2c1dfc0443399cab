import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connectEngine, readContextHost } from './engine.ts'

test.for([
  ['colima', 'unix:///home/me/.colima/default/docker.sock'],
  ['default', undefined],
])('the engine of the Docker context "%s" is found', ([currentContext, host]) => {
  const folder = mkdtempSync(join(tmpdir(), 'docker-'))
  const before = process.env.DOCKER_CONFIG
  onTestFinished(() => {
    if (before === undefined) delete process.env.DOCKER_CONFIG
    else process.env.DOCKER_CONFIG = before
    rmSync(folder, { recursive: true })
  })
  process.env.DOCKER_CONFIG = folder
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ currentContext }))
  const context = join(folder, 'contexts/meta', hash('sha256', 'colima'))
  mkdirSync(context, { recursive: true })
  const meta = { Endpoints: { docker: { Host: 'unix:///home/me/.colima/default/docker.sock' } } }
  writeFileSync(join(context, 'meta.json'), JSON.stringify(meta))
  expect(readContextHost()).toBe(host)
})

test.for([
  ['there is no socket', 'unix:///nowhere/docker.sock', 'not installed or not started'],
  ['nothing listens', 'tcp://127.0.0.1:1', 'Docker is not started'],
  ['the address is none', 'tcp://a b', 'DOCKER_HOST is wrong'],
  ['it runs on another host', 'tcp://192.0.2.1', 'run vault-drill on that host'],
  ['only SSH knows its name', 'ssh://no-such-host.invalid', 'run vault-drill on that host'],
] as const)('when %s, the error says what to do', async ([, address, fix]) => {
  const before = process.env.DOCKER_HOST
  onTestFinished(() => {
    if (before === undefined) delete process.env.DOCKER_HOST
    else process.env.DOCKER_HOST = before
  })
  process.env.DOCKER_HOST = address
  await expect(connectEngine()).rejects.toMatchObject({
    exitCode: 10,
    message: expect.stringContaining(fix),
  })
})
