import { expect, test } from 'vitest'
import { DEFAULT_PROJECT, type Project } from '../../project/project.ts'
import { RUNBOOK } from '../../runbook/built-in.ts'
import { targetOf } from '../../sandbox/targets.ts'
import { hostDestroyed, kill } from '../faults/processes.ts'
import { runbook, type Scenario, scenario } from '../scenario.ts'
import { misfitOfGuest } from './guest-fit.ts'

const project: Project = {
  ...DEFAULT_PROJECT,
  server: { nodes: 3, seal: 'shamir' },
  runbook: { ...DEFAULT_PROJECT.runbook, folder: RUNBOOK },
}

test.for<[Partial<Scenario>, string | undefined]>([
  [{ fault: hostDestroyed('all'), repair: runbook('restore-cluster') }, undefined],
  [{ fault: kill('all'), repair: runbook('restore-cluster') }, 'two clusters'],
  [{ fault: hostDestroyed('standbys'), repair: runbook('recover-quorum') }, 'two clusters'],
  [{ fault: kill('leader'), lastsMs: 1000 }, 'has no repair'],
  [{ fault: hostDestroyed('standby') }, 'has no repair'],
  [{ repair: runbook('backup') }, 'injects no fault'],
  [{ fault: kill(), cluster: { nodes: 5 } }, 'a cluster or clients of its own'],
])('scenario %#', ([parts, why]) => {
  const misfit = misfitOfGuest(
    scenario('', { objectives: [], ...parts }),
    targetOf({ target: 'ssh' }),
    project,
  )
  expect(misfit?.why).toEqual(why && expect.stringContaining(why))
})
