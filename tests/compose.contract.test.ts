import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { KINDS } from '../harness/cli/kinds.ts'
import { createS3Client } from '../harness/cluster/aws/aws.ts'
import { ensureHostProgram } from '../harness/lib/packages/host-programs.ts'
import { composeFolder } from '../harness/lib/packages/recipe.ts'
import { pause } from '../harness/lib/until.ts'
import { readRun } from '../harness/report/read-run.ts'
import { connectEngine } from '../harness/sandbox/engine/engine.ts'
import { resolveImages } from '../harness/sandbox/images/images.ts'
import { SHAPES } from './support/public-shapes.ts'
import { runShell, shell } from './support/run-shell.ts'
import { buildTestImage } from './support/test-images.ts'

/** `compose/compose.yaml` runs as it is. An override replaces only its images and its host ports. */

const LOOK_ALIKES = {
  // The public image is Alpine, whose shell and tools are BusyBox.
  vault: `RUN apt-get update && apt-get install -y busybox && mkdir /alpine \\
 && busybox --install -s /alpine && ln -s /usr/bin/vault /alpine/
${SHAPES.vault}
ENV PATH=/alpine`,
  haproxy: 'STOPSIGNAL SIGUSR1\nUSER nobody',
  localstack: SHAPES.localstack,
}
const NODES = ['vault-1', 'vault-2', 'vault-3']

const folder = mkdtempSync(join(tmpdir(), 'compose-'))
/** The name is fixed, so that a run removes what a killed one has left. */
const COMPOSE = `'${await ensureHostProgram('docker-compose')}' --project-name vault-drill-test`

const compose = async (args: string) => (await shell(`${COMPOSE} ${args}`, folder)).trim()
const vault = (args: string) => compose(`exec -T cli vault ${args}`)
const findUrl = async (service: string, port = 8200) =>
  `http://${await compose(`port ${service} ${port}`)}`

async function up(): Promise<void> {
  const { status, printed } = await runShell(`${COMPOSE} up --wait`, folder)
  if (status !== 0) throw new Error(`${printed}\n${await compose('logs --tail 30')}`)
}

/** Returns the state and the vote of each node in Raft, such as `leader true`. */
async function listPeers(): Promise<Readonly<Record<string, string>>> {
  const rows = (await vault('operator raft list-peers')).split('\n').slice(2)
  const cells = rows.map((row) => row.split(/ +/))
  return Object.fromEntries(cells.map(([node, , state, votes]) => [node, `${state} ${votes}`]))
}

async function expectHealthy(): Promise<void> {
  const peers = Object.values(await listPeers()).sort()
  expect(peers).toEqual(['follower true', 'follower true', 'leader true'])
  for (const node of NODES) await compose(`exec -T ${node} vault status`) // fails if it is sealed
}

const findLeader = async () =>
  Object.entries(await listPeers()).find(([, state]) => state.startsWith('leader'))?.[0]

beforeAll(async () => {
  const names = ['vault', 'haproxy', 'localstack'] as const
  const own = await resolveImages(await connectEngine(), ['vault', 'base', 'localstack'])
  const images: Record<string, string> = {}
  for (const name of names) {
    const { reference } = own[name === 'haproxy' ? 'base' : name]
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${reference}\n${LOOK_ALIKES[name]}\n`)
    const isPublic = !reference.startsWith('vault-drill/')
    images[name] = isPublic ? reference : await buildTestImage(`compose-${name}`, folder)
  }
  const onFreePort = (port: number) => `ports: !override ["127.0.0.1::${port}"]`
  copyFileSync(join(composeFolder, 'compose.yaml'), join(folder, 'compose.yaml'))
  writeFileSync(
    join(folder, 'compose.override.yaml'),
    `services:
${NODES.map((node) => `  ${node}: { image: "${images.vault}", ${onFreePort(8200)} }`).join('\n')}
  haproxy: { image: "${images.haproxy}", ${onFreePort(8200)} }
  localstack: { image: "${images.localstack}", ${onFreePort(4566)} }
  init: { image: "${images.vault}" }
  cli: { image: "${images.vault}" }\n`,
  )
  await compose('down --volumes')
  await up()
})

afterAll(async () => {
  await compose('down --volumes')
  rmSync(folder, { recursive: true })
})

test('up --wait gives three unsealed voters, an audit device and a bucket', async () => {
  await expectHealthy()
  expect(await vault('status')).toMatch(/^Seal Type +awskms$/m)
  expect(await vault('audit list')).toMatch(/^file\//m)
  using s3 = await createS3Client(await findUrl('localstack', 4566))
  await s3.putObject({ Bucket: 'vault-backups', Key: 'test', Body: 'test' })
})

test('no log has the root token, a recovery key or the material of the KMS key', async () => {
  const keys = await compose('exec -T cli cat /vault/file/keys')
  const secrets = [
    await vault('print token'),
    ...(keys.match(/(?<=^Recovery Key \d: ).+/gm) ?? []),
    await compose('exec -T localstack cat /kms-key/material'),
  ]
  const logs = await compose('logs')
  expect(logs).toContain('The cluster is healthy.')
  expect(secrets.map((secret) => logs.includes(secret))).toEqual(Array(7).fill(false))
})

test('watch measures the failover after the leader is killed, and up repairs it', async () => {
  const nodes = Object.fromEntries(
    await Promise.all(NODES.map(async (node) => [node, await findUrl(node)])),
  )
  const dev = { address: await findUrl('haproxy'), path: 'secret/vault-drill', nodes }
  // The limit is wide, because this test is not about the speed of the host.
  const objectives = { rto: '30min', rpo: '1h', failover: '1min' }
  writeFileSync(join(folder, 'vault-drill.yaml'), stringify({ objectives, clusters: { dev } }))
  const watch = spawn('vault-drill', ['watch', 'dev', '--expect', 'failover'], {
    cwd: folder,
    env: { ...process.env, NO_COLOR: '1', VAULT_TOKEN: await vault('print token') },
  })
  onTestFinished(() => void watch.kill('SIGKILL'))
  const closed = once(watch, 'close')
  let printed = ''
  for (const stream of [watch.stdout, watch.stderr]) stream.on('data', (text) => (printed += text))
  const prints = (text: RegExp) => expect.poll(() => printed, { timeout: 90_000 }).toMatch(text)

  const leader = await findLeader()
  await prints(new RegExp(`${leader} is leader`))
  await pause(2000)
  await compose(`kill ${leader}`)
  await prints(new RegExp(`(?!${leader})vault-\\d is leader`))
  expect(await compose('ps --services --status exited')).toContain(leader)
  await up()
  await expectHealthy()
  watch.stdin.write('end\n')

  expect((await closed)[0], printed).toBe(0)
  const [run] = (await readRun(join(folder, 'reports/latest'), KINDS)).scenarios
  const failover = run?.verdict.objectives.find(({ label }) => label === 'Failover')
  expect(failover, printed).toMatchObject({ result: 'met' })
  // Raft starts no election before its heartbeat timeout of 1 s.
  expect(failover?.value, printed).toBeGreaterThan(1000)
})

test.for([
  ['a second up', ['up --wait']],
  ['stop and start', ['stop', 'start']],
  ['restart', ['restart', 'up --wait']],
  ['down and up', ['down', 'up --wait']],
] as const)('after %s, the old token reads the old secret', async ([title, commands]) => {
  const token = await vault('print token')
  await vault(`kv put secret/kept value='${title}'`)
  for (const command of commands) await compose(command)
  await expectHealthy()
  expect((await vault('print token')) === token).toBe(true)
  expect(await vault('kv get -field=value secret/kept')).toBe(title)
})
