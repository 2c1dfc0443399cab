import {
  createReadStream,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type OneServer, startOneServer } from '../../../tests/support/one-server.ts'
import { runShell, shell } from '../../../tests/support/run-shell.ts'
import { readSnapshot } from '../../cluster/snapshot/snapshot.ts'
import { ensureTool } from '../../lib/packages/packages.ts'
import { minutes } from '../../lib/time.ts'
import { until } from '../../lib/until.ts'
import { createContainer } from '../../sandbox/engine/containers.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { buildRunLabels } from '../../sandbox/engine/sweep.ts'
import { resolveImages } from '../../sandbox/images/images.ts'
import { inspectBinary } from '../host-binary.ts'
import { startIsolatedServer } from '../isolated-server.ts'
import { restore } from '../restore.ts'
import { isolateOnHost } from './bubblewrap.ts'
import type { Isolation, ServerProcess } from './isolation.ts'

const folder = mkdtempSync(join(tmpdir(), 'bubblewrap-'))
const AUDIT_FILE = join(folder, 'audit.log')
const never = new AbortController().signal
const patient = { timeout: minutes(2), interval: 500 }

const testCommand = (product: string) =>
  `node "$CHECKOUT/harness/cli.ts" snapshot test ${product}.snap --shares-fd 0 < ${product}.keys`

beforeAll(async () => {
  await ensureTool('bwrap', ['--version'], ['bubblewrap', 'iproute2'])
  for (const [product, program] of [
    ['vault', 'vault'],
    ['openbao', 'bao'],
  ] as const) {
    await using server = await startOneServer({ product })
    await server.enableKv2('secret')
    await server.api.call('POST', 'secret/data/a', { body: { data: { a: 'b' } } })
    const body = { type: 'file', options: { file_path: AUDIT_FILE } }
    if (product === 'vault') await server.api.call('POST', 'sys/audit/file', { body })
    await server.save(join(folder, `${product}.snap`))
    writeFileSync(
      join(folder, `${product}.keys`),
      server.shares.map((key) => key.reveal()).join('\n'),
    )
    await shell(`docker cp ${server.container.name}:/usr/bin/${program} ${product}`, folder)
  }
})
afterAll(() => rmSync(folder, { recursive: true }))

test.for(['vault', 'openbao'])(
  '%s restores without Docker, and writes no file of the host',
  async (product) => {
    const command = `DOCKER_HOST=unix:///none ${testCommand(product)} --binary ./${product}`
    expect(await shell(command, folder)).toMatch(/^PASSED.*1 of 1 values/ms)
    expect(existsSync(AUDIT_FILE)).toBe(false)
  },
)

test('it is not slower than with Docker', async ({ annotate }) => {
  const tookMs = { '': 0, '--binary ./vault': 0 }
  for (const option of ['', '--binary ./vault', '--binary ./vault', ''] as const) {
    const from = performance.now()
    await shell(`${testCommand('vault')} ${option}`, folder)
    tookMs[option] += Math.round((performance.now() - from) / 2)
  }
  await annotate(JSON.stringify(tookMs))
  expect(tookMs['--binary ./vault']).toBeLessThan(tookMs[''])
})

test.for([
  [
    'keeps the network',
    'shift; exec /usr/bin/bwrap --unshare-pid "$@"',
    'would have the interfaces',
  ],
  ['is forbidden', 'echo No permissions to create new namespace >&2; exit 1', 'No permissions'],
] as const)('nothing is restored if bubblewrap %s', async ([, script, says]) => {
  writeFileSync(join(folder, 'bwrap'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const command = `PATH=$PWD:$PATH ${testCommand('vault')} --binary vault --metrics a.prom`
  const { status, printed } = await runShell(command, folder)
  expect({ status, printed }).toEqual({ status: 2, printed: expect.stringContaining(says) })
  expect(printed).not.toContain('Restore the snapshot')
  expect(readFileSync(join(folder, 'a.prom'), 'utf8')).toContain('result="inconclusive"} 1')
})

test('the server has only DAC_OVERRIDE and no variable of ours, and ends with a killed test', async () => {
  const printed = await shell(
    `CANARY=1 ${testCommand('vault')} --binary ./vault > /dev/null &
    until server=$(pgrep -nf '^/drill/server'); do kill -0 $!; sleep 0.1; done
    cat /proc/$server/{status,environ}; kill -9 $!
    timeout 60 tail --pid $server -f /dev/null`,
    folder,
  )
  expect(printed).toMatch(/CapPrm:\s0+2\n.*NoNewPrivs:\s1.*TMPDIR/s)
  expect(printed).not.toContain('CANARY')
})

test('an expired lease is revoked in its database only without the isolation', async () => {
  const engine = await connectEngine()
  await using database = await createContainer(engine.docker, {
    name: `drill-lease-${process.pid}`,
    image: (await resolveImages(engine, ['database'])).database,
    command: ['--log_connections=on'],
    labels: buildRunLabels(`lease-${process.pid}`),
    network: { name: 'bridge' },
  })
  await database.start()
  const sql = (text: string) => database.script(`psql -Ath /tmp -U postgres -c "${text}"`)
  await until('PostgreSQL starts', () => sql("ALTER ROLE postgres PASSWORD 'a'"), {
    withinMs: minutes(1),
  })
  const countUsers = async () =>
    Number(await sql("SELECT count(*) FROM pg_roles WHERE rolname LIKE 'v-%'"))
  const countConnections = async () => (await database.logs()).match(/received: host=\d/g)?.length
  const path = join(folder, 'lease.snap')
  await using source = await startOneServer()
  await issueLease(source, await database.readIp('bridge'))
  await source.save(path)
  await source.container.remove()
  const before = await countConnections()

  await using stack = new AsyncDisposableStack()
  const binary = await inspectBinary(join(folder, 'vault'), 'vault')
  const isolation = await isolateOnHost(binary.reference, stack)
  let started: ServerProcess | undefined
  const start: Isolation['start'] = async (...args) => (started = await isolation.start(...args))
  const server = await startIsolatedServer({ ...isolation, start }, binary, undefined, never)
  const { seal = expect.fail(), ...snapshot } = await readSnapshot(createReadStream(path))
  await restore(server, path, { ...snapshot, seal }, source.shares)
  await expect.poll(() => started?.logs(), patient).toContain('failed to revoke lease')
  expect([await countConnections(), await countUsers()]).toEqual([before, 1])

  await using open = await startOneServer()
  await open.api.http.send({
    ...{ method: 'POST', path: '/v1/sys/storage/raft/snapshot-force', withinMs: minutes(1) },
    headers: { 'X-Vault-Token': open.rootToken.reveal() },
    body: readFileSync(path),
  })
  const unsealAndCount = async () => {
    for (const key of source.shares)
      await open.api.call('PUT', 'sys/unseal', { body: { key: key.reveal() } })
    return countUsers()
  }
  await expect.poll(unsealAndCount, patient).toBe(0)
  expect(await countConnections()).not.toBe(before)
})

async function issueLease({ api }: OneServer, address: string): Promise<void> {
  const post = (path: string, body: object) => api.call('POST', path, { body })
  await post('sys/mounts/database', { type: 'database' })
  await post('database/config/app', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://postgres:a@${address}/postgres`,
    allowed_roles: '*',
  })
  await post('database/roles/app', {
    db_name: 'app',
    creation_statements: 'CREATE ROLE "{{name}}"',
    default_ttl: '10s',
  })
  await api.call('GET', 'database/creds/app')
}
