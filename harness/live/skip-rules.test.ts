import { expect, test } from 'vitest'
import { hostDestroyed, kill } from '../drill/faults/processes.ts'
import { findSkipReason } from '../drill/plan/skip-reasons.ts'
import { runbook, type Scenario, scenario } from '../drill/scenario.ts'
import { DEFAULT_PROJECT } from '../project/project.ts'
import { RUNBOOK } from '../runbook/built-in.ts'
import { buildLiveSystem } from './plan.ts'
import type { PreflightResult } from './preflight.ts'

const entry = { address: 'https://vault.example.com', nodes: { a: '', b: '', c: '' }, runbook: {} }
const project = {
  ...DEFAULT_PROJECT,
  clusters: { staging: entry },
  runbook: { ...DEFAULT_PROJECT.runbook, folder: RUNBOOK },
}
const cleared = {
  ...{ name: 'staging', seal: 'shamir', entry, project },
  consent: { written: {} },
}
const system = buildLiveSystem(cleared as unknown as PreflightResult, {})

test.for<[Partial<Scenario>, string | undefined]>([
  [{ fault: hostDestroyed('all'), repair: runbook('restore-cluster') }, undefined],
  [{ fault: kill('all'), repair: runbook('restore-cluster') }, 'two clusters'],
  [{ fault: hostDestroyed('standbys'), repair: runbook('recover-quorum') }, 'two clusters'],
  [{ fault: kill('leader'), lastsMs: 1000 }, 'has no repair'],
  [{ fault: hostDestroyed('standby') }, 'has no repair'],
  [{ repair: runbook('backup') }, 'injects no fault'],
  [{ fault: kill(), cluster: { nodes: 5 } }, 'a cluster or clients of its own'],
])('scenario %#', ([parts, why]) => {
  const reason = findSkipReason('', scenario('', { objectives: [], ...parts }), system)
  expect(reason?.why).toEqual(why && expect.stringContaining(why))
})
