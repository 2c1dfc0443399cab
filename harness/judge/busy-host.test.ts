import { expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { judgeRun } from './judge.ts'

// Real failures, recorded beside two busy loops. Each was once reported as "the host was busy".
test.each([
  ['a node makes no progress', 'busy-node-makes-no-progress', 'cluster-error'],
  ['the server refuses init', 'busy-init-refused', 'cluster-error'],
  ['the scenario itself waits longer than the limit', 'busy-scenario-waited', 'slow-recovery'],
  ['a step with "within" in its title fails', 'busy-step-title-within', 'cluster-error'],
])('a run fails on a busy host and on an idle one when %s', (_, name, first) => {
  const run = readKeptRun(name)
  expect(run.host.every(({ idle }) => idle < 0.1)).toBe(true)
  for (const host of [run.host, []]) {
    const { result, reasons, runAgainAlone } = judgeRun({ ...run, host })
    expect([result, reasons[0], runAgainAlone]).toEqual(['failed', first, false])
  }
})

test('without its wait, a busy host would explain the slow recovery', () => {
  const run = readKeptRun('busy-scenario-waited')
  const events = run.events.filter(({ type }) => type !== 'wait')
  expect(judgeRun({ ...run, events }).reasons).toEqual(['busy-host'])
})
