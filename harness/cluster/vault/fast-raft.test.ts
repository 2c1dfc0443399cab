import { expect, test } from 'vitest'
import { readUserConfig } from '../../project/user-config.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { planFounder, promotesEarly } from './fast-raft.ts'

const withInterval = (interval: string): ClusterOptions => ({
  config: readUserConfig(
    `storage "raft" {\nautopilot_reconcile_interval = ${interval}\n}\nlistener "tcp" {}`,
    'vault.hcl',
  ),
})

test.each<[string, ClusterOptions, boolean]>([
  ['the default timing', { raftMultiplier: 5 }, true],
  ['fast elections, but the default autopilot', { raftMultiplier: 1 }, true],
  ['slow elections, but a fast autopilot', { raftMultiplier: 5, autopilotMs: 500 }, true],
  ['tuned timing', { raftMultiplier: 1, autopilotMs: 500 }, false],
  ["tuned timing in the user's file", { raftMultiplier: 1, ...withInterval('"1s"') }, false],
  ['a single node', { raftMultiplier: 5, nodes: 1 }, false],
])('whether a cluster with %s is formed with other options', (_, options, isFast) => {
  expect(planFounder(options) !== undefined).toBe(isFast)
})

test.each([
  ['"500ms"', true],
  ['2', true],
  ['"10s"', false],
  ['"1m"', false],
  ['"0s"', false],
  ['"soon"', false],
])('whether autopilot promotes early with the interval %s', (interval, isEarly) => {
  expect(promotesEarly(withInterval(interval))).toBe(isEarly)
})
