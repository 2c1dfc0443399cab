import { expect, test } from 'vitest'
import { ALL_CASES, ALL_SCENARIOS } from './all-cases.ts'
import { type Case, runsOf } from './cases.ts'
import { joinBatch, schedule } from './schedule.ts'

type Run = Case['runs'][number]

const passes = (command: string): Run => ({ command, result: 'passed' })
const failsWith = (failure: NonNullable<Run['fails-with']>[number]): Run => ({
  command: 'run full-restore',
  result: 'failed',
  'fails-with': [failure],
})

test.for<[string, 'alone' | 'paired', Run]>([
  ['one scenario in Docker', 'paired', passes('run leader-crash --on docker')],
  ['a scenario of its own', 'paired', passes('run own.scenario.ts')],
  ['another command', 'paired', passes('snapshot test backup.snap')],
  ['a missed check', 'paired', failsWith({ check: 'side-effects' })],
  ['lost data', 'paired', failsWith({ objective: 'rpo', reason: 'old-loss' })],
  ['a missed time', 'alone', failsWith({ objective: 'rto', reason: 'slow-recovery' })],
  [
    'a missed time and "alone: false"',
    'paired',
    { ...failsWith({ objective: 'rto', reason: 'slow-recovery' }), alone: false },
  ],
  ['a load test and "alone: false"', 'alone', { ...passes('run load-slo:small'), alone: false }],
  ['two scenarios', 'alone', passes('run leader-crash standby-loss')],
  ['Kubernetes', 'alone', passes('run leader-crash --on kubernetes')],
  ['a load test', 'alone', passes('run load-slo:small')],
  ['much data', 'alone', passes('run large:restore')],
  ['several applications', 'alone', passes('run applications:repaired')],
  ['"alone: true"', 'alone', { ...passes('run leader-crash'), alone: true }],
])('a run with %s is %s', ([, place, run]) => {
  const runs = runsOf('a', { about: '', runs: [run] })
  expect(schedule(runs, ALL_SCENARIOS)[place]).toEqual(runs)
})

test('a batch has the runs of one case that have the same options', () => {
  const commands = ['run a --product vault', 'run b --product openbao', 'run c d --product vault']
  const runs = ['one', 'two'].flatMap((folder) =>
    runsOf(folder, { about: '', batch: true, runs: commands.map(passes) }),
  )
  const { batches } = schedule(runs, ALL_SCENARIOS)
  expect(batches.map(joinBatch).map(({ id, command }) => `${id}: ${command}`)).toEqual([
    'one/1: run a c d --product vault',
    'one/2: run b --product openbao',
    'two/1: run a c d --product vault',
    'two/2: run b --product openbao',
  ])
})

test('the night is one batch, and no other scenario runs behind the proxy', () => {
  const { batches } = schedule(ALL_CASES, ALL_SCENARIOS)
  const [night = [], ...others] = batches.filter((batch) => batch.some(({ proxy }) => proxy))
  expect(others).toEqual([])
  expect(night.map(({ id }) => id)).toContain('scenarios/region:failover')
  expect(night.filter(({ proxy }) => !proxy)).toEqual([])
})

test.for<[string, string, boolean]>([
  ['only an RTO and an RPO', 'damaged-backup', true],
  ['a failover', 'step-down:api', false],
  ['a ban on outages', 'standby-loss', false],
  ['a limit of seconds in the project', 'network:one-way', false],
  ['a second region', 'region:not-ready', false],
  ['leases that expire', 'lease', false],
  ['much data', 'large:restore', false],
  ['Kubernetes', 'namespace-lost', false],
])('a scenario with %s, such as %s, shares the host: %s', ([, name, isShared]) => {
  const run = ALL_CASES.find(({ id }) => id === `scenarios/${name}`)
  expect(run?.command.endsWith('--parallel 2')).toBe(isShared)
})

test('only a batch runs behind the proxy', () => {
  const runs = [passes('run a')]
  expect(() => runsOf('a', { about: '', proxy: true, runs })).toThrow('Only a batch')
})

test.for<[string, Partial<Run>]>([
  ['an edit', { edits: [['a', 'b', 'c']] }],
  ['an expected text', { prints: ['a'] }],
  ['a failure', failsWith({ check: 'a' })],
  ['no scenario', { command: 'run --suite smoke' }],
])('a batch refuses a run with %s', ([, change]) => {
  const runs = [{ ...passes('run a'), ...change }]
  expect(() => runsOf('a', { about: '', batch: true, runs })).toThrow('Each run of a batch')
})
