import { describe, expect, test } from 'vitest'
import * as api from '../../index.ts'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import { FAULTS } from '../faults/catalogue.ts'
import { listMeasures } from '../faults/effects.ts'
import { aim } from '../faults/fault.ts'
import { listOrderWarnings } from './check-steps.ts'
import { findFirstTarget } from './needs.ts'
import { resolvePlan } from './resolve-plan.ts'
import { resolveSystem } from './system.ts'

const { failover, hostDestroyed, incident, k6, kill, latencyAdded, noOutage, rpo, rto } = api
const { runbook, scenario, secretsDeleted, slo, step, wait } = api
type Options = Parameters<typeof scenario>[1]

function plan(options: Options) {
  const mine = scenario('Mine', options)
  const system = resolveSystem(DEFAULT_PROJECT, { on: findFirstTarget(mine).name })
  return resolvePlan(mine, { name: 'mine', product: 'vault', version: '2.0.1', seed: '' }, system)
}

const backup = runbook('backup')
const restore = incident(hostDestroyed('all'), { repair: runbook('restore-cluster') })
const deletion = incident(secretsDeleted('secret/a'), { repair: runbook('recover-secrets') })
const deleteFor = (lasts: string) =>
  incident(secretsDeleted('secret/a'), { lasts, repair: runbook('recover-secrets') })
const slow = latencyAdded('all', '20ms')

test('the plan has the waits with which a repair begins', () => {
  const repair = [wait('20s'), wait('10s'), runbook('start-nodes'), wait('5s')]
  expect(plan({ fault: kill('standby'), repair }).steps[0]?.repairDelayMs).toBe(30_000)
})

test.each<[refusal: string, wrong: Options, correction: Options]>([
  ['no objective covers it', { fault: kill('leader') }, { fault: kill('standby') }],
  [
    'no objective limits how long the probe may fail',
    { fault: 'no policy', inject() {}, probe() {}, objectives: [noOutage()] },
    { objectives: [failover()] },
  ],
  [
    'no objective limits how long the probe may fail',
    { fault: kill('standby'), probe() {} },
    { objectives: [rto()] },
  ],
  [
    'noOutage() cannot be met',
    { fault: kill('leader'), objectives: [noOutage()] },
    { objectives: [noOutage({ ignoreBelow: '5s' })] },
  ],
  [
    'failover() cannot be met',
    { fault: kill('majority'), objectives: [failover()] },
    { objectives: [rto()] },
  ],
  [
    '"kill leader,standby" leaves no quorum',
    { fault: kill('leader,standby'), objectives: [failover()] },
    { cluster: { nodes: 5 } },
  ],
  [
    '"kill leader" with "freeze standby" leaves no quorum',
    { fault: [kill('leader'), api.freeze('standby')], objectives: [failover()] },
    { fault: [kill('leader'), latencyAdded('standby', '20ms')] },
  ],
  [
    '"kill first,vault-2" causes an outage',
    { fault: kill('first,vault-2'), objectives: [noOutage()] },
    { fault: kill('first') },
  ],
  [
    '"kill standbys" leaves no quorum',
    { fault: kill('standbys'), objectives: [failover()] },
    { fault: api.partition('standbys') },
  ],
  [
    '"partition standbys" causes an outage',
    { fault: api.partition('standbys'), objectives: [noOutage()] },
    { fault: api.partition('majority') },
  ],
  [
    'failover() cannot see "kill standby"',
    { fault: kill('standby'), objectives: [failover()] },
    { fault: kill('leader') },
  ],
  [
    'failover() has no fault',
    { steps: [backup], objectives: [failover()] },
    { objectives: [rto()] },
  ],
  [
    'rto() has no fault',
    { steps: [wait('1s')], objectives: [rto()] },
    { objectives: [noOutage()] },
  ],
  [
    'only a procedure can repair',
    { fault: hostDestroyed('standby') },
    { repair: runbook('replace-node') },
  ],
  [
    'needs a backup',
    { steps: [restore, backup], objectives: [rto()] },
    { steps: [backup, restore] },
  ],
  [
    'noLostWrites() cannot be met',
    { steps: [backup, restore], objectives: [rto(), api.noLostWrites()] },
    { steps: [backup, deletion] },
  ],
  [
    'how long the deleted secrets are gone',
    { steps: [backup, deletion], objectives: [noOutage(), rpo()] },
    { objectives: [rto()] },
  ],
  [
    'only to the baseline',
    { load: k6(), steps: [backup], objectives: [slo({ p99: '1s' })] },
    { steps: [backup, wait('5s')] },
  ],
  [
    'to the incident that',
    {
      cluster: { monitoring: 'quick' },
      steps: [incident(slow), incident(slow)],
      objectives: [api.alertWithin('A', '1min')],
    },
    { steps: [incident(slow)] },
  ],
  [
    'k6 uses',
    {
      load: k6(),
      steps: [
        backup,
        incident(secretsDeleted('secret/tenants'), { repair: runbook('recover-secrets') }),
      ],
      objectives: [rto()],
    },
    { steps: [backup, deletion] },
  ],
  [
    'with incident(secretsDeleted(',
    { steps: [backup, runbook('recover-secrets')], objectives: [rto(), rpo()] },
    { steps: [backup, deletion] },
  ],
  [
    'with incident(secretsDeleted(',
    { steps: [incident(kill('leader')), runbook('undelete-secret')], objectives: [rto()] },
    {
      steps: [incident(kill('leader'), { objectives: [rto()] }), runbook('undelete-secret')],
      objectives: [],
    },
  ],
  [
    'more samples would delay the repair',
    { load: k6(), steps: [backup, deleteFor('14s')], objectives: [rto(), slo({ p99: '1s' })] },
    { steps: [backup, deleteFor('15s')] },
  ],
  ['load: k6()', { objectives: [slo()] }, { load: k6() }],
  ['needs Prometheus', { objectives: [api.noAlert()] }, { cluster: { monitoring: 'quick' } }],
  [
    'repairTime() needs a procedure',
    { fault: kill('standby'), objectives: [api.repairTime()] },
    { repair: runbook('start-nodes') },
  ],
  [
    'two objectives are named "rto"',
    { fault: slow, objectives: [rto('1s'), rto('2s')] },
    { objectives: [rto('1s'), rto('2s', { id: 'other' })] },
  ],
  [
    'no objective covers it',
    { steps: [incident(kill('leader'), { objectives: [failover()] }), incident(kill('leader'))] },
    { objectives: [rto()] },
  ],
])('the plan says "%s", and accepts the correction', (refusal, wrong, correction) => {
  expect(() => plan(wrong)).toThrow(refusal)
  expect(() => plan({ ...wrong, ...correction })).not.toThrow()
})

describe.each(FAULTS)('the fault $name', (kind) => {
  test.each(['failover', 'rto', 'rpo', 'dnsFailover', 'noEmptyVault'] as const)(
    'is refused as invisible to %s only if nothing that it affects is seen',
    (measure) => {
      const fault = aim(kind)
      const objectives = [
        measure === 'noEmptyVault' ? api.noEmptyVault() : { ...api }[measure]('1h'),
      ]
      const planning = expect(() => plan({ fault, repair: () => {}, objectives }))
      if (listMeasures([fault]).includes(measure)) planning.not.toThrow('cannot see')
      else planning.toThrow(`${measure}() cannot see "${kind.name} `)
    },
  )
})

test('each SLO gets its periods, and a unique ID', () => {
  const { objectives } = plan({
    load: k6(),
    objectives: [slo()],
    steps: [
      backup,
      incident(kill('standby'), {
        repair: runbook('start-nodes', { objectives: [slo({ p99: '1s' })] }),
      }),
      incident(slow, { lasts: '20s', objectives: [slo({ p99: '200ms' })] }),
      incident(slow),
      wait('1s'),
      step('code', () => {}, { objectives: [slo()] }),
    ],
  })
  const rows = objectives
    .filter((each) => each.kind === 'latency')
    .map(
      ({ id, withinMs, periods = [] }) =>
        `${id} ${withinMs}: ${periods.map(({ kind, step }) => `${kind} ${step}`).join(', ')}`,
    )
  expect(rows).toEqual([
    'p99 50: baseline 0, after 2, after 3, fault 4, after 4, step 5',
    'p99@2-repair 1000: repair 2',
    'p99@3 200: fault 3, after 3',
    'p99@6 50: step 6',
  ])
})

test('the plan warns of a failover only if it follows the loss of a node', () => {
  const steps = [incident(kill('leader'), { objectives: [failover()] }), incident(kill('standby'))]
  const warn = (options: Options) => listOrderWarnings(scenario('', options), plan(options))
  expect(warn({ steps })).toEqual([])
  expect(warn({ steps: steps.toReversed() })).toEqual([expect.stringContaining('leader first')])
})

test("a limit for reads does not replace the scenario's limit for all requests", () => {
  const reads = api.latency(99, '1s', { operation: 'read' })
  const { objectives } = plan({
    load: k6(),
    objectives: [slo()],
    steps: [incident(slow, { objectives: [reads] })],
  })
  expect(objectives[0]?.periods).toContainEqual({ kind: 'fault', step: 1 })
})

test('the repair time ends with its incident', () => {
  const steps = [incident(kill('standby'), { repair: runbook('start-nodes') }), backup]
  expect(plan({ steps, objectives: [api.repairTime()] }).objectives).toMatchObject([{ step: 1 }])
})

test('a part of a repair can have an SLO, and no other objective', () => {
  const repair = (objective: api.ScenarioObjective) => () =>
    incident(slow, { repair: runbook('rolling-restart', { objectives: [objective] }) })
  expect(repair(api.plannedFailover())).toThrow('move its other objectives to the incident')
  expect(repair(slo())).not.toThrow()
})

test.each([
  [{ errors: '10%' }, ['p99 10', 'errors 0.05', 'errors@1 0.1']],
  [{ p99: '200ms' }, ['p99 10', 'errors 0.05', 'p99@1 200']],
])("an incident's slo(%j) keeps the other limits of the scenario", (own, expected) => {
  const { objectives } = plan({
    load: k6(),
    objectives: [slo({ p99: '10ms', errors: '5%' })],
    steps: [incident(slow, { objectives: [slo(own)] })],
  })
  const getLimit = (each: object) => Reflect.get(each, 'withinMs') ?? Reflect.get(each, 'atMost')
  expect(objectives.map((each) => `${each.id} ${getLimit(each)}`)).toEqual(expected)
})
