import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createHostlessCluster } from '../../tests/support/hostless-cluster.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import type { Plan } from '../drill/record/plan.ts'
import { NODE_CHECKS } from '../drill/run-scenario.ts'
import { recordTasks } from '../drill/runner.ts'
import { scenario } from '../drill/scenario.ts'
import { writeJson } from '../lib/replace-file.ts'
import { loadProject } from '../project/project.ts'
import { resolveRunbook } from '../runbook/user-runbook.ts'
import { findChecks } from '../verdict/judge/timeline.ts'
import type { Event } from '../verdict/record/record.ts'
import { LIVE_DRILL } from './kinds.ts'
import { runLiveDrill } from './live-drill.ts'

const KEPT = readKeptRun('live-leader-crash')

function prepare(plan: Plan = KEPT.plan) {
  const folder = mkdtempSync(join(tmpdir(), 'live-drill-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeJson(join(folder, 'plan.json'), plan)
  const events: Event[] = []
  const cluster = createHostlessCluster({
    end: async (log) => log.add({ type: 'note', text: 'left' }),
  })
  const onEvent = (event: Event) => void events.push(event)
  const runbook = resolveRunbook(loadProject())
  const setup = { scenario: scenario('', { objectives: [] }), plan, runbook, folder, onEvent }
  return { cluster, events, setup }
}

const LEFT = expect.objectContaining({ text: 'left' })

test('a check that lacks a capability is recorded, and its objective is never met', async () => {
  const { cluster, events, setup } = prepare()
  const { signal } = cluster.stop
  await recordTasks(NODE_CHECKS, { ...setup, kind: LIVE_DRILL, cluster, signal })
  const skipped = findChecks(events, 'fact', 'not-checked')
  expect(skipped.map(({ title }) => title)).toEqual(['pre-existing data', 'replica consistency'])

  const record = { ...KEPT, events: [...KEPT.events, ...skipped] }
  expect(LIVE_DRILL.judge(record).result).toBe('passed')
  const sameData = { id: 'same-data', kind: 'same-data', source: '' } as const
  const plan = { ...KEPT.plan, objectives: [sameData, ...KEPT.plan.objectives] }
  const { result, objectives } = LIVE_DRILL.judge({ ...record, plan })
  expect(objectives[0]).toMatchObject({ id: 'same-data', result: 'inconclusive' })
  expect(result).toBe('inconclusive')
})

test('a live drill does not start with an unrestricted record', async () => {
  const { cluster, events, setup } = prepare(readKeptRun('bring-up').plan)
  // The judge of live drills may refuse the plan of a sandbox too.
  await runLiveDrill(cluster, setup).catch(() => {})
  const message = 'a live drill needs a restricted record'
  expect(events).toContainEqual(expect.objectContaining({ type: 'error', message }))
  expect(events).not.toContainEqual(expect.objectContaining({ name: 'start' }))
  expect(events).toContainEqual(LEFT)
})

test('a live drill that is stopped before it starts records that, and cleans up', async () => {
  const { cluster, events, setup } = prepare()
  cluster.stop.automatically('the consent has changed')
  expect(await runLiveDrill(cluster, setup)).toMatchObject({
    result: 'inconclusive',
    because: 'Stopped because the consent has changed.',
  })
  expect(events).toContainEqual(LEFT)
})
