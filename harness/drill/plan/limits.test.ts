import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { newFolder } from '../../../tests/support/new-folder.ts'
import * as api from '../../index.ts'
import { findRate } from '../../project/limits.ts'
import { loadProject, type Project } from '../../project/project.ts'
import { planObjectives } from './plan-objectives.ts'
import { planScenarios } from './resolve-plan.ts'
import { resolveSystem } from './system.ts'

const { failover, incident, k6, kill, latency, latencyAdded, rpo, rto, runbook, scenario, slo } =
  api
type Options = Parameters<typeof scenario>[1]

function load(more: string): Project {
  const file = join(newFolder(), 'vault-drill.yaml')
  writeFileSync(file, `objectives:\n  rto: 10min\n  rpo: { limit: 15min, source: policy }\n${more}`)
  return { ...loadProject(file), file: 'file' }
}

const plan = (name: string, objectives: readonly api.ScenarioObjective[], project: Project) =>
  planObjectives(name, scenario('', { objectives }), resolveSystem(project))

describe('the project file', () => {
  const entry = (text: string) => `  overrides: [{ ${text} }]`
  const rto = { id: 'rto', withinMs: 600_000, source: 'file' }

  test.each([
    ['the limit of the project, and no other', 'rto', '', [rto]],
    [
      'the RPO with its source and the backup schedule',
      'rpo',
      'backups: { every: 5min }',
      [{ withinMs: 900_000, source: 'policy', backupEveryMs: 300_000 }],
    ],
    ['the RTO for a failover without a limit', 'failover', '', [{ withinMs: 600_000 }]],
    ['the limit of its group', 'rto', entry('scenarios: [region], rto: 1s'), [{ withinMs: 1000 }]],
    [
      'its own RTO for a time without a limit',
      'dns',
      entry('scenarios: [region], rto: 2h'),
      [{ id: 'dns', withinMs: 7_200_000 }, { id: 'rto' }],
    ],
    ['no limit of another scenario', 'rto', entry('scenarios: [reg], rto: 1s'), [rto]],
    ['a further limit', 'rto', entry('scenarios: [region], dns: 1s'), [rto, { id: 'dns' }]],
    [
      'an informational limit beside the enforced one',
      'rto',
      entry('scenarios: [region], rto: { limit: 1s, informational: true }'),
      [rto, { withinMs: 1000, isInformational: true }],
    ],
    [
      'the general RPO with the backup schedule of its entry',
      'rpo',
      entry('scenarios: [region], backup-every: 1min'),
      [{ withinMs: 900_000, backupEveryMs: 60_000 }],
    ],
  ] as const)('gives a scenario %s', (_, name, more, expected) => {
    const listed = [{ kind: 'project', name }] as const
    expect(plan('region:failover', listed, load(more))).toMatchObject(expected)
  })

  const BY_SPECIFICITY = [
    'scenarios: ["region:failover"], target: docker',
    'scenarios: ["region:failover"]',
    'scenarios: [region], target: docker',
    'scenarios: [region]',
    'target: docker',
  ]
  test.each(BY_SPECIFICITY)('{ %s } wins over each less specific entry, in any order', (winner) => {
    const entries = [winner, ...BY_SPECIFICITY.slice(BY_SPECIFICITY.indexOf(winner) + 1)]
      .map((each, i) => `{ ${each}, rto: ${i + 1}s }`)
      .concat('{ scenarios: ["region:failover"], target: kubernetes, rto: 9s }')
    for (const ordered of [entries, entries.toReversed()]) {
      const project = load(`  overrides: [${ordered}]`)
      const listed = [{ kind: 'project', name: 'rto' }] as const
      expect(plan('region:failover', listed, project)).toMatchObject([{ withinMs: 1000 }])
    }
  })

  test('an entry with only a backup interval keeps the RPO of a less specific entry', () => {
    const project = load(
      '  overrides: [{ scenarios: ["a:b"], backup-every: 1min }, { scenarios: [a], rpo: 5min }]',
    )
    expect(plan('a:b', [{ kind: 'project', name: 'rpo' }], project)).toMatchObject([
      { withinMs: 300_000, backupEveryMs: 60_000 },
    ])
  })

  test.each([
    ['p99: 20ms, errors: 1%, source: SLA', 'rate: 50', ['p99 SLA', 'errors SLA']],
    ['p99: 20ms, errors: 1%, source: SLA', 'p99: 30ms', ['p99 file', 'errors SLA']],
    ['p99: 20ms, errors: 1%, informational: true', 'p99: 30ms', ['p99 file']],
    ['p99: 20ms, source: SLA', 'read: 5ms, informational: true', ['p99 SLA']],
  ])('the SLO { %s } with { %s } for a target enforces %s', (general, own, expected) => {
    const more = `  latency: { ${general} }\n${entry(`target: docker, latency: { ${own} }`)}`
    const project = load(more)
    const slo = plan('a', [{ kind: 'project', name: 'latency' }], project)
    const enforced = slo.filter(({ isInformational }) => !isInformational)
    expect(enforced.map(({ id, source }) => `${id} ${source}`)).toEqual(expected)
  })

  test('an informational limit for alerts leaves the enforced one in force', () => {
    const listed = [{ kind: 'alert', id: 'alert-A', alert: 'A', withinMs: 1 }] as const
    const more = entry('scenarios: [a], alert: { limit: 1s, informational: true }')
    const all = plan('a', listed, load(`  alert: 1min\n${more}`))
    expect(all.map((each) => each.isInformational ?? false)).toEqual([false, true])
    expect(all).toMatchObject([{ withinMs: 60_000 }, { withinMs: 1000 }])
  })

  test('has a rate, and limits by operation, which an entry for the scenario replaces', () => {
    const project = load(
      '  latency: { rate: 50, read: 20ms, list: 100ms }\n  overrides: [{ scenarios: [heavy], latency: { rate: 500, read: 30ms } }]',
    )
    expect([findRate('light', project), findRate('heavy', project)]).toEqual([50, 500])
    const slo = plan('heavy', [{ kind: 'project', name: 'latency' }], project)
    expect(slo.filter((each) => !each.isInformational)).toMatchObject([
      { operation: 'read', withinMs: 30 },
      { operation: 'list', withinMs: 100 },
    ])
  })

  test('enforces only the numbers of the SLO that the project states', () => {
    const listed = [{ kind: 'project', name: 'latency' }] as const
    const slo = plan('load-slo', listed, load('  latency: { p99: 20ms }'))
    expect(slo.filter((each) => !each.isInformational)).toMatchObject([{ id: 'p99', withinMs: 20 }])
  })
})

const override = (limits: string) => load(`  overrides: [{ scenarios: [shop], ${limits} }]`)

function planAll(scenarios: Record<string, Options>, project: Project, limit = {}) {
  const all = Object.entries(scenarios).map(([name, each]) => [name, scenario('', each)] as const)
  const server = { product: 'vault', version: '2.0.1' } as const
  return planScenarios(new Map(all), resolveSystem(project, { limit }), [server], '')
}

const listLimits = (options: Options, project: Project, limit = {}) =>
  planAll({ shop: options }, project, limit).flatMap(({ objectives, mistake }) => {
    expect(mistake).toBeUndefined()
    return objectives.map((each) => {
      const value = ['withinMs', 'ignoreBelowMs', 'atMost'].map((key) => Reflect.get(each, key))
      return `${each.id} ${value.join('')}${each.isInformational ? ' shown' : ''}`
    })
  })

const crash = (...objectives: api.ScenarioObjective[]) => incident(kill('leader'), { objectives })
const shown = { informational: true }

test.each<[string, Options['steps'], string, string[]]>([
  ['leaves the limit of an only incident', [crash(rto('1s'))], 'rto: 7s', ['rto 1000']],
  [
    'leaves the limit of each incident',
    [crash(failover('1s')), crash(failover('20s'))],
    'failover: 7s',
    ['failover 1000', 'failover@2 20000'],
  ],
  [
    'sets the limit of an incident that states none',
    [crash(rto('1s')), crash(rto())],
    'rto: 7s',
    ['rto 1000', 'rto@2 7000'],
  ],
  [
    'is enforced beside the informational limit of an only incident',
    [crash(rto('1s', shown))],
    'rto: 7s',
    ['rto-informational 1000 shown', 'rto 7000'],
  ],
  [
    'is enforced beside the informational limit of one of two incidents',
    [crash(rto('1s', shown)), crash()],
    'rto: 7s',
    ['rto@1 1000 shown', 'rto 7000'],
  ],
  [
    'is shown beside the limit of an incident if it is informational',
    [crash(rto('9s'))],
    'rto: { limit: 7s, informational: true }',
    ['rto 9000', 'rto-informational 7000 shown'],
  ],
])('an override %s', (_, steps = [], limits, expected) => {
  expect(listLimits({ steps }, override(limits))).toEqual(expected)
})

test('an override changes the limit of each failover, but not how it is measured', () => {
  const restart = runbook('rolling-restart', { objectives: [api.plannedFailover()] })
  const [planned] = planAll(
    { shop: { steps: [crash(failover()), restart] } },
    override('failover: 7s'),
  )
  expect(planned?.objectives).toMatchObject([
    { step: 1, kind: 'recovery', withinMs: 7000 },
    { step: 2, kind: 'no-outage', ignoreBelowMs: 7000 },
  ])
})

test("an override's backup interval also applies to the RPO that an incident states", () => {
  const steps = [incident(api.hostDestroyed('all'), { objectives: [rpo('1h')] })]
  const system = resolveSystem(override('backup-every: 1d'))
  expect(planObjectives('shop', scenario('', { steps }), system)).toMatchObject([
    { withinMs: 3_600_000, backupEveryMs: 86_400_000 },
  ])
})

test("an override with only a backup interval keeps the scenario's own RPO", () => {
  expect(plan('shop', [rpo('2min')], override('backup-every: 1min'))).toMatchObject([
    { withinMs: 120_000, backupEveryMs: 60_000 },
  ])
})

test('--limit sets one objective by its ID, and the others by their name', () => {
  const steps = [crash(rto('1s')), crash(rto('2s')), crash(rto())]
  expect(listLimits({ steps }, override('rto: 7s'), { rto: '8s', 'rto@2': '9s' })).toEqual([
    'rto 8000',
    'rto@2 9000',
    'rto@3 8000',
  ])
})

describe.each([
  '',
  'rto: 45min, failover: 20s, backup-every: 1min',
  'rto: { limit: 1s, informational: true }, latency: { p99: 60ms, read: 9ms }',
])('with the override { %s }', (limits) => {
  test.each<[string, Options]>([
    ['no objective', { fault: kill('standby') }],
    ['limits of the project', { fault: kill('leader'), objectives: [failover(), rto()] }],
    ['own limits', { fault: kill('leader'), objectives: [failover('3s', shown), rto('1min')] }],
    [
      'a repair',
      {
        fault: api.hostDestroyed('standby'),
        repair: runbook('replace-node', { objectives: [slo()] }),
        objectives: [api.repairTime('5min'), slo({ p99: '200ms' }), api.noLostWrites()],
      },
    ],
    [
      'added latency',
      { fault: latencyAdded('all', '20ms'), lasts: '20s', objectives: [latency(95, '1s'), slo()] },
    ],
    ['a function', { fault: 'no policy', inject() {}, probe() {}, objectives: [rto('1min')] }],
  ])('the short form with %s has the plan of its incident', (_, { fault = [], ...options }) => {
    const forms = [{ fault, ...options }, { steps: [incident(fault, options)] }]
    const project = override(limits)
    const [short, long] = forms.map((form) => {
      const [{ mistake, ...rest } = {}] = planAll({ shop: { load: k6(), ...form } }, project)
      return { ...rest, mistake: mistake?.replace(/^\S+ /, '') }
    })
    expect(short).toEqual(long)
  })
})

test('the SLO of an incident that is the whole scenario also judges the baseline', () => {
  const shop = { load: k6(), fault: kill('standby'), objectives: [latency(99, '1s')] }
  const periods = planAll({ shop }, load(''))[0]?.objectives[0]?.periods
  expect(periods?.map(({ kind }) => kind)).toEqual(['baseline', 'fault', 'after'])
})

test.each<[string, () => api.ScenarioObjective[]]>([
  ['"soon" is not a positive duration', () => [rto('soon')]],
  ['"0s" is not a positive duration', () => [rto(), api.noOutage({ ignoreBelow: '0s' })]],
  ['"5" is not a positive duration', () => [rto(), api.alertWithin('A', '1s', { delay: '5' })]],
  ['"errors" must be a percentage', () => [rto(), slo({ errors: '0.01' })]],
  ['percentile', () => [rto(), latency(150, '1s')]],
  ['two objectives are named "rto"', () => [rto('1s'), rto('2s')]],
  ['no objective covers it', () => []],
])('the mistake %s stops only its own scenario', (mistake, list) => {
  const shop = { load: k6(), fault: kill('leader'), objectives: list() }
  const plans = planAll({ shop, other: { fault: kill('standby') } }, load(''), { rto: '1min' })
  expect(plans.map((each) => each.mistake)).toEqual([expect.stringContaining(mistake), undefined])
  expect(plans[0]).toMatchObject({ steps: [], objectives: [] })
})
