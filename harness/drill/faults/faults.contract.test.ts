import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PutObjectCommand } from '@aws-sdk/client-s3'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest'
import { TUNED_CLUSTER } from '../../../tests/support/tuned-raft.ts'
import { createS3Client, listRegionNames, nameReplicaBucket } from '../../cluster/aws/aws.ts'
import type { Capability } from '../../cluster/capabilities.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { queryPrometheus, reportSuccess } from '../../cluster/monitoring.ts'
import type { Target } from '../../cluster/target.ts'
import { Clock, minutes } from '../../lib/time.ts'
import { NotYet, until } from '../../lib/until.ts'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { removeRun } from '../../sandbox/engine/sweep.ts'
import { resolveImages, resolveRelease } from '../../sandbox/images/images.ts'
import { getTarget, startAnyCluster, TARGETS } from '../../sandbox/targets.ts'
import type { Product } from '../../spec/product.ts'
import { EventLog } from '../../verdict/record/event-log.ts'
import { findChecks } from '../../verdict/record/find-events.ts'
import type { Event } from '../../verdict/record/record.ts'
import { resolvePlan } from '../plan/resolve-plan.ts'
import { resolveSystem } from '../plan/system.ts'
import { type Scenario, scenario } from '../scenario/scenario.ts'
import type { InternalDrill } from '../session/drill-api.ts'
import { openSession, type Session } from '../session/session.ts'
import { pickImages, resolveClusterImages } from '../suite/clusters.ts'
import { HostSampler } from '../traffic/host-sampler.ts'
import { kmsKeyPendingDeletion } from './aws.ts'
import { FAULTS } from './catalogue.ts'
import { certificateExpired } from './data.ts'
import { secretsDeleted } from './deletion.ts'
import { diskSlow } from './disk-slow.ts'
import {
  aim,
  type FaultKind,
  type PlannedFault,
  planFault,
  probe,
  waitUntilFaultGone,
} from './fault.ts'
import { drained, podDeleted } from './kubernetes.ts'
import { isolated } from './network.ts'
import { freeze, kill } from './processes.ts'
import { regionLost } from './region.ts'

/**
 * The conformance test. Each target starts one cluster, and gets each fault whose needs it offers.
 * For one target: `vitest run drill/faults.contract -t Kubernetes`.
 */

const folder = mkdtempSync(join(tmpdir(), 'drill-faults-'))
const engine = await connectEngine()
const { signal } = new AbortController()
const events: Event[] = []
let cluster: Cluster
let session: Session
let drill: InternalDrill

afterAll(() => rmSync(folder, { recursive: true }))

/** A cluster has these capabilities only if its options ask for them. */
const OPTIONS: Readonly<Partial<Record<Capability, Scenario['cluster']>>> = {
  disk: { dataMiB: 256, auditMiB: 64 },
  monitoring: { monitoring: 'quick' },
  regions: { secondRegion: true },
  database: { database: true },
}

/** What has to exist before a fault can damage it. */
const VICTIMS: Readonly<Record<string, () => Promise<unknown>>> = {
  'secrets-deleted': () =>
    cluster.vault('balancer').call('POST', 'secret/data/tenants/1', { body: { data: {} } }),
  async 'job-fails'() {
    const monitoring = cluster.need('monitoring')
    await reportSuccess(monitoring, 'backup', Date.now())
    const isScraped = async () => {
      const [at] = await queryPrometheus(monitoring, 'vault_backup_success_timestamp')
      if (at === undefined) throw new NotYet('it has no such metric')
    }
    await until('Prometheus knows of a backup', isScraped, { withinMs: minutes(1) })
  },
  async 'backup-damaged'() {
    using s3 = await createS3Client(cluster.data.awsUrl)
    const backup = { Bucket: cluster.names.bucket, Key: 'victim.snap', Body: 'a snapshot' }
    await s3.send(new PutObjectCommand(backup))
  },
}

/** Writes a procedure with these commands, and returns its path. */
function writeProcedure(name: string, commands: string): string {
  const path = join(folder, `${name}.md`)
  const block = `\`\`\`sh\n${commands}\n\`\`\``.replaceAll('\n', '\n   ')
  writeFileSync(path, `# ${name}\n## Before you start\n## Procedure\n\n1. Run it\n\n   ${block}\n`)
  return path
}

const WRITE_BACK = `. ~/runbook/start.sh write-back no-lock && VAULT_ADDR=$(check url leader)
vault write secret/data/tenants/1 - <<< '{ "data": {} }'`

/** What repairs a fault that cannot be healed. Nothing is left of the others. */
const PROCEDURES: Readonly<Record<string, string>> = {
  'host-destroyed': 'replace-node',
  'data-file-damaged': 'replace-node',
  'second-init': 'two-clusters',
  'secrets-deleted': writeProcedure('write-back', WRITE_BACK),
  'job-fails': 'backup',
}

/** No cluster is left after these, so they come last. Their scenarios test the recovery. */
const DISASTERS = ['namespace-lost', 'kubernetes-lost']

/** It would need a further cluster, with another seal. The scenarios `transit` inject its faults. */
const LEFT_OUT: Capability = 'transit'

const SYSTEMS = [
  ...TARGETS.map((target) => ({ target, product: 'vault' }) as const),
  { target: getTarget('docker'), product: 'openbao' } as const,
]

describe.for(SYSTEMS)('$product in $target.title', ({ target, product }) => {
  const offers: readonly Capability[] = target.offers.filter((name) => name !== LEFT_OUT)
  const run = `faults-${target.name}-${product}-${process.pid}`
  const isOffered = ({ needs = [] }: FaultKind) => needs.every((name) => offers.includes(name))
  const offered = FAULTS.filter(isOffered)

  beforeAll(() => start(target, product, run))

  afterAll(async () => {
    await session?.close()
    cluster?.close()
    await removeRun(engine.docker, run)
  })

  beforeEach(() => {
    events.length = 0
  })

  test('its cluster has the capabilities that it offers, and no others', () => {
    expect(Object.keys(cluster.can).sort()).toEqual(offers.toSorted())
  })

  test.for(FAULTS.filter((kind) => !isOffered(kind)))('$name is refused', async (kind) => {
    await expect(drill.inject(aim(kind))).rejects.toThrow('needs the capability')
  })

  describe('on a healthy cluster', () => {
    let before: readonly string[]
    let brokenBy: string | undefined

    beforeAll(async () => {
      before = await findTraces()
    })

    // Otherwise each later test would wait for minutes, and hide the first failure.
    beforeEach(() => {
      if (brokenBy) throw new Error(`the cluster has not recovered from the test "${brokenBy}"`)
    })

    // A test that fails must not leave its faults to the next one.
    afterEach(async ({ task }) => {
      if (brokenBy) return
      brokenBy = task.name
      await drill.heal()
      await waitForRecovery()
      brokenBy = undefined
    })

    test.for(offered.filter(({ name }) => !DISASTERS.includes(name)))(
      '$name is witnessed, ends, and leaves nothing',
      async (kind) => {
        await VICTIMS[kind.name]?.()
        await injectAndWitness(kind)
        await repairAndHeal(kind)
        await waitForRecovery()
        expect(await findTraces()).toEqual(before)
      },
    )

    if (target.offers.includes('drain')) testDrain()
    if (target.offers.includes('regions')) testReplication()
    // How a drill treats faults does not depend on the target or the product.
    if (target === TARGETS[0] && product === 'vault') testDrill()
  })

  test.for(offered.filter(({ name }) => DISASTERS.includes(name)))(
    '$name is witnessed',
    injectAndWitness,
  )
})

async function start({ name, offers }: Target, product: Product, run: string): Promise<void> {
  const options = Object.assign(
    { ...TUNED_CLUSTER },
    ...offers.map((capability) => OPTIONS[capability]),
  )
  const plan = resolvePlan(
    scenario('', { source: '', cluster: options, objectives: [] }),
    { name: '', product, version: resolveRelease(product), seed: '' },
    resolveSystem(DEFAULT_PROJECT, { on: name }),
  )
  const images = pickImages(plan, await resolveClusterImages(engine, [plan], {}))
  cluster = await startAnyCluster(engine, { ...plan, run, images })
  const log = new EventLog(folder, new Clock(), (event) => events.push(event))
  session = openSession({
    plan,
    cluster,
    events: log,
    clients: undefined,
    delivered: [],
    stops: signal,
  })
  drill = session.drill
  await drill.operator()
  await waitForRecovery()
}

function testReplication(): void {
  test('a backup that was stored just before the loss of its region is replicated', async () => {
    const { data, names } = cluster
    using first = await createS3Client(data.awsUrl)
    using second = await createS3Client(data.awsUrl, listRegionNames(names)[1])
    const Key = 'newest.snap'
    await first.putObject({ Bucket: names.bucket, Key, Body: 'a snapshot' })
    await drill.inject(regionLost())
    const { Contents } = await second.listObjectsV2({ Bucket: nameReplicaBucket(names.bucket) })
    expect(Contents).toContainEqual(expect.objectContaining({ Key }))
  })
}

/** A platform may report a server some time after it has joined. */
async function waitForRecovery(): Promise<void> {
  const allRun = async () => {
    for (const node of cluster.nodes) {
      if (!(await cluster.server(node).state())?.running) throw new NotYet(`${node} does not run`)
    }
  }
  await until('all servers run', allRun, { withinMs: minutes(3) })
  await cluster.waitUntilHealthy({ withinMs: minutes(3) })
}

/** The service manager and the client of a deleted folder record what they see meanwhile. */
const OBSERVATIONS: readonly Event['type'][] = ['service-manager', 'deletion', 'folder-read']

const isOperatorLost = (event: Event): boolean =>
  event.type === 'note' && event.text.startsWith("the operator's host is lost too")

async function injectAndWitness(kind: FaultKind): Promise<void> {
  await drill.inject(aim(kind))
  const own = events.filter((each) => !OBSERVATIONS.includes(each.type) && !isOperatorLost(each))
  expect(own).toMatchObject([{ type: 'note' }, { type: 'fault' }, { type: 'witnessed' }])
}

async function repairAndHeal({ name }: FaultKind): Promise<void> {
  const procedure = PROCEDURES[name]
  if (procedure !== undefined) await drill.runProcedure(procedure)
  await session.faults.checkRepairs(signal)
  expect(await drill.heal()).toEqual([])
  expect(events.filter(({ type }) => type === 'doubt')).toEqual([])
  expect(findChecks(events, 'repair')).toMatchObject(procedure ? [{ outcome: 'met' }] : [])
}

/** What a fault may leave: firewall rules, a broken link, a cordoned machine, containers. */
async function findTraces(): Promise<readonly string[]> {
  const { firewall, awsLink } = cluster
  const { power, drain } = cluster.can
  const ofHosts = [...cluster.nodes, 'balancer', 'operator'].map(async (host) => {
    // kube-proxy has rules for the pods of the moment.
    const list = 'iptables -w -S | grep -v KUBE-'
    return `${host}: ${await (await firewall.shell(host)).script(list)}`
  })
  const ofLinks = [...cluster.nodes, 'operator'].map(async (host) => {
    return `${host} gets ${await awsLink.probe(host)}`
  })
  const ofNodes = cluster.nodes.map(async (node) => {
    await cluster.rootShell(node) // otherwise its container would count as a trace
    const isCordoned = power && (await drain?.isCordoned(await power.findMachine(node)))
    return `${node} is cordoned: ${isCordoned}`
  })
  const traces = await Promise.all([...ofHosts, ...ofLinks, ...ofNodes])
  const filters = JSON.stringify({ label: [`vault-drill.run=${cluster.data.run}`] })
  const containers = await engine.docker.listContainers({ all: true, filters })
  return [
    ...traces,
    ...(await cluster.findLeftovers()).map((event) => JSON.stringify(event)),
    ...containers.map(({ Names }) => Names[0] ?? '').sort(),
  ]
}

function testDrain(): void {
  test('a pod that is back on its machine does not count as drained', async () => {
    const [node = ''] = await cluster.standbys()
    const drain = await planFault(cluster, drained(node), 0)
    // The other machines have a server each, so the new pod can only come back.
    await drill.inject(podDeleted(node))
    await waitForRecovery()
    const why = `${node} is back on ${drain.found[node]}, because server.tolerations allow it`
    expect(await probe(cluster, drain)).toEqual({
      seen: [],
      missing: [expect.stringContaining(why)],
    })
  })
}

function testDrill(): void {
  test('a scenario may bring its own kind of fault', async () => {
    const kind = { ...kill().kind, name: 'a kind that a scenario brings itself' }
    await drill.inject(aim(kind, 'standby'))
    await repairAndHeal(kind)
  })

  test('a procedure that changes nothing gets no credit', async () => {
    await drill.inject(kill('standby'))
    await drill.runProcedure(writeProcedure('nothing', 'true'))
    await session.faults.checkRepairs(signal)
    expect(findChecks(events, 'repair')).toMatchObject([
      { outcome: 'missed', saw: expect.stringContaining('exited with code 137') },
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
      secretsDeleted('secret/tenants'),
      kill(killed),
    )
    expect(await drill.heal({ only: 'kill' })).toEqual([])
    // An untrusted certificate, one of two secrets, and a key that is disabled.
    const procedure = writeProcedure(
      'half',
      `${WRITE_BACK}
id=$(aws kms describe-key --key-id ${cluster.names.kmsAlias} --query KeyMetadata.KeyId --output text)
aws kms cancel-key-deletion --key-id $id
ssh -n ${node} sudo openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${node} -keyout ${cluster.paths.key} -out ${cluster.paths.cert}
ssh -n ${node} sudo systemctl reload vault`,
    )
    await drill.runProcedure(procedure)
    await session.faults.checkRepairs(signal)
    const left = findChecks(events, 'repair').map(({ saw }) => saw)
    expect(left.sort()).toEqual([
      '1 of 2 secrets below secret/tenants are gone, such as secret/tenants/2',
      expect.stringContaining('self-signed certificate'),
      'the state of the KMS key is Disabled',
    ])
    expect(await drill.heal()).toEqual([])
  })

  test("the delay of a slow disk does not count as the host's noise", async () => {
    const { base } = await resolveImages(engine, ['base'], {})
    const sampler = new HostSampler(engine.docker, base)
    onTestFinished(() => sampler.close())
    await drill.inject(diskSlow('standby', '1s'))
    const host = await sampler.record(cluster.data.run, folder, session.events)
    const hasSamples = () => {
      if (host.samples.length < 5) throw new NotYet(`there are ${host.samples.length}`)
    }
    await until('the host has five samples', hasSamples, { withinMs: minutes(1) }).finally(
      host.stop,
    )
    // The injected delay would be in each sync, and the real noise of a shared host only in some.
    const delays = host.samples.map(({ delayMs, diskMs }) => Math.max(delayMs, diskMs))
    expect(delays.toSorted((a, b) => a - b)[2]).toBeLessThan(250)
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
    await waitUntilFaultGone(cluster, planned, { withinMs: 60_000 })
    expect(await drill.heal()).toEqual([])
    expect(events).toContainEqual(expect.objectContaining({ type: 'doubt' }))
  })

  test('a fault that ends too soon on one of its nodes is a doubt', async () => {
    const [thawed = ''] = await cluster.standbys()
    await drill.inject(freeze('standbys'))
    await cluster.process.thaw(thawed)
    expect(await drill.heal()).toEqual([])
    expect(events).toContainEqual(expect.objectContaining({ type: 'doubt', kind: 'fault-ended' }))
  })

  test('a fault that is in force already is refused, and healed once', async () => {
    await drill.inject(isolated('vault-3'))
    await expect(drill.inject(isolated('vault-3'))).rejects.toThrow('is active already')
    expect(await drill.heal()).toEqual([])
    expect(events.filter(({ type }) => type === 'healed')).toHaveLength(1)
  })

  test('when one of two injections fails, the other one is healed all the same', async () => {
    const failing = kill('vault-1')
    const inject = () => Promise.reject(new Error('it cannot be injected'))
    const both = drill.inject(kill('vault-3'), { ...failing, kind: { ...failing.kind, inject } })
    await expect(both).rejects.toThrow('it cannot be injected')
    expect(await drill.heal()).toEqual([])
    expect((await cluster.server('vault-3').state())?.running).toBe(true)
  })

  test('faults at the same time can use the tools of the same node', async () => {
    const { name } = await cluster.rootShell('vault-2')
    await engine.docker.getContainer(name).remove({ force: true })
    const all = await Promise.all(Array.from({ length: 5 }, () => cluster.rootShell('vault-2')))
    for (const tools of all) expect(await tools.script('echo works')).toBe('works\n')
  })
}
