import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import type { Job } from '../drill/suite/run-all.ts'
import { RunStatus } from './run-status.ts'

const steps = [{ title: 'runbook backup' }, { title: 'kill leader', procedures: ['start-nodes'] }]
const job = (label: string, scenario = {}) =>
  ({ label, scenario, plan: { steps } }) as unknown as Job
const describe = (status: RunStatus) => status.describe().map(stripVTControlCharacters)

test('the status shows what each scenario does, and the time left', () => {
  const [crash, load] = [job('crash'), job('load', { load: {}, takesMs: 300_000 })]
  const status = new RunStatus([crash, load])
  status.follow(crash, { at: 0, type: 'period', kind: 'repair', step: 2 })
  expect(describe(status)).toEqual([
    'RUNNING crash  step 2 of 2: repairing with start-nodes (1 s)',
    '0 of 2 done in 1 s',
  ])
  status.finish(crash, 'FAILED crash', 'failed')
  expect(describe(status)).toEqual(['FAILED crash', '1 of 2 done in 1 s, about 5 min left'])
})

test('a failure stays in view while later scenarios pass', () => {
  const jobs = [...'abcdefgh'].map((label) => job(label))
  const status = new RunStatus(jobs)
  for (const each of jobs) status.finish(each, each.label, each.label === 'a' ? 'failed' : 'passed')
  expect(describe(status).slice(0, -1).join('')).toBe('adefgh')
})
