import { expect, test } from 'vitest'
import type { Verdict } from '../record/verdict.ts'
import { isForgiven, shellScripts } from './test.ts'

test.each<[string, Pick<Verdict, 'result' | 'reasons'>, boolean]>([
  ['passes', { result: 'passed', reasons: [] }, true],
  ['met a busy host', { result: 'inconclusive', reasons: ['busy-host', 'limit-inside'] }, true],
  ['saw no fault', { result: 'inconclusive', reasons: ['no-witness'] }, false],
  [
    'saw no fault on a busy host',
    { result: 'inconclusive', reasons: ['busy-host', 'no-witness'] },
    false,
  ],
  ['failed on a busy host', { result: 'failed', reasons: ['busy-host'] }, false],
])('a run that %s: forgiven or not', (_, verdict, isGood) => {
  expect(isForgiven(verdict)).toBe(isGood)
})

test('ShellCheck gets scripts with and without a #! line, and no Python', () => {
  const scripts = shellScripts()
  expect(scripts).toEqual(
    expect.arrayContaining(['drill', '.ci/run', 'runbook/lib.sh', 'harness/runbook/bin/curl']),
  )
  expect(scripts).not.toContain('harness/runbook/bin/relay')
})
