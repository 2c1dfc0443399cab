import { expect, test } from 'vitest'
import type { Health } from '../../cluster/vault/health.ts'
import { RequestFailed } from '../../lib/http.ts'
import { NotYet, TimedOut, until } from '../../lib/until.ts'
import { runCheck } from '../checks/check.ts'
import { describeDrillError } from './describe-error.ts'
import { Obstacles } from './obstacles.ts'

const FACT = 'vault-1 stays down, because the service manager has given up at the start limit'

/** The service manager has given up on the first of two nodes, unless `isDown` says otherwise. */
function createObstacles(hasBackgroundJobs = async () => false, isDown = () => true) {
  const cluster = {
    nodes: ['vault-1', 'vault-2'],
    can: {},
    secrets: [],
    restartsServers: false,
    now: () => 0,
    healths: async () => new Map(),
    server: () => ({ logs: async () => '', state: async () => undefined }),
    findLastingStop: async (node: string) =>
      node === 'vault-1' && isDown() ? ({ cause: 'start-limit', exitCode: 1 } as const) : undefined,
  }
  return new Obstacles(cluster, hasBackgroundJobs)
}

test('a node that stays down ends the wait for all nodes, but not that for the clients', async () => {
  const obstacles = createObstacles()
  expect(await obstacles.ofAllNodes()()).toBe(FACT)
  expect(await obstacles.ofService()?.()).toBeUndefined()
})

test.each([
  ['steps', FACT],
  ['procedure', undefined],
] as const)('no wait ends until the %s has ended, and a restart says %j', async (work, restart) => {
  const obstacles = createObstacles()
  expect(await obstacles.during(work, obstacles.ofAllNodes())).toBeUndefined()
  expect(await obstacles.during(work, obstacles.ofRestart('vault-1'))).toBe(restart)
  await obstacles.during(work, () => Promise.reject(new Error('it fails'))).catch(() => {})
  expect(await obstacles.ofAllNodes()()).toBe(FACT)
})

test('no wait ends while a background job runs', async () => {
  expect(await createObstacles(async () => true).ofAllNodes()()).toBeUndefined()
})

test('no wait ends if a job has started the server just before its end', async () => {
  let isDown = true
  const endJob = async () => {
    isDown = false
    return false
  }
  expect(await createObstacles(endJob, () => isDown).ofAllNodes()()).toBeUndefined()
})

/** A state is a health, or `down`. With `new`, the server has started after the steady state. */
function createSteadyObstacles(states: string, more = {}) {
  const nodes = ['a', 'b', 'c']
  const stateOf = (node: string) => states.split(', ')[nodes.indexOf(node)] ?? ''
  const healthOf = (node: string) =>
    stateOf(node) === 'down' ? undefined : (stateOf(node).replace('new ', '') as Health)
  const cluster = {
    nodes,
    can: {},
    secrets: [],
    restartsServers: false,
    now: () => 1000,
    healths: async () => new Map(nodes.map((node) => [node, healthOf(node)])),
    server: (node: string) => ({
      logs: async () => '',
      state: async () => ({
        running: stateOf(node) !== 'down',
        startedAt: new Date(stateOf(node).startsWith('new') ? 2000 : 0).toISOString(),
      }),
    }),
    findLastingStop: async (node: string) =>
      stateOf(node) === 'down' ? ({ cause: 'no-restart', exitCode: 0 } as const) : undefined,
    ...more,
  }
  const obstacles = new Obstacles(cluster, async () => false)
  obstacles.markSteady()
  return obstacles
}

test.each([
  ['leader, standby, standby', false, false],
  ['leader, standby, sealed', true, false],
  ['leader, standby, new sealed', false, false],
  ['sealed, sealed, down', true, true],
  ['new sealed, down, down', true, false],
  ['standby, standby, down', true, false],
  ['standby, down, sealed', true, true],
  ['standby, down, new sealed', true, false],
  ['new standby, down, down', true, false],
  ['leader, down, down', true, false],
])('%s: ends the wait for all nodes: %s, and for the clients: %s', async (states, ...ends) => {
  const obstacles = createSteadyObstacles(states)
  const found = [await obstacles.ofAllNodes()(), await obstacles.ofService()?.()]
  expect(found.map((each) => each !== undefined)).toEqual(ends)
})

test('a standby without quorum names the nodes that it lacks', async () => {
  expect(await createSteadyObstacles('standby, down, sealed').ofService()?.()).toBe(
    'a has no quorum: b stays down, because nothing has started the server again; c stays down, because nothing has unsealed or restarted the sealed server',
  )
})

test('a sealed server ends no wait if its platform or its key holders may help', async () => {
  const states = 'leader, standby, sealed'
  const inPods = createSteadyObstacles(states, { restartsServers: true })
  expect(await inPods.ofAllNodes()()).toBeUndefined()
  const healed = createSteadyObstacles(states)
  healed.expectKeyHolders()
  expect(await healed.ofAllNodes()()).toBeUndefined()
})

test('a load balancer that stays down ends the wait for the clients, but not the read-back', async () => {
  const findLastingStop = async (host: string) =>
    host === 'balancer' ? { cause: 'no-balancer' } : undefined
  const obstacles = createSteadyObstacles('leader, standby, standby', { findLastingStop })
  expect(await obstacles.ofService()?.()).toContain('nothing has started the load balancer')
  expect(await obstacles.ofData()?.()).toBeUndefined()
})

const waitInVain = (seen: Error) =>
  until('it serves', () => Promise.reject(seen), {
    withinMs: 60_000,
    findObstacle: createObstacles().ofAllNodes(),
  })

// The judges weigh the noise on the host only for a timeout, and for an event with `waitedMs`.
test('such an ending is recorded as a failure of the cluster, and not as a timeout', async () => {
  const error = await waitInVain(new NotYet('it is unreachable')).catch((thrown) => thrown)
  const event = { type: 'error', blame: 'cluster', kind: 'other', message: FACT }
  expect(describeDrillError('cluster', error)).toEqual(event)
})

test('a check that ends so has no waiting time, even if its last request has timed out', async () => {
  const late = new RequestFailed('vault-1', new TimedOut('no response'), true)
  const observe = () => waitInVain(late)
  const cluster = { isPlatformError: () => false }
  const scope = { cluster, events: { add: () => {} }, signal: new AbortController().signal }
  const check = { kind: 'repair', title: 'the fault is gone' } as const
  const missed = { ...check, outcome: 'missed', saw: `vault-1: no response; ${FACT}` }
  expect(await runCheck({ ...check, observe }, scope)).toEqual(missed)
})
