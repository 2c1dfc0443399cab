import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { rejected, testDecision } from '../../../tests/support/test-decision.ts'
import { RequestFailed } from '../../lib/http.ts'
import { NotYet, TimedOut, WaitTimeoutError } from '../../lib/until.ts'
import { type Check, Unchecked } from './check.ts'
import {
  type Condition,
  type ProcedureRun,
  prepareChecks,
  takeSample,
} from './postconditions/condition.ts'
import { PostconditionMissed, ProcedureChecks } from './procedure-checks.ts'

const ofPlatform = new Error('the container engine is gone')
const bug = new ReferenceError('x is not defined')

/** These conditions read no cluster, so the context has only the fields that the class reads. */
function start({ isRepair = false } = {}) {
  const events: object[] = []
  const cluster = {
    isPlatformError: (error: unknown) => error === ofPlatform,
  }
  const add = (event: object) => void events.push(event)
  const context = {
    cluster,
    events: { add },
    procedure: 'backup',
    values: {},
    isRepair,
  } as unknown as ProcedureRun
  const stop = new AbortController()
  const checks = new ProcedureChecks({ ...context, signal: stop.signal })
  const run = (conditions: Condition[], options = {}, steps = async () => {}) =>
    checks.around({ ...context, isPartial: false, ...options }, steps, () =>
      prepareChecks(context, conditions),
    )
  return { events, context, stop, checks, run }
}

const about = { id: 'stored', title: 'it is stored' }
const condition = (check: Check['observe'] | undefined): Condition => ({
  ...about,
  prepare: () => check,
})
const sees = (saw: string) => condition(async () => saw)
const throws = (error: Error) => condition(() => rejected(error))
const event = (outcome: string, saw: string) => ({
  type: 'check',
  kind: 'postcondition',
  procedure: 'backup',
  ...about,
  outcome,
  saw,
})
const missed = new PostconditionMissed(
  'the procedure backup did not do its job: expected that it is stored, but no',
)
const next = event('met', 'next')

test.each([
  ['is met', sees('yes'), [event('met', 'yes'), next], undefined],
  ['does not apply', condition(undefined), [next], undefined],
  ['cannot tell', throws(new Unchecked('why')), [event('not-checked', 'why'), next], undefined],
  ['is missed', throws(new Error('no')), [event('missed', 'no')], missed],
  [
    'never holds',
    throws(new WaitTimeoutError('it', 1, new NotYet('no'))),
    [event('missed', 'no')],
    missed,
  ],
  ['has a bug', throws(bug), [], bug],
  ['loses the platform', throws(ofPlatform), [], ofPlatform],
])(
  'the record and the error when the first of two conditions %s',
  async (_, first, recorded, error) => {
    const { run, events, checks } = start()
    expect(await run([first, sees('next')]).catch((thrown) => thrown)).toEqual(error)
    expect(checks.failed.reason).toEqual(error)
    expect(events).toEqual(recorded)
  },
)

test('after a repair, a disruptive check waits until the checks are settled', async () => {
  const { run, events, checks } = start({ isRepair: true })
  await run([{ ...throws(new Error('no')), isDisruptive: true }, sees('next')])
  await setImmediate()
  expect(events).toEqual([next])
  await expect(checks.settle()).rejects.toEqual(missed)
  expect(events).toEqual([next, event('missed', 'no')])
})

test.each([
  ['fails', {}, () => rejected(new Error('step 1 failed'))],
  ['stops early', { isPartial: true }, undefined],
])('a procedure that %s leaves its sample to its next attempt', async (_, options, steps) => {
  const { run, events } = start()
  await run([sees('first')], options, steps).catch(() => {})
  await run([sees('other')], { values: { node: 'b' } })
  await run([sees('second')])
  await run([sees('third')])
  expect(events).toEqual(['other', 'first', 'third'].map((saw) => event('met', saw)))
})

test('a check that is stopped is not recorded as missed', async () => {
  const { run, events, stop } = start()
  const stopped = condition(async () => {
    stop.abort(new Error('stopped'))
    throw new Error('no')
  })
  await expect(run([stopped])).rejects.toThrow('stopped')
  expect(events).toEqual([])
})

const sampleOfRepair = async (read: () => Promise<number>) =>
  (await takeSample(start({ isRepair: true }).context, read))()

testDecision(sampleOfRepair, [
  ['the read succeeds', [async () => 1], 1],
  [
    'it fails',
    [() => rejected(new Error('sealed'))],
    new Unchecked('the state before the procedure could not be read: sealed'),
  ],
  ['it has a bug', [() => rejected(bug)], bug],
])

test.each([
  [false, true],
  [true, false],
])(
  'with isRepair %s, the sample is complete before the procedure: %s',
  async (isRepair, wanted) => {
    let isRead = false
    await takeSample(start({ isRepair }).context, async () => {
      await setImmediate()
      isRead = true
    })
    expect(isRead).toBe(wanted)
  },
)

test.each([
  ['no response', new RequestFailed('vault-1', new TimedOut('timeout'), true), true],
  ['a refused connection', new RequestFailed('vault-1', new Error('ECONNREFUSED'), false), false],
  ['a wrong state', new NotYet('2 voters'), false],
])('whether a postcondition that last saw %s is only a missed time', async (_, last, isTime) => {
  const { events, run } = start()
  await expect(run([throws(new WaitTimeoutError('it', 1, last))])).rejects.toThrow(
    PostconditionMissed,
  )
  expect(events.map((each) => 'waitedMs' in each)).toEqual([isTime])
})
