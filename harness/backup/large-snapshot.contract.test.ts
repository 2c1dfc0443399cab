import {
  createReadStream,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { saveWithBallast } from '../../tests/support/ballast.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import { readSnapshot } from '../cluster/snapshot/snapshot.ts'
import { health, initialize } from '../cluster/vault/api.ts'
import type { Secret } from '../lib/secret.ts'
import { formatMs, minutes } from '../lib/time.ts'
import { NotYet, until } from '../lib/until.ts'
import { Container } from '../sandbox/engine/containers.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { removeRun } from '../sandbox/engine/sweep.ts'
import { resolveImages } from '../sandbox/images/images.ts'
import type { Product } from '../spec/product.ts'
import { type IsolatedServer, startIsolatedServer } from './isolated-server.ts'
import { isolateInContainers } from './isolation/containers.ts'
import { restore, resumeAfterRestart } from './restore.ts'

const engine = await connectEngine()
const folder = mkdtempSync(join(tmpdir(), 'large-snapshot-'))
afterAll(() => rmSync(folder, { recursive: true }))

const SEAL = { type: 'shamir', shares: 1, threshold: 1, keyIds: [] }
const WAIT = { withinMs: minutes(5) }

type Saved = { readonly path: string; readonly share: Secret; readonly rootToken: Secret }
const saved: Partial<Record<Product, Saved>> = {}

/** 100 MB, three times the default `max_request_size`. */
async function snapshotOf(product: Product): Promise<Saved> {
  const path = join(folder, `${product}.snap`)
  const ballast = { product, secrets: 200, bytesEach: 500_000 }
  saved[product] ??= { path, ...(await saveWithBallast(path, ballast)) }
  return saved[product]
}

describe.each(['vault', 'openbao'] as const)('the listener of %s', (product) => {
  async function testWith(settings: string) {
    const { path, share } = await snapshotOf(product)
    const [config, keys] = [join(folder, 'vault.hcl'), join(folder, 'keys')]
    writeFileSync(config, `storage "raft" { path = "/raft" }\nlistener "tcp" { ${settings} }\n`)
    writeFileSync(keys, share.reveal())
    const options = ['--vault-config', config, '--shares-fd', String(openSync(keys, 'r'))]
    return await callDrill(['snapshot', 'test', path, '--out', folder, ...options])
  }

  test('fails a restore that its http_read_timeout cuts off', async () => {
    const { stdout, status } = await testWith('http_read_timeout = "10ms"')
    expect(stdout).toMatch(/100 MB is cut off by http_read_timeout of 10 ms\.\n {2}Raise .*hcl:2/)
    expect(status).toBe(1)
  })

  test('passes the same file with a longer one, whatever its max_request_size', async () => {
    const { stdout, status } = await testWith('http_read_timeout = "10m", max_request_size = 1000')
    expect(stdout).toMatch(/the test needs about .* of memory for 100 MB/)
    expect(stdout).toContain('100 MB needs at least 1.34 Mbit/s')
    expect(status).toBe(0)
  })
})

test('a restore takes at most 1.3 times as long as the bare command', async () => {
  const file = await snapshotOf('vault')
  const snapshot = { ...(await readSnapshot(createReadStream(file.path))), seal: SEAL }
  const ours = (server: IsolatedServer) =>
    timeOf(() => restore(server, file.path, snapshot, [file.share]))
  const [oursMs, bareMs]: [number[], number[]] = [[], []]
  // In turns, and the best of each: other load on the host only adds time.
  for (let round = 0; round < 3; round++) {
    oursMs.push(await onNewServer(ours))
    bareMs.push(await onNewServer((server, container) => restoreBare(server, container, file)))
  }
  const ratio = Math.min(...oursMs) / Math.min(...bareMs)
  const times = `ours ${oursMs.map(formatMs).join(', ')}; bare ${bareMs.map(formatMs).join(', ')}`
  process.stdout.write(`restore ratio ${ratio.toFixed(2)}: ${times}\n`)
  expect(ratio).toBeLessThanOrEqual(1.3)
})

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const from = performance.now()
  await work()
  return performance.now() - from
}

async function onNewServer<T>(use: (server: IsolatedServer, container: Container) => Promise<T>) {
  const run = `restore-ratio-${process.pid}`
  const { vault, base } = await resolveImages(engine, ['vault', 'base'])
  const never = new AbortController().signal
  try {
    const isolation = await isolateInContainers(engine, run, base)
    const server = await startIsolatedServer(isolation, vault, undefined, never)
    return await use(server, new Container(engine.docker, `drill-${run}-server`))
  } finally {
    await removeRun(engine.docker, run)
  }
}

/** Milliseconds from the command until the server serves its data. The initialization is extra. */
async function restoreBare(server: IsolatedServer, container: Container, file: Saved) {
  const { api } = server
  await container.put(
    [{ path: '/memory/backup.snap', content: readFileSync(file.path) }],
    [],
    '/memory',
  )
  const { rootToken, keys } = await initialize(api, 'shamir', undefined, SEAL)
  await resumeAfterRestart(server, SEAL, keys)
  const env = { VAULT_ADDR: 'http://127.0.0.1:8200', VAULT_TOKEN: rootToken.reveal() }
  const command = 'vault operator raft snapshot restore -force /memory/backup.snap'.split(' ')
  const isSealed = async () => {
    if ((await health(api)) !== 'sealed') throw new NotYet('it is not')
  }
  const serves = async () => {
    await api.call('PUT', 'sys/unseal', { body: { key: file.share.reveal() } })
    await api.withToken(file.rootToken).call('GET', 'secret/metadata?list=true')
  }
  return await timeOf(async () => {
    expect(await container.exec(command, { env, ...WAIT })).toMatchObject({ exitCode: 0 })
    await until('the server seals itself', isSealed, WAIT)
    await until('the server has the data', serves, WAIT)
  })
}
