import {
  chmodSync,
  createReadStream,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { type OneServer, startOneServer } from '../../../tests/support/one-server.ts'
import { runShell, shell } from '../../../tests/support/run-shell.ts'
import { readSnapshot } from '../../cluster/snapshot/snapshot.ts'
import { products } from '../../cluster/vault/products.ts'
import { HttpClient } from '../../lib/http.ts'
import { ensureTool } from '../../lib/packages/packages.ts'
import { minutes } from '../../lib/time.ts'
import { until } from '../../lib/until.ts'
import { createContainer } from '../../sandbox/engine/containers.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { buildRunLabels } from '../../sandbox/engine/sweep.ts'
import { resolveImages } from '../../sandbox/images/images.ts'
import type { Product } from '../../spec/product.ts'
import { inspectBinary } from '../host-binary.ts'
import { startIsolatedServer } from '../isolated-server.ts'
import { restore } from '../restore.ts'
import { isolateOnHost } from './bubblewrap.ts'
import type { Isolation, ServerProcess } from './isolation.ts'

const PRODUCTS = ['vault', 'openbao'] as const
const folder = mkdtempSync(join(tmpdir(), 'bubblewrap-'))
const AUDIT_FILE = join(folder, 'public/audit.log')
const AUDIT_DEVICES = {
  host: { type: 'file', options: { file_path: AUDIT_FILE } },
  usr: { type: 'file', options: { file_path: '/usr/local/vault/logs/audit.log' } },
  output: { type: 'file', options: { file_path: 'stdout' } },
}
const never = new AbortController().signal
const patient = { timeout: minutes(2), interval: 500 }

const testCommand = (name: string) =>
  `vault-drill snapshot test ${name}.snap --shares-fd 0 < ${name}.keys`

async function save(server: OneServer, name: string): Promise<void> {
  await server.save(join(folder, `${name}.snap`))
  const keys = server.shares.map((key) => key.reveal()).join('\n')
  writeFileSync(join(folder, `${name}.keys`), keys, { mode: 0o600 })
}

beforeAll(async () => {
  await ensureTool('bwrap', ['--version'], ['bubblewrap', 'iproute2'])
  chmodSync(folder, 0o755)
  await shell('mkdir -m 777 public; mkdir -m 700 private', folder)
  for (const product of PRODUCTS) {
    await using server = await startOneServer({ product })
    await server.enableKv2('secret')
    await server.api.call('POST', 'secret/data/a', { body: { data: { a: 'b' } } })
    // OpenBao's API creates no audit devices. server-log.contract.test.ts has them for both.
    for (const [name, body] of Object.entries(product === 'vault' ? AUDIT_DEVICES : {})) {
      await server.api.call('POST', `sys/audit/${name}`, { body })
    }
    await save(server, product)
    const program = `${server.container.name}:/usr/bin/${products[product].program}`
    await shell(`docker cp -L ${program} ${product}; ln ${product} private/`, folder)
  }
})
afterAll(() => rmSync(folder, { recursive: true }))

describe.for(PRODUCTS)('%s', (product) => {
  test('restores without Docker from a private folder, and writes no file of the host', async () => {
    const command = `DOCKER_HOST=unix:///none ${testCommand(product)} --binary private/${product}`
    expect(await shell(`${command} --metrics a.prom; cat a.prom`, folder)).toMatch(
      /^PASSED.*1 of 1 values.*^vault_drill_secrets_verified\S+ 1$/ms,
    )
    expect(existsSync(AUDIT_FILE)).toBe(false)
  })

  test('takes at most as long as with Docker', async ({ annotate }) => {
    const options = { docker: '', binary: `--binary ./${product}` }
    const tookMs = { docker: 0, binary: 0 }
    const runs: string[] = []
    // Raft's elections take a random time, and the order cancels a drift of the host's load.
    const order = ['docker', 'binary', 'binary', 'docker'] as const
    for (const arm of [...order, ...order]) {
      const from = performance.now()
      const printed = await shell(`${testCommand(product)} ${options[arm]}`, folder)
      const ms = Math.round(performance.now() - from)
      tookMs[arm] += ms / 4
      runs.push(`${arm} ${ms} ms:${printed.match(/ +\S+ s .*(Start|Restore) .*/g)?.join('')}`)
    }
    await annotate([JSON.stringify(tookMs), ...runs].join('\n'))
    expect(tookMs.binary).toBeLessThanOrEqual(tookMs.docker)
  })

  test('revokes an expired lease in its database only without the isolation', () =>
    restoreLease(product))
})

/** What Ubuntu's AppArmor profile does to the child of bubblewrap. */
const WITHOUT_CAPABILITIES = `set -- "\${@/#--cap-add/--cap-drop}"`

test.for([
  ['gives no capability', WITHOUT_CAPABILITIES, 'AppArmor profile'],
  ['keeps the network', 'shift; set -- --unshare-pid "$@"', 'would have the interfaces'],
  ['shows a device', 'set -- --dev /dev "$@"', "would have the host's files"],
  ['mounts a folder writable', `set -- "\${@/#--ro-bind-try/--bind-try}"`, 'not be read-only'],
  ['is forbidden', 'echo No permissions to create new namespace >&2; exit 1', 'No permissions'],
] as const)('nothing is restored if bubblewrap %s', async ([, change, says]) => {
  const script = `#!/bin/bash\n${change}\nexec /usr/bin/bwrap "$@"\n`
  writeFileSync(join(folder, 'bwrap'), script, { mode: 0o755 })
  const command = `PATH=$PWD:$PATH ${testCommand('openbao')} --binary ./openbao --metrics a.prom`
  const { status, printed } = await runShell(command, folder)
  expect({ status, printed }).toEqual({ status: 2, printed: expect.stringContaining(says) })
  expect(printed).not.toContain('Restore the snapshot')
  expect(readFileSync(join(folder, 'a.prom'), 'utf8')).toContain('result="inconclusive"} 1')
})

test("the guide's check tells whether bubblewrap may have capabilities", async () => {
  const guide = readFileSync(join(CHECKOUT, 'docs/guides/scheduled-tests.md'), 'utf8')
  const [check = 'false'] = /^bwrap .*/m.exec(guide) ?? []
  const script = `#!/bin/bash\n${WITHOUT_CAPABILITIES}\nexec /usr/bin/bwrap "$@"\n`
  writeFileSync(join(folder, 'bwrap'), script, { mode: 0o755 })
  const asUser =
    process.geteuid?.() === 0 ? 'setpriv --reuid 65530 --regid 65530 --clear-groups' : ''
  expect(await runShell(`${asUser} ${check}`, folder)).toEqual({ status: 0, printed: '' })
  const { printed } = await runShell(`PATH=$PWD:$PATH ${asUser} ${check}`, folder)
  expect(printed).toContain('Operation not permitted')
})

test('the server has nothing of the host, and a killed test leaves only its record', async () => {
  const printed = await shell(
    `export CANARY=1; mkdir tmp; echo 'the last result' > a.prom
    TMPDIR=$PWD/tmp ${testCommand('vault')} --binary ./vault --metrics a.prom > /dev/null 40< public &
    descend() { for child in $(pgrep -P $1); do echo $child; descend $child; done; }
    until server=$(descend $! | grep -Fxf <(pgrep -f '^/drill/server')); do kill -0 $!; sleep 0.1; done
    cat /proc/$server/{status,environ}
    echo "writable: $(awk '$6 !~ /^ro/ { print $5 }' /proc/$server/mountinfo | xargs);"
    echo "devices: $(find /proc/$server/root/ -xdev -type b,c | xargs);"
    echo "descriptors: $(readlink /proc/$server/fd/* | grep "$PWD" | xargs);"
    echo "first: $(grep -l '^NSpid:.*\\s1$' $(descend $! | sed 's|.*|/proc/&/status|') | xargs grep CapPrm);"
    all=$(descend $!); kill -9 $!
    for each in $all; do timeout 60 tail --pid $each -f /dev/null; done
    echo "left: $(find tmp -type f | xargs);"; cat a.prom`,
    folder,
  )
  expect(printed).toMatch(/^Uid:(\s[1-9]\d*){4}\nGid:(\s[1-9]\d*){4}\n/m)
  expect(printed).toMatch(/CapPrm:\s0+2\n.*NoNewPrivs:\s1.*TMPDIR/s) // only DAC_OVERRIDE
  expect(printed).not.toContain('CANARY')
  expect(printed).toContain('writable: /;\ndevices: ;\ndescriptors: ;\n')
  // The server cannot trace a first process that has more capabilities.
  expect(printed).toMatch(/first: CapPrm:\s0+1402;.*left: ;/s)
  expect(printed).toContain('result="missing"} 1')
})

test('no response is lost on a new connection', async () => {
  await using stack = new AsyncDisposableStack()
  const binary = await inspectBinary(join(folder, 'openbao'), 'openbao')
  const isolation = await isolateOnHost(binary.reference, stack)
  const { api } = await startIsolatedServer(isolation, binary, undefined, never)
  const http = new HttpClient(api.http.endpoint, { keepAlive: false })
  for (let i = 0; i < 2000; i++) {
    const { status } = await http.send({ method: 'GET', path: '/v1/sys/health', withinMs: 10_000 })
    expect(status).toBe(501)
  }
})

test("an engine that the user's binary lacks fails the test, as with --image", async () => {
  await using server = await startOneServer()
  await server.api.call('POST', 'sys/mounts/cards', { body: { type: 'totp' } })
  type Raw = { data: { value: string } }
  const { data } = await server.api.call<Raw>('GET', 'sys/raw/core/mounts')
  const value = data.value.replace('"type":"totp"', '"type":"transform"')
  await server.api.call('PUT', 'sys/raw/core/mounts', { body: { value } })
  await save(server, 'lacking')
  const command = `${testCommand('lacking')} --binary ./vault`
  expect(await runShell(command, folder)).toEqual({
    status: 1,
    printed: expect.stringContaining('cards/ cannot be used: this server has no plugin'),
  })
})

async function restoreLease(product: Product): Promise<void> {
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
  await using source = await startOneServer({ product })
  await issueLease(source, await database.readIp('bridge'))
  await source.save(path)
  await source.container.remove()
  const before = await countConnections()

  await using stack = new AsyncDisposableStack()
  const binary = await inspectBinary(join(folder, product), product)
  const isolation = await isolateOnHost(binary.reference, stack)
  let started: ServerProcess | undefined
  const start: Isolation['start'] = async (...args) => (started = await isolation.start(...args))
  const server = await startIsolatedServer({ ...isolation, start }, binary, undefined, never)
  const { seal = expect.fail(), ...snapshot } = await readSnapshot(createReadStream(path))
  await restore(server, path, { ...snapshot, seal }, source.shares)
  await expect.poll(() => started?.logs(), patient).toContain('failed to revoke lease')
  expect([await countConnections(), await countUsers()]).toEqual([before, 1])

  await using open = await startOneServer({ product })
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
}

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
