import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { listKeys } from '../cluster/vault/api.ts'
import { hostDestroyed, kill, type Sandbox, startCluster } from '../index.ts'
import { pause, until } from '../lib/until.ts'
import { readRun } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import type { Product } from '../spec/product.ts'
import { KINDS } from './kinds.ts'

/** `watch` runs in its own process. It knows only addresses and a token, and has no Docker. */

const POLICY = `
path "apps/data/drill/*"     { capabilities = ["create", "read", "update"] }
path "apps/metadata/drill/*" { capabilities = ["delete"] }
path "apps/metadata/canary"  { capabilities = ["read"] }`

const CLI = join(import.meta.dirname, '../cli.ts')
const root = mkdtempSync(join(tmpdir(), 'watch-'))
afterAll(() => rmSync(root, { recursive: true }))

let vault: Sandbox
const call = <T>(method: string, path: string, body?: unknown, withinMs = 5000) =>
  vault.cluster.vault('balancer').call<T>(method, path, { body, withinMs })
const secretsLeft = () => listKeys(vault.cluster.vault('balancer'), 'apps/metadata/drill')

async function newToken(options: object = {}): Promise<string> {
  const body = { policies: ['watch'], ttl: '1h', ...options }
  type Created = { readonly auth: { readonly client_token: string } }
  return (await call<Created>('POST', 'auth/token/create', body)).auth.client_token
}

function startWatch(token: string, args: readonly string[], changes = {}, failover = '1min') {
  const folder = mkdtempSync(join(root, 'team-'))
  const { cluster, env } = vault
  const urlOf = (node: string) => {
    const { host, port } = cluster.endpoint(node)
    return [node, `https://${host}:${port}`]
  }
  const staging = {
    ...{ address: env.VAULT_ADDR, ca: env.VAULT_CACERT, path: 'apps/drill' },
    ...{ nodes: Object.fromEntries(cluster.nodes.map(urlOf)), ...changes },
  }
  const project = {
    objectives: { rto: '10min', rpo: '10min', failover },
    // The timing of the test's cluster. By the default timing, its election would be a handover.
    server: { raft: { 'performance-multiplier': 1 } },
  }
  writeFileSync(join(folder, 'vault-drill.yaml'), stringify({ ...project, clusters: { staging } }))
  const command = [CLI, 'watch', 'staging', ...args]
  const child = spawn(process.execPath, command, {
    cwd: folder,
    env: { ...process.env, NO_COLOR: '1', VAULT_TOKEN: token, DOCKER_HOST: 'unix:///nowhere' },
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (printed += text))
  const closed = once(child, 'close')
  return {
    folder,
    kill: () => child.kill('SIGKILL'),
    type: (line: string) => child.stdin.write(`${line}\n`),
    prints: (text: RegExp) => expect.poll(() => printed, { timeout: 90_000 }).toMatch(text),
    ended: async () => ({ status: (await closed)[0], printed }),
    async result() {
      await closed
      expect(printed).toMatch(/^report /m)
      expect(printed).not.toContain(token)
      const run = dirname(/^report (.*)$/m.exec(printed)?.[1] ?? '')
      const path = run.startsWith('/') ? run : join(folder, run)
      return { ...((await readRun(path, KINDS)).scenarios[0] as ScenarioRun), printed, path }
    },
  }
}

/** An independent probe. It writes the time five times a second, and so it is the canary too. */
function startCanary() {
  const acknowledged: number[] = []
  const stop = new AbortController()
  const ended = (async () => {
    while (!stop.signal.aborted) {
      const at = Date.now()
      const write = call('POST', 'apps/data/canary', { data: { at } }, 1000)
      await write.then(() => acknowledged.push(at)).catch(() => {})
      await pause(200)
    }
  })()
  onTestFinished(() => stop.abort())
  return {
    acknowledged,
    stop() {
      stop.abort()
      return ended
    },
  }
}

describe.each<Product>(['vault', 'openbao'])('%s', (product) => {
  beforeAll(async () => {
    vault = await startCluster({ product })
    await call('POST', 'sys/mounts/apps', { type: 'kv', options: { version: '2' } })
    await call('POST', 'sys/mounts/old', { type: 'kv' })
    await call('PUT', 'sys/policies/acl/watch', { policy: POLICY })
    const createCanary = () => call('POST', 'apps/metadata/canary', { max_versions: 1000 })
    await until('the mount works', createCanary, { withinMs: 20_000 }) // a new mount upgrades itself
    return () => vault.stop()
  })

  test('a wrong setup is refused with its line, and nothing is written', async () => {
    const token = await newToken()
    const noDelete = 'path "apps/data/drill/*" { capabilities = ["create", "read", "update"] }'
    await call('PUT', 'sys/policies/acl/no-delete', { policy: noDelete })
    const setups: [token: string, changes: object, prints: RegExp][] = [
      [token, { ca: undefined }, /certificate/],
      [token, { nodes: { gone: 'https://127.0.0.1:1' } }, /gone does not serve/],
      [await newToken({ explicit_max_ttl: '1h' }), {}, /the token expires in/],
      [await newToken({ period: '1h', explicit_max_ttl: '2h' }), {}, /the token expires in/],
      [await newToken({ renewable: false }), {}, /the token expires in/],
      [token, { 'cluster-id': 'production' }, /differs from cluster-id/],
      [await newToken({ policies: ['no-delete'] }), {}, /needs this policy:.*"delete"/s],
      [vault.env.VAULT_TOKEN, { path: 'old/drill' }, /not a KV version 2 engine/],
    ]
    for (const [each, changes, prints] of setups) {
      const { status, printed } = await startWatch(each, [], changes).ended()
      expect(printed).toMatch(prints)
      expect(printed).toMatch(/vault-drill.yaml.*\d/)
      expect(status).toBe(64)
    }
    expect(await secretsLeft()).toEqual([])
  })

  test('its token is renewed, and a watch without a drill is INCONCLUSIVE', async () => {
    const watch = startWatch(await newToken({ ttl: '16s' }), ['--for', '25s'], { nodes: {} })
    const { verdict, printed } = await watch.result()
    expect(printed).not.toContain('permission denied')
    expect(verdict).toMatchObject({ result: 'inconclusive', reasons: ['not-tested'] })
    expect(await secretsLeft()).toEqual([])
  })

  test('a failover is measured, with a note, and can be signed', async () => {
    const token = await newToken({ period: '1h' })
    const watch = startWatch(token, ['--expect', 'failover'])
    const strict = startWatch(
      vault.env.VAULT_TOKEN,
      ['--expect', 'failover', '--rate', '6'],
      { nodes: {}, path: 'apps/strict' },
      '100ms',
    )
    await strict.prints(/Warning: this is a root token/)
    await watch.prints(/is leader/)
    watch.type(`killing the leader, with ${token}`)
    await pause(2000)
    await vault.inject(kill('leader'))
    await watch.prints(/is leader.*is leader/s)
    await strict.prints(/its leader was replaced/)
    await vault.runProcedure('start-nodes')
    // This watch knows only the load balancer, has a stricter objective, and is killed.
    strict.kill()
    await strict.ended()
    const report = spawnSync(process.execPath, [CLI, 'report'], { cwd: strict.folder })
    expect([report.status, String(report.stderr)], String(report.stdout)).toEqual([1, ''])
    await pause(6000)
    watch.type('end')
    const { verdict, printed, path } = await watch.result()
    expect(verdict, printed).toMatchObject({ result: 'passed', product })
    expect(verdict.disasters, printed).toMatchObject([{ kind: 'leader-loss' }])
    expect(verdict.timeline.remarks).toMatchObject([{ text: expect.stringMatching(/^killing/) }])
    expect(await secretsLeft()).toEqual([])

    const [key, signers, audit] = ['key', 'signers', 'audit.html'].map((name) =>
      join(dirname(path), name),
    ) as [string, string, string]
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
    writeFileSync(signers, `ada@example.com ${readFileSync(`${key}.pub`)}`)
    for (const args of [
      ['sign', path, '--key', key, '--operator', 'Ada <ada@example.com>'],
      ['verify', path, '--signers', signers],
    ]) {
      execFileSync(process.execPath, [CLI, 'evidence', ...args])
    }
    // The command exits with 1, because other rows have no evidence.
    spawnSync(process.execPath, [
      CLI,
      'evidence',
      'report',
      '--from',
      dirname(path),
      '--signers',
      signers,
      '--out',
      audit,
    ])
    expect(readFileSync(audit, 'utf8')).toContain('Real cluster staging')
  })

  test('RTO and RPO of a restore from an older backup agree with another probe', async () => {
    const token = await newToken()
    const canary = startCanary()
    await pause(2000)
    await vault.runProcedure('backup')
    const backupEnded = Date.now()
    await pause(5000)
    const watch = startWatch(token, ['--expect', 'restore'], { canary: 'apps/canary' })
    await watch.prints(/is leader/)
    await pause(3000)
    await vault.inject(hostDestroyed('all'))
    await vault.runProcedure('restore-cluster')
    await pause(8000)
    await canary.stop()
    watch.type('end')
    const { verdict, printed } = await watch.result()
    expect(verdict.result, printed).toBe('passed')

    const { acknowledged } = canary
    const gaps = acknowledged.map((at, i) => ({ at, ms: (acknowledged[i + 1] ?? at) - at }))
    const outage = gaps.reduce((a, b) => (a.ms > b.ms ? a : b))
    type Metadata = { data: { versions: Record<string, { created_time: string }> } }
    const { versions } = (await call<Metadata>('GET', 'apps/metadata/canary')).data
    const times = Object.values(versions).map(({ created_time }) => Date.parse(created_time))
    const keptAt = Math.max(...times.filter((at) => at < backupEnded))
    const measured = (id: string) => verdict.objectives.find((each) => each.id === id)?.value ?? 0
    // The two probes send at different moments, and wait up to 2 s for a response.
    expect(Math.abs(measured('rto') - outage.ms), printed).toBeLessThan(3000)
    expect(Math.abs(measured('rpo') - (outage.at - keptAt)), printed).toBeLessThan(3000)
  })
})
