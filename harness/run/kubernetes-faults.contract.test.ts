import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { connectEngine } from '../docker/engine.ts'
import { removeRun } from '../docker/sweep.ts'
import { faultKind } from '../faults/catalogue.ts'
import { dataDiskFull } from '../faults/data.ts'
import { drained } from '../faults/drain.ts'
import { aim, planFault, probe } from '../faults/fault.ts'
import { podDeleted } from '../faults/pods.ts'
import { releaseOf } from '../images/images.ts'
import { Clock, minutes } from '../lib/time.ts'
import { NotYet, until } from '../lib/until.ts'
import { type Event, EventLog } from '../record/record.ts'
import type { LocalCluster } from '../targets/kubernetes/local/local-cluster.ts'
import { startKubernetesCluster } from '../targets/kubernetes/local/start.ts'
import { TESTED_FAULTS } from '../test-support/tested-faults.ts'
import { imagesOf, resolveClusterImages } from './clusters.ts'
import { Drill } from './drill.ts'
import { resolvePlan } from './resolve-plan.ts'
import { scenario } from './scenario.ts'
import { readUserInputs } from './user-inputs.ts'

/** Every fault of Kubernetes, one after the other, on one throw-away Kubernetes. */

const run = `kube-faults-${process.pid}`
const folder = mkdtempSync(join(tmpdir(), 'drill-faults-'))
const engine = await connectEngine()
const { signal } = new AbortController()
const events: Event[] = []
let cluster: LocalCluster
let drill: Drill

beforeAll(async () => {
  const plan = resolvePlan(scenario('', { source: '', objectives: [] }), {
    ...{ name: '', product: 'openbao', version: releaseOf('openbao'), seed: '', limits: {} },
    ...readUserInputs({ on: 'kubernetes' }),
  })
  const images = imagesOf(plan, await resolveClusterImages(engine, [plan], {}))
  cluster = await startKubernetesCluster(engine, { ...plan, run, images })
  drill = new Drill({
    plan,
    cluster,
    events: new EventLog(folder, new Clock(), (event) => events.push(event)),
    clients: undefined,
    alerts: [],
    signal,
  })
})

afterAll(async () => {
  await drill?.close()
  cluster?.close()
  await removeRun(engine.docker, run)
  rmSync(folder, { recursive: true })
})

beforeEach(async () => {
  await waitForRecovery()
  events.length = 0
})

/** Kubernetes reports a running server some time after the server has joined. */
async function waitForRecovery(): Promise<void> {
  const allRun = async () => {
    for (const node of cluster.nodes) {
      if (!(await cluster.server(node).state())?.running) throw new NotYet(`${node} does not run`)
    }
  }
  await until('Kubernetes reports all servers as running', allRun, { withinMs: minutes(5) })
  await cluster.waitUntilHealthy({ withinMs: minutes(5) })
}

test.for(TESTED_FAULTS.kubernetes)('%s is seen, ends, and leaves nothing', async (name) => {
  await drill.inject(aim(faultKind(name)))
  expect(events).toMatchObject([{ type: 'note' }, { type: 'fault' }, { type: 'witnessed' }])
  expect(await drill.heal()).toEqual([])
  expect(events.filter(({ type }) => type === 'doubt')).toEqual([])
  await waitForRecovery()
  for (const node of cluster.nodes) {
    expect(await cluster.need('drain').isCordoned(await cluster.workerOf(node))).toBe(false)
  }
})

test('a node that is back on its host does not count as drained', async () => {
  const [node = ''] = await cluster.standbys()
  const drain = await planFault(cluster, drained(node), 0)
  // The other hosts have a server each, so the new pod can only come back.
  await drill.inject(podDeleted(node))
  await waitForRecovery()
  expect(await probe(cluster, drain)).toEqual({
    seen: [],
    missing: [
      expect.stringContaining(
        `${node} is back on ${drain.found[node]}, because server.tolerations allow it`,
      ),
    ],
  })
})

test.for([dataDiskFull()])('$kind.name is refused', async (fault) => {
  await expect(drill.inject(fault)).rejects.toThrow(
    `needs the capability "${fault.kind.needs?.[0]}"`,
  )
})
