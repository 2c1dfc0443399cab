import { expect, test } from 'vitest'
import { podDeleted } from '../faults/pods.ts'
import { hostDestroyed, kill } from '../faults/processes.ts'
import { DEFAULT_PROJECT, type Project } from '../project/project.ts'
import { RUNBOOK } from '../runbook/built-in.ts'
import { targetOf } from '../targets/index.ts'
import { misfitOfGuest } from './guest-fit.ts'
import { runbook, type Scenario, scenario } from './scenario.ts'

const project: Project = {
  ...DEFAULT_PROJECT,
  server: { nodes: 3, seal: 'shamir' },
  runbook: { ...DEFAULT_PROJECT.runbook, folder: RUNBOOK },
}

test.for<[string, Partial<Scenario>, string | undefined]>([
  ['ssh', { fault: hostDestroyed('all'), repair: runbook('restore-cluster') }, undefined],
  ['ssh', { fault: kill('all'), repair: runbook('restore-cluster') }, 'two clusters'],
  ['ssh', { fault: hostDestroyed('standbys'), repair: runbook('recover-quorum') }, 'two clusters'],
  ['ssh', { fault: kill('leader'), lastsMs: 1000 }, 'has no repair'],
  ['ssh', { fault: hostDestroyed('standby') }, 'has no repair'],
  ['ssh', { repair: runbook('backup') }, 'injects no fault'],
  ['ssh', { fault: kill(), cluster: { nodes: 5 } }, 'a cluster or clients of its own'],
  ['kubectl', { fault: podDeleted() }, undefined],
  ['kubectl', { fault: podDeleted(), repair: runbook('start-nodes') }, 'runs a procedure'],
])('on %s, scenario %#', ([target, parts, why]) => {
  const misfit = misfitOfGuest(
    scenario('', { objectives: [], ...parts }),
    targetOf({ target }),
    project,
  )
  expect(misfit?.why).toEqual(why && expect.stringContaining(why))
})
