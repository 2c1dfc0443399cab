import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { connectEngine } from '../docker/engine.ts'
import { removeRun } from '../docker/sweep.ts'
import { kmsKeyPendingDeletion } from '../faults/aws.ts'
import { faultKind } from '../faults/catalogue.ts'
import { certificateExpired, secretsDeleted } from '../faults/data.ts'
import { aim, type FaultKind, type PlannedFault, untilGone } from '../faults/fault.ts'
import { isolated } from '../faults/network.ts'
import { podDeleted } from '../faults/pods.ts'
import { kill } from '../faults/processes.ts'
import { resolveImages } from '../images/images.ts'
import { writeJson } from '../lib/replace-file.ts'
import { Clock } from '../lib/time.ts'
import { type Event, EventLog } from '../record/record.ts'
import type { DockerCluster } from '../targets/docker/docker-cluster.ts'
import { startCluster } from '../targets/docker/start.ts'
import { TESTED_FAULTS } from '../test-support/tested-faults.ts'
import { Drill } from './drill.ts'
import { resolvePlan } from './resolve-plan.ts'
import { runScenario } from './run-scenario.ts'
import { scenario } from './scenario.ts'
import { sequence } from './sequence.ts'

/** Every fault, one after the other, on one cluster that has all that they need. */

const run = `faults-test-${process.pid}`
const folder = mkdtempSync(join(tmpdir(), 'drill-faults-'))
const engine = await connectEngine()
const { signal } = new AbortController()
const events: Event[] = []
let cluster: DockerCluster
let drill: Drill

beforeAll(async () => {
  const images = await resolveImages(engine, [
    ...(['openbao', 'localstack', 'toxiproxy', 'haproxy', 'toolbox', 'operator'] as const),
    ...(['monitoring', 'dns'] as const),
  ])
  cluster = await startCluster(engine, {
    run,
    product: 'openbao',
    version: images.openbao.version,
    cluster: { dataMiB: 256, auditMiB: 64, monitoring: 'quick', secondRegion: true },
    images: { ...images, server: images.openbao },
  })
  const about = { name: '', product: 'openbao', version: '', seed: '', limits: {} } as const
  drill = new Drill({
    plan: resolvePlan(scenario('', { source: '', objectives: [] }), about),
    cluster,
    events: new EventLog(folder, new Clock(), (event) => events.push(event)),
    clients: undefined,
    alerts: [],
    signal,
  })
  await drill.runProcedure('backup')
})

afterAll(async () => {
  await drill?.close()
  cluster?.close()
  await removeRun(engine.docker, run)
  rmSync(folder, { recursive: true })
})

beforeEach(async () => {
  await cluster.waitUntilHealthy()
  events.length = 0
})

// A test that fails must not leave its faults to the next one.
afterEach(async () => {
  await drill.heal()
})

/** Writes a procedure with these commands, and returns its path. */
function writeProcedure(name: string, commands: string): string {
  const path = join(folder, `${name}.md`)
  const block = `\`\`\`sh\n${commands}\n\`\`\``.replaceAll('\n', '\n   ')
  writeFileSync(path, `# ${name}\n## Before you start\n## Procedure\n\n1. Run it\n\n   ${block}\n`)
  return path
}

const WRITE_BACK = `. ~/runbook/lib.sh write-back && use_leader
vault write secret/data/tenants/1 - <<< '{ "data": {} }'`

/** What repairs a fault that cannot be healed. Nothing is left of the others. */
const PROCEDURES: Readonly<Record<string, string>> = {
  'host-destroyed': 'replace-node',
  'data-file-damaged': 'replace-node',
  'secrets-deleted': writeProcedure('write-back', WRITE_BACK),
  'job-fails': 'backup',
}

const CUSTOM: FaultKind = { ...kill().kind, name: 'a kind that a scenario brings itself' }

test.for([...TESTED_FAULTS.docker.map(faultKind), CUSTOM])(
  '$name is seen, ends, and leaves nothing',
  async (kind) => {
    if (kind.name === 'secrets-deleted') {
      await cluster.vault('balancer').call('POST', 'secret/data/tenants/1', { body: { data: {} } })
    }
    const before = await traces()
    await drill.inject(aim(kind))
    expect(events.map(({ type }) => type)).toEqual(['note', 'fault', 'witnessed'])
    const procedure = PROCEDURES[kind.name]
    if (procedure !== undefined) await drill.runProcedure(procedure)
    await drill.checkRepairs(signal)
    expect(await drill.heal()).toEqual([])
    expect(events.filter(({ type }) => type === 'doubt' || type === 'repair')).toEqual(
      procedure === undefined ? [] : [expect.not.objectContaining({ left: expect.anything() })],
    )
    await cluster.waitUntilHealthy()
    expect(await traces()).toEqual(before)
  },
)

/** What a fault may leave: changed links, rules of a firewall, containers. */
async function traces(): Promise<readonly string[]> {
  const namespaces = cluster.data.namespaces.map(async ({ name }) => {
    const rules = await (await cluster.tools(name)).script('iptables-save | grep ^-A || true')
    return [...(await cluster.links(name).changes()), ...rules.trim().split('\n')]
  })
  const changes = (await Promise.all(namespaces)).flat()
  const filters = JSON.stringify({ label: [`vault-drill.run=${run}`] })
  const containers = await engine.docker.listContainers({ all: true, filters })
  return [...changes, ...containers.map(({ Names }) => Names[0] ?? '').sort()]
}

test('a fault of Kubernetes is refused', async () => {
  await expect(drill.inject(podDeleted())).rejects.toThrow('needs the capability "pods"')
})

test('a procedure that changes nothing gets no credit', async () => {
  await drill.inject(kill('standby'))
  await drill.runProcedure(writeProcedure('nothing', 'true'))
  await drill.checkRepairs(signal)
  expect(events.filter(({ type }) => type === 'repair')).toMatchObject([
    { left: expect.stringContaining('exited with code 137') },
  ])
  expect(await drill.heal()).toEqual([])
})

test('a procedure gets no credit for half a repair, nor for what was healed before it', async () => {
  const [killed = '', node = ''] = await cluster.standbys()
  for (const path of ['tenants/1', 'tenants/2']) {
    await cluster.vault('balancer').call('POST', `secret/data/${path}`, { body: { data: {} } })
  }
  await drill.inject(
    kmsKeyPendingDeletion(),
    certificateExpired(node),
    secretsDeleted('tenants'),
    kill(killed),
  )
  expect(await drill.heal({ only: 'kill' })).toEqual([])
  // An untrusted certificate, one of two secrets, and a key that is disabled.
  const procedure = writeProcedure(
    'half',
    `${WRITE_BACK}
id=$(aws kms describe-key --key-id ${cluster.names.kmsAlias} --query KeyMetadata.KeyId --output text)
aws kms cancel-key-deletion --key-id $id
on ${node} sudo openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${node} -keyout ${cluster.paths.key} -out ${cluster.paths.cert}
on ${node} sudo systemctl reload vault`,
  )
  await drill.runProcedure(procedure)
  await drill.checkRepairs(signal)
  const left = events.flatMap((event) => (event.type === 'repair' ? [event.left] : [])).sort()
  expect(left).toEqual([
    '1 of 2 secrets below secret/tenants are gone, such as tenants/2',
    expect.stringContaining('self-signed certificate'),
    'the state of the KMS key is Disabled',
  ])
  expect(await drill.heal()).toEqual([])
})

test('a fault that ends too soon is a doubt', async () => {
  const short = isolated('standby')
  const { promise, resolve } = Promise.withResolvers<PlannedFault>()
  const inject: FaultKind['inject'] = (on, fault) => {
    resolve(fault)
    return short.kind.inject(on, fault)
  }
  await drill.inject({ ...short, kind: { ...short.kind, inject } })
  expect(events.at(-1)?.type).toBe('witnessed')
  const planned = await promise
  await short.kind.heal?.(cluster, planned)
  await untilGone(cluster, planned, { withinMs: 60_000 })
  expect(await drill.heal()).toEqual([])
  expect(events).toContainEqual(expect.objectContaining({ type: 'doubt' }))
})

test('a fault that is in force already is refused, and healed once', async () => {
  await drill.inject(isolated('vault-2'))
  await expect(drill.inject(isolated('vault-2'))).rejects.toThrow('is active already')
  expect(await drill.heal()).toEqual([])
  expect(events.filter(({ type }) => type === 'healed')).toHaveLength(1)
})

test('when one of two injections fails, the other one is healed all the same', async () => {
  const failing = kill('vault-1')
  const inject = () => Promise.reject(new Error('it cannot be injected'))
  const both = drill.inject(kill('vault-2'), { ...failing, kind: { ...failing.kind, inject } })
  await expect(both).rejects.toThrow('it cannot be injected')
  expect(await drill.heal()).toEqual([])
  expect((await cluster.server('vault-2').state())?.running).toBe(true)
})

test('a sequence with a step that was skipped is inconclusive, and lets each node lead', async () => {
  // Until it restarts, a server that has lost an election in an earlier test may give up the lead:
  // known-bug:gives-up-lead.
  await Promise.all(cluster.nodes.map((node) => cluster.server(node).stop()))
  await Promise.all(cluster.nodes.map((node) => cluster.server(node).start()))
  await cluster.waitUntilHealthy()
  const skips = sequence('', ['kill vault-2', 'kill vault-2'])
  const { product, version } = cluster.data
  const plan = resolvePlan(skips, { name: 'skips', product, version, seed: '', limits: {} })
  const record = mkdtempSync(join(folder, 'skips-'))
  writeJson(join(record, 'plan.json'), plan)
  const verdict = await runScenario({
    scenario: skips,
    plan,
    folder: record,
    started: Promise.resolve({ cluster, bootMs: 0 }),
    signal,
  })
  const because = expect.stringContaining(
    'Skipped "kill vault-2": cannot inject "kill": vault-2 is not running',
  )
  expect(verdict).toMatchObject({ result: 'inconclusive', because })
  expect(new Set(verdict.timeline.leaders.map(({ node }) => node)).size).toBe(3)
})

test('faults at the same time can use the tools of the same node', async () => {
  await (await cluster.tools('vault-2')).remove()
  const all = await Promise.all(Array.from({ length: 5 }, () => cluster.tools('vault-2')))
  for (const tools of all) expect((await tools.state())?.running).toBe(true)
})
