import assert from 'node:assert'
import { expect, onTestFinished, test } from 'vitest'
import { ExplainedError } from '../../lib/explained-error.ts'
import { Clock } from '../../lib/time.ts'
import { Prober } from './prober.ts'

function start(probe: () => unknown, clock = new Clock()): Prober {
  const events = { clock, add: () => {} }
  const redact = (text: string) => text.replace('hunter2', '…')
  const prober = new Prober({
    probe,
    step: 1,
    events,
    redact,
    signal: new AbortController().signal,
  })
  onTestFinished(() => prober.stop())
  return prober
}

test.each([
  ['returns nothing', () => {}, undefined],
  ['returns false', async () => false, 'it returned false'],
  [
    'returns a failed response',
    () => new Response('', { status: 503 }),
    'it returned the status 503',
  ],
  ['returns a refusal', () => new Response('', { status: 403 }), 'it returned the status 403'],
  ['rejects with a secret', () => Promise.reject(new Error('no\nhunter2')), 'no …'],
  ['compares two secrets', () => assert.equal('old', 'new'), 'an assertion has failed'],
  ['never returns', () => new Promise(() => {}), 'it did not return within 2 s'],
])('the error of a probe that %s', async (_, probe, wanted) => {
  const prober = start(probe)
  await prober.stop()
  expect(prober.findFailure()).toBe(wanted)
})

test('a probe whose command fails keeps the output of that command, masked', async () => {
  const error = new ExplainedError({ because: 'curl ended with 60', output: 'expired\nhunter2' })
  const prober = start(() => Promise.reject(error))
  await prober.stop()
  expect(prober.lastOutput).toBe('expired\n…')
})

test('a probe that fails at every second call has not recovered', async () => {
  let calls = 0
  expect(await start(() => calls++ % 2 === 0).waitUntilPassing(0, 200, 600)).toBe(false)
})

test.each([
  ['before the fault', ['one', 'two', undefined], false],
  ['only during the fault', [undefined, 'an error', undefined], true],
])('a probe that has returned a value %s, and then returns none', async (_, results, passes) => {
  const last = Promise.withResolvers<void>()
  let calls = 0
  const prober = start(() => {
    if (calls === 1) prober.beginFault()
    if (calls === 2) last.resolve()
    return results[calls++]
  })
  await last.promise
  await prober.stop()
  expect(prober.findFailure() === undefined).toBe(passes)
})

test('the hold time may end after the time limit', async () => {
  expect(await start(() => {}).waitUntilPassing(0, 600, 0)).toBe(true)
})

/** Each call passes, or fails after this many milliseconds on the run's clock. */
test.each<[string, readonly (number | 'passes')[], RegExp]>([
  ['no failure', ['passes', 'passes'], /still passes/],
  ['one refusal', ['passes', 5, 'passes'], /^the probe fails/],
  ['one timeout', ['passes', 2000, 'passes'], /stall of the host/],
  ['timeouts between good calls', [2000, 'passes', 2000], /stall of the host/],
  ['two timeouts in a row', ['passes', 2000, 2000], /^the probe fails/],
])('the witness of a probe with %s', async (_, calls, said) => {
  const last = Promise.withResolvers<void>()
  const pending = [...calls]
  let now = 0
  const probe = () => {
    const call = pending.shift() ?? 'passes'
    if (pending.length === 0) last.resolve()
    if (call !== 'passes') now += call
    return call === 'passes'
  }
  const prober = start(probe, Object.assign(new Clock(), { now: () => now }))
  await last.promise
  await prober.stop()
  expect(await Promise.try(() => prober.witness(0)).catch(String)).toMatch(said)
})
