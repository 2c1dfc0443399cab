import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { shellQuote } from '../lib/quoted.ts'

const SEAL = { type: 'shamir', shares: 5, threshold: 3, keyIds: [] }

/** Enters keys at the prompt of a real terminal, and returns what it shows. */
async function enterAtTerminal(keys: string): Promise<string> {
  const script = `const signal = require('../cli/stop-signal.ts').createStopSignal()
    require('./keys.ts').askForKeys(${JSON.stringify(SEAL)}, {}, false, signal)
      .catch(({ message, exitCode }) => { console.log(exitCode ?? message); process.exit() })`
  const command = [process.execPath, '-e', script].map(shellQuote).join(' ')
  const terminal = spawn('script', ['-qec', command, '/dev/null'], { cwd: import.meta.dirname })
  onTestFinished(() => void terminal.kill())
  let shown = ''
  terminal.stdout.on('data', (chunk) => {
    const isAsked = shown.includes('Unseal key')
    shown += chunk
    if (!isAsked && shown.includes('Unseal key')) terminal.stdin.write(keys)
  })
  await once(terminal, 'close')
  return shown.replaceAll('\r', '')
}

test.each([
  [
    'entered',
    'first\rsecond\r\r',
    /(Unseal key \d of 3: \n){3}the snapshot needs 3 keys, and got 2: /,
  ],
  ['interrupted by Ctrl-C', 'first\x03', /Unseal key 1 of 3: \n.*Stopping and cleaning up.*130/s],
])('keys that are %s are not shown', async (_, keys, expected) => {
  const shown = await enterAtTerminal(keys)
  expect(shown).toMatch(expected)
  expect(shown).not.toMatch(/first|second/)
})
