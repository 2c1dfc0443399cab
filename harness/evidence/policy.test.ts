import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { OBJECTIVES, writeProject } from '../../tests/support/write-quarter.ts'
import { PLANNERS } from '../cli/planners.ts'
import { loadProject } from '../project/project.ts'
import { GUARD, readPolicy } from './policy.ts'

/** Lists the titles of the rows that follow the RTO and the RPO. */
async function listRows(objectives: object, ...requirements: readonly object[]) {
  const plan = requirements.map((each) => ({ title: 'Plan', source: 'DR 1', ...each }))
  const project = writeProject(newFolder(), {
    objectives: { ...OBJECTIVES, ...objectives },
    requirements: 'plan.yaml',
    files: { 'plan.yaml': JSON.stringify(plan) },
  })
  const { demands } = await readPolicy(loadProject(project), PLANNERS)
  return demands.slice(2).map(({ title }) => title)
}

test.for([
  [{ scenarios: ['full-restore'] }, GUARD, 0],
  [{ scenarios: ['full-restore'] }, `no ${GUARD}`, 1],
  [{ target: 'docker' }, GUARD, 0],
  [{ target: 'docker' }, 'DR 1', 1],
] as const)('an override for %j from "%s" adds %i rows', async ([scope, source, rows]) => {
  const overrides = [{ ...scope, rto: { limit: '10min', source } }]
  expect(await listRows({ overrides })).toHaveLength(rows)
})

const REGION = { scenarios: ['region:failover'] }
const [RTO, DNS] = ['RTO of the cluster in region:failover', 'DNS failover in region:failover']

test.for([
  ['all limits of the scenario', REGION, []],
  ['one of its limits', { ...REGION, limit: '25min' }, [DNS]],
  ['the scenario more often', { ...REGION, every: 'month' }, []],
  ['the scenario less often', { ...REGION, every: 'year' }, [RTO, DNS]],
  ['another scenario', { scenarios: ['region:failback'] }, [RTO, DNS]],
  ['nothing', { ...REGION, 'not-tested': 'later' }, [RTO, DNS]],
] as const)('a requirement that judges %s leaves the other rows', async ([, requirement, rows]) => {
  const titles = await listRows(
    { overrides: [{ ...REGION, rto: '25min', dns: '5min' }] },
    requirement,
  )
  expect(titles.filter((title) => title !== 'Plan')).toEqual(rows)
})

test.for([
  ['another target', { scenarios: ['full-restore'], target: 'kubernetes' }, 'full-restore'],
  ['a whole group', { scenarios: ['region'] }, 'region:failover'],
] as const)('a requirement leaves the row of an override for %s', async ([, scope, name]) => {
  const overrides = [{ ...scope, rto: '10min' }]
  expect(await listRows({ overrides }, { scenarios: [name] })).toHaveLength(2)
})

test('a requirement leaves the rows of the first page', async () => {
  const objectives = { failover: '5s', latency: { p99: '50ms' } }
  const scenarios = ['leader-crash', 'load-slo:sustained']
  expect(await listRows(objectives, { scenarios })).toEqual([
    'Failover',
    'SLO under load',
    'Plan',
    'Plan',
  ])
})
