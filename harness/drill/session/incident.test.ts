/**
 * The order of an incident, with the real session and the real clients. The cluster is a few
 * variables behind one HTTP server. `tests/integration/failover.test.ts` uses a real one.
 */

import { expect, test } from 'vitest'
import { LOCAL_RATES, startLocalClients } from '../../../tests/support/local-clients.ts'
import { createKvStore, startLocalServer } from '../../../tests/support/local-server.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { VaultApi } from '../../cluster/vault/api.ts'
import { type Endpoint, HttpClient } from '../../lib/http.ts'
import { Clock } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { failover } from '../../project/objective-factories.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { EventLog } from '../../verdict/record/event-log.ts'
import type { Event } from '../../verdict/record/record.ts'
import { getFaultKind } from '../faults/catalogue.ts'
import { aim, type FaultKind } from '../faults/fault.ts'
import { resolvePlan } from '../plan/resolve-plan.ts'
import { scenario } from '../scenario/scenario.ts'
import { incident } from '../scenario/steps.ts'
import { runSteps } from './run-steps.ts'
import { openSession } from './session.ts'

type Story = {
  /** Whether the incident has a repair, which ends the fault. */
  readonly hasRepair: boolean
  /** After the fault, a Shamir seal leaves these nodes sealed. */
  readonly sealed?: readonly string[]
}

const OF_FAILOVER = ['fault', 'witnessed', 'the cluster has failed over']

test.for<[string, Story, readonly string[]]>([
  [
    'a repair begins after the failover, and is checked before the healing',
    { hasRepair: true },
    [...OF_FAILOVER, 'the repair runs', 'check', 'healed'],
  ],
  [
    'without a repair, the healing begins after the failover',
    { hasRepair: false },
    [...OF_FAILOVER, 'healed'],
  ],
  [
    'only the node that vault-drill has healed is unsealed',
    { hasRepair: false, sealed: ['vault-1', 'vault-3'] },
    [...OF_FAILOVER, 'healed', 'vault-drill stands in for the key holders of vault-1'],
  ],
  [
    'a node that the repair has left sealed is not unsealed',
    { hasRepair: true, sealed: ['vault-1'] },
    [...OF_FAILOVER, 'the repair runs', 'check', 'healed'],
  ],
])('%s', async ([, story, milestones]) => {
  expect((await runIncident(story)).flatMap(nameMilestone)).toEqual(milestones)
})

function nameMilestone(event: Event): readonly string[] {
  if (event.type === 'note')
    return /failed over|repair runs|key holders/.test(event.text) ? [event.text] : []
  return ['fault', 'witnessed', 'check', 'healed'].includes(event.type) ? [event.type] : []
}

/** The failover takes this many requests, so that its place in the order depends on no clock. */
const REFUSED_REQUESTS = 20

/** Runs one incident that takes `vault-1` down, and returns its events. */
async function runIncident({ hasRepair, sealed }: Story): Promise<readonly Event[]> {
  await using undo = new AsyncDisposableStack()
  const folder = newFolder()
  const events = undo.adopt(new EventLog(folder, new Clock()), (log) => log.close())
  const note = (text: string) => events.add({ type: 'note', text })
  const state = { isDown: false, refusals: 0, sealed: [] as readonly string[] }
  const store = createKvStore()
  const server = undo.use(
    await startLocalServer((request, body) => {
      if (state.refusals === 0) return store(request, body)
      if (--state.refusals === 0) note('the cluster has failed over')
      return [503, { errors: ['Vault is sealed'] }]
    }),
  )
  const probes = () => [
    () => (state.isDown ? Promise.resolve('down') : Promise.reject(new NotYet('up'))),
  ]
  const kind: FaultKind = {
    ...getFaultKind('freeze'),
    keepsWrites: true,
    prepare: async () => {},
    inject: async () =>
      void Object.assign(state, { isDown: true, refusals: REFUSED_REQUESTS, sealed: sealed ?? [] }),
    witness: probes,
    heal: async () => void Object.assign(state, { isDown: false }),
  }
  const repair = () => {
    note('the repair runs')
    state.isDown = false
  }
  const steps = [
    incident(aim(kind, 'vault-1'), {
      ...(hasRepair && { repair }),
      objectives: [failover('1min')],
    }),
  ]
  const planned = resolvePlan(scenario('A node is down', { steps }), {
    name: 'down',
    product: 'vault',
    version: '2.0.1',
    seed: 'a',
  })
  const plan = { ...planned, clients: LOCAL_RATES, holdMs: 50 }
  const cluster = buildCluster(server, sealed ? 'shamir' : 'awskms', () => state.sealed)
  const clients = undo.adopt(await startLocalClients(folder, server, events.clock), (each) =>
    each.stop(),
  )
  const { signal } = new AbortController()
  const session = openSession({ plan, cluster, events, clients, delivered: [], stops: signal })
  undo.defer(() => session.close())
  await runSteps(steps, { plan, cluster, session, clients, events, signal })
  return events.all
}

function buildCluster(
  server: Endpoint,
  seal: string,
  listSealed: () => readonly string[],
): Cluster {
  const nodes = ['vault-1', 'vault-2', 'vault-3']
  const nothing = async () => undefined
  return {
    nodes,
    names: DEFAULT_NAMES,
    data: { options: { seal } },
    can: {},
    secrets: [],
    touched: new Set(),
    loadMs: 0,
    electionSlackMs: 0,
    now: Date.now,
    vault: (name: string) => new VaultApi(name, new HttpClient(server, { keepAlive: false })),
    healths: async () =>
      new Map(nodes.map((node) => [node, listSealed().includes(node) ? 'sealed' : 'standby'])),
    readRaftTimings: async () => new Map(),
    server: () => ({ state: nothing }),
    watchRestarts: () => () => {},
    settled: nothing,
    findLastingStop: nothing,
    diagnoseOutage: nothing,
    waitUntilHealthy: nothing,
  } as never
}
