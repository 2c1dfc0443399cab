import { expect, test } from 'vitest'
import { type Case, type CaseRun, needsContainers, readCases, runsOf } from './driver/cases.ts'
import { runCase } from './driver/run-case.ts'

for (const run of readCases().filter((each) => !needsContainers(each))) {
  test(run.id, () => runCase(run))
}

test.for<[string, Partial<Case['runs'][number]>, string]>([
  ['expects another result', { result: 'passed' }, 'status: 64'],
  ['expects another reason', { prints: ['another reason'] }, 'to deeply equal'],
  ['states no reason', { prints: [] }, 'must state its reason'],
  ['edits a text that is gone', { edits: [['case.yaml', 'no such line', '']] }, '0 times'],
  ['edits an ambiguous text', { edits: [['case.yaml', ':', '']] }, 'times instead of once'],
])('the driver rejects a run that %s', async ([, change, error]) => {
  const start = async () => {
    const run = { command: 'run nothing --dry-run', result: 'refused', ...change } as const
    const runs = [{ name: 'wrong', prints: ['no scenario'], ...run }]
    await runCase(runsOf('damage', { about: '', runs })[0] as CaseRun)
  }
  await expect(start()).rejects.toThrow(error)
})
