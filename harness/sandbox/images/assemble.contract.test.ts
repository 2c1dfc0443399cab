import { spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connectEngine, type Engine } from '../engine/engine.ts'

/** A copy of this checkout that pins a Toxiproxy version for which no image is cached. */
const copy = mkdtempSync(join(tmpdir(), 'assembly-'))
const VERSION = '0.0.1-test'
let engine: Engine

beforeAll(async () => {
  engine = await connectEngine()
  const root = join(import.meta.dirname, '../../..')
  for (const part of ['harness', 'compose', 'package.json']) {
    cpSync(join(root, part), join(copy, part), { recursive: true })
  }
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'))
  const pins = join(copy, 'compose/versions.env')
  const changed = readFileSync(pins, 'utf8')
    .replace(/^TOXIPROXY_VERSION=.*$/m, `TOXIPROXY_VERSION=${VERSION}`)
    .replace(/^TOXIPROXY_IMAGE=.*$/m, 'TOXIPROXY_IMAGE=none')
  writeFileSync(pins, changed)
})

afterAll(async () => {
  for (const tag of await builtTags()) await engine.docker.getImage(tag).remove()
  rmSync(copy, { recursive: true })
})

const getImage = () =>
  spawn(process.execPath, ['harness/cli.ts', 'images', 'get', 'toxiproxy'], { cwd: copy })

async function builtTags(): Promise<readonly string[]> {
  const filters = { reference: [`vault-drill/toxiproxy:${VERSION}-*`] }
  return (await engine.docker.listImages({ filters })).flatMap(({ RepoTags }) => RepoTags ?? [])
}

test('a killed build leaves no image, and the next two commands build it once', {
  timeout: 600_000,
}, async () => {
  const killed = getImage()
  for await (const line of killed.stderr) if (String(line).includes('assembling')) break
  killed.kill('SIGKILL')
  expect(await builtTags()).toEqual([])

  const both = [getImage(), getImage()]
  const tags = Promise.all(both.map(({ stdout }) => text(stdout)))
  const said = (await Promise.all(both.map(({ stderr }) => text(stderr)))).join('')
  const [built] = await builtTags()
  expect(await tags).toEqual([`${built}\n`, `${built}\n`])
  expect(said.match(/assembled in/g)).toHaveLength(1)
})
