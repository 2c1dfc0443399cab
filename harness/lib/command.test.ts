import { expect, test } from 'vitest'
import { runProgram } from './command.ts'
import { markForeign } from './foreign-text.ts'

const sh = (script: string, options = {}) =>
  runProgram('sh', ['-c', script], { withinMs: 8000, ...options })

test('a program gets its input and gives its output', async () => {
  expect(await sh('cat; echo "$NAME"', { input: 'in ', env: { NAME: 'out' } })).toBe('in out\n')
})

test.for([
  [
    'its exit code and last output',
    'echo why >&2; exit 3',
    {},
    `exit 3\n    ${markForeign('why')}`,
  ],
  ['the timeout', 'sleep 9', { withinMs: 50 }, /timed out after 50 ms$/],
] as const)('the error has %s', async ([, script, options, message]) => {
  await expect(sh(script, options)).rejects.toThrow(message)
})

test('a missing program is named', async () => {
  await expect(runProgram('no-such', [], { withinMs: 1000 })).rejects.toThrow(/no-such.*ENOENT/)
})

test('an abort also kills the children of the program', async () => {
  const stop = new AbortController()
  // The inner shell keeps the output open: unless it is killed, the call never returns.
  const ended = sh('sleep 60 & wait', { withinMs: 60_000, signal: stop.signal })
  stop.abort(new Error('stopped'))
  await expect(ended).rejects.toThrow('stopped')
})
