import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'

const STOP_SIGNAL = JSON.stringify(join(import.meta.dirname, 'stop-signal.ts'))

test.each([
  ['that npx sends twice lets a run clean up', 0, 'cleaned up'],
  ['that is pressed again ends it at once', 600, ''],
])('a Ctrl-C %s', async (_, pauseMs, printed) => {
  const script = `
    const { createStopSignal } = await import(${STOP_SIGNAL})
    const signal = createStopSignal()
    const press = () => process.kill(process.pid, 'SIGINT')
    signal.addEventListener('abort', () => setTimeout(press, ${pauseMs}))
    let pressed = 0
    process.on('SIGINT', () => {
      if (++pressed === 2) process.stdout.write('cleaned up', () => process.exit())
    })
    press()
    setInterval(() => {}, 1000)`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', script])
  onTestFinished(() => void child.kill())
  expect(await text(child.stdout)).toBe(printed)
})

/** A process that prints lines until it is stopped, and then why. */
function startRun() {
  const script = `
    process.stdout.on('error', () => process.exit(1)) // as cli.ts has it
    const { createStopSignal } = await import(${STOP_SIGNAL})
    const signal = createStopSignal()
    while (!signal.aborted) {
      process.stdout.write('a line')
      await new Promise((resolve) => setTimeout(resolve, 10))
    }
    process.stderr.write(signal.reason.message)`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', script])
  onTestFinished(() => void child.kill())
  return child
}

test('a run whose output is closed can still clean up', async () => {
  const child = startRun()
  child.stdout.once('data', () => child.stdout.destroy()) // as "| head -n 1" does
  const exitCode = new Promise((resolve) => child.once('close', resolve))
  expect(await text(child.stderr)).toBe('stopped by a closed output')
  expect(await exitCode).toBe(74)
})

test('a run that prints to a file goes on when the terminal is closed', async () => {
  const child = startRun()
  const line = () => new Promise((resolve) => child.stdout.once('data', resolve))
  await line()
  child.kill('SIGHUP')
  await line()
  await line()
  child.kill('SIGTERM')
  expect(await text(child.stderr)).toContain('stopped by SIGTERM')
})
