/** Reads the numbers in the sentences of the rules, and tries the code on both sides of each. */

import { expect, test } from 'vitest'
import { getProbeWaitMs } from '../../harness/drill/plan/quick.ts'
import type { Incident } from '../../harness/drill/scenario/steps.ts'
import { coversSize } from '../../harness/spec/amounts.ts'
import { measureDisturbed, wasBusy } from '../../harness/verdict/judge/noise.ts'
import type { HostSample } from '../../harness/verdict/record/record.ts'
import { chooseExitCode } from '../../harness/verdict/record/run-file.ts'
import { second } from '../records/small-run.ts'
import { match, readMs, readNumber, readPage } from './pages.ts'
import { runExample } from './runners.ts'
import { buildIncident, judgeDrillStory } from './stories.ts'

const MODEL = 'explanations/results.md'
const SECOND = { from: 0, to: 1000 }

const disturbs = (sample: Partial<HostSample>) =>
  measureDisturbed([second(1000, sample)], SECOND) > 0
const isBusy = (sample: Partial<HostSample>) => wasBusy([second(1000, sample)], SECOND)
const getResult = (name: string, ...cells: string[]) => runExample(name, [...cells, '']).at(-1)

const passes = (objective: string, clients: string) =>
  judgeDrillStory({ scenario: buildIncident(objective), clients }).result === 'passed'
const endsFailover = (s: number) => passes("failover('9s')", `down 8 s, served ${s} s, down 8 s`)
const isTooLate = (min: number) =>
  getResult('applications', 'rto()', '1 min', `${1 + min} min`) === 'FAILED'
const keeps = (before: string, now: string) => getResult('shrinking', before, now) !== 'has shrunk'

/** The page, the words around the number, and a fact that changes between `number ± step`. */
test.for<[string, RegExp, number, (value: number) => boolean]>([
  [MODEL, /\*hold time\* of (\S+) s/, 0.5, endsFailover],
  [MODEL, /again within (\S+) min after Vault/, 0.1, isTooLate],
  [
    MODEL,
    /a p99 needs (\S+)\./,
    1,
    (n) => getResult('slo-requests', "latency(99, '1s')", `${n}`, '0', '0') === 'PASSED',
  ],
  ['reference/recovery.md', /is then served for (\S+) s/, 0.5, endsFailover],
  ['reference/recovery.md', /after Vault, which is (\S+) min/, 0.1, isTooLate],
  [
    'reference/recovery.md',
    /the break is shorter than (\S+) s/,
    0.2,
    (s) => passes("noOutage({ ignoreBelow: '9s' })", `down 8 s, served ${s} s, down 8 s`),
  ],
  [
    'reference/recovery.md',
    /the clients paused for more than (\S+) s/,
    0.2,
    (s) => passes('noOutage()', `served 1 s, paused ${s} s`),
  ],
  [
    'reference/noise.md',
    /hypervisor took more than (\S+)%/,
    0.1,
    (n) => disturbs({ steal: n / 100 }),
  ],
  [
    'reference/noise.md',
    /programs took more than (\S+)%/,
    0.1,
    (n) => disturbs({ foreign: n / 100 }),
  ],
  [
    'reference/noise.md',
    /a CPU for more than (\S+)%/,
    0.1,
    (n) => disturbs({ foreign: 1, pressure: n / 100 }),
  ],
  [
    'reference/noise.md',
    /less than (\S+)% of the CPUs were idle/,
    0.1,
    (n) => isBusy({ idle: n / 100 }),
  ],
  ['reference/noise.md', /more than (\S+) ms late/, 0.1, (delayMs) => isBusy({ delayMs })],
  [
    'reference/backup-results.md',
    /More than (\S+)% of one kind/,
    0.1,
    (n) => keeps('1000', `${1000 - 10 * n}`),
  ],
  [
    'reference/backup-results.md',
    /more than (\S+)% in one mount/,
    0.1,
    (n) => keeps('9000 and 1000', `9000 and ${1000 - 10 * n}`),
  ],
  [
    'reference/audit-results.md',
    /less than (\S+)% of today's/,
    0.1,
    (n) => coversSize({ synthetic: toAmounts(n) }, { synthetic: toAmounts(100) }),
  ],
])('%s: %s is where the result changes', ([page, words, step, isTrueOf]) => {
  const value = readNumber(match(readPage(page), words)[0] ?? '')
  expect(isTrueOf(value - step)).not.toBe(isTrueOf(value + step))
})

const toAmounts = (bytes: number) => ({ bytes, secrets: 0, leases: 0, entities: 0 })

test('a probe has the time to recover that the page states', () => {
  const stated = match(
    readPage('reference/recovery.md'),
    /`recoversWithin` \((.+) by default, (.+) in a/,
  )
  const waits = [false, true].map((quick) => getProbeWaitMs({} as Incident, { quick }))
  expect(stated.map(readMs)).toEqual(waits)
})

const RESULTS = [
  { result: 'failed' },
  { result: 'error', isInputWrong: true },
  { result: 'error' },
  { result: 'inconclusive' },
  { result: 'passed' },
] as const

test('the exit codes have the order that the page states', () => {
  const codes = RESULTS.map((_, i) => chooseExitCode(RESULTS.slice(i), 1))
  expect(readPage('reference/verdicts.md')).toContain(`in this order: ${codes.join(', ')}.`)
})

test('each result has the exit code that the explanation states', () => {
  const stated = [...readPage(MODEL).matchAll(/\| ([A-Z]+ \| \d+) \|$/gm)].map(([, cells]) => cells)
  const real = RESULTS.map((each) => `${each.result.toUpperCase()} | ${chooseExitCode([each], 1)}`)
  expect(new Set(stated)).toEqual(new Set(real))
})
