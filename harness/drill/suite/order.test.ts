import { expect, test } from 'vitest'
import {
  failover,
  incident,
  k6,
  kill,
  rto,
  runbook,
  type ScenarioObjective,
  type ScenarioOptions,
  scenario,
} from '../../index.ts'
import { resolvePlan } from '../plan/resolve-plan.ts'
import { orderForSharing, shouldAgeDuring } from './order.ts'

const probed = incident('a policy is deleted', {
  inject: () => {},
  probe: () => true,
  undo: () => {},
  objectives: [rto('1min')],
})

const killLeader = (objective: ScenarioObjective) =>
  incident(kill('leader'), { objectives: [objective] })

const KINDS = {
  failover: { steps: [killLeader(failover('30s'))] },
  plain: { steps: [killLeader(rto('1min'))] },
  backup: { steps: [runbook('backup'), killLeader(rto('1min'))] },
  probe: { steps: [probed] },
  five: { cluster: { nodes: 5 }, steps: [killLeader(rto('1min'))] },
  alerts: { cluster: { monitoring: 'quick' }, steps: [killLeader(rto('1min'))] },
  load: { load: k6({ rate: 10 }) },
} satisfies Record<string, ScenarioOptions>

/** A name is a key of `KINDS`, with an optional number. */
function createJob(name: string, product: 'vault' | 'openbao' = 'openbao', raftMultiplier = 5) {
  const defined = scenario(name, KINDS[name.replace(/\d$/, '') as keyof typeof KINDS])
  const version = { vault: '2.0.1', openbao: '2.7.2' }[product]
  const plan = resolvePlan(defined, { name, product, version, seed: '1' })
  return { scenario: defined, plan: { ...plan, cluster: { ...plan.cluster, raftMultiplier } } }
}

const order = (names: string) =>
  orderForSharing(names.split(' ').map((name) => createJob(name)))
    .map(({ plan }) => plan.name)
    .join(' ')

test.each([
  ['plain1 five plain2', 'plain1 plain2 five'],
  ['plain failover', 'failover plain'],
  ['probe plain', 'plain probe'],
  [
    'probe1 plain failover1 probe2 failover2 probe3',
    'failover1 probe1 failover2 plain probe2 probe3',
  ],
])('%s run as %s', (given, wanted) => {
  expect(order(given)).toBe(wanted)
})

test.each([
  ['docker', 'failover1 failover2 backup plain'],
  ['kubernetes', 'failover1 backup failover2 plain'],
])('a backup job spoils a cluster only as an object: in %s the order is %s', (target, wanted) => {
  const jobs = ['backup', 'plain', 'failover1', 'failover2']
    .map((name) => createJob(name))
    .map(({ plan, ...job }) => ({
      ...job,
      plan: { ...plan, cluster: { ...plan.cluster, target } },
    }))
  const names = orderForSharing(jobs).map(({ plan }) => plan.name)
  expect(names.join(' ')).toBe(wanted)
})

test.each(['failover probe', 'failover plain2 plain1 probe', 'plain2 plain1 probe'])(
  'the history %s of a cluster keeps its order',
  (history) => {
    expect(order(history)).toBe(history)
  },
)

test.each([
  ['failover', 'plain', true],
  ['five', 'plain', true],
  ['plain', 'probe', true],
  ['plain', 'failover', false],
  ['alerts', 'plain', false],
  ['failover', 'load', false],
])('whether the cluster of %s ages during %s', (next, previous, wanted) => {
  expect(shouldAgeDuring(createJob(previous), createJob(next))).toBe(wanted)
})

test.each([
  ['can reload its timing', createJob('failover', 'vault')],
  ['has fast timing', createJob('failover', 'openbao', 1)],
])('a cluster that %s does not have to age', (_, next) => {
  expect(shouldAgeDuring(createJob('probe'), next)).toBe(false)
})
