import { expect, test } from 'vitest'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { readCatalogue } from './catalogue.ts'
import { planCluster } from './resolve-plan.ts'
import { resolveSystem } from './system.ts'

const { scenarios } = await readCatalogue([])
const leaderCrash = scenarios.get('leader-crash') as Scenario
const smallLoad = scenarios.get('load-slo:small') as Scenario
const ownValues = 'tests/cases/stale-leader/values.yaml'

test.each([
  ['a load test with the built-in values', smallLoad, undefined, true],
  ["a load test with the user's values", smallLoad, ownValues, false],
  ['a failover with the built-in values', leaderCrash, undefined, false],
])('an HTTP probe and its caveat are only for load tests: %s', (_, scenario, values, isChanged) => {
  const { targets } = DEFAULT_PROJECT
  const kubernetes = { ...targets.kubernetes, ...(values && { values }) }
  const project = { ...DEFAULT_PROJECT, targets: { ...targets, kubernetes } }
  const cluster = planCluster('a', scenario, resolveSystem(project, { on: 'kubernetes' }))
  expect(cluster.kubernetes?.values.includes('sys/health')).toBe(isChanged)
  expect(cluster.caveats?.join().includes('readiness probe')).toBe(isChanged)
})

test.each([
  [[], undefined, undefined],
  [['restic'], undefined, ['restic']],
  [
    ['restic', 'zstd'],
    ['zstd', 'redis-server'],
    ['restic', 'zstd', 'redis-server'],
  ],
])("the project's tools %j and the scenario's %j give %j", (ofProject, tools, expected) => {
  const project = { ...DEFAULT_PROJECT, runbook: { ...DEFAULT_PROJECT.runbook, tools: ofProject } }
  const scenario = { ...leaderCrash, cluster: { ...(tools && { tools }) } }
  expect(planCluster('a', scenario, resolveSystem(project)).tools).toEqual(expected)
})
