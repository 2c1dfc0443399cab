import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from './new-folder.ts'
import { runShell } from './run-shell.ts'

test('a script that exceeds its limit is stopped with its children, and its output is kept', async () => {
  const ended = await runShell('echo begun; sleep 600 | cat', newFolder(), { limitMinutes: 0.02 })
  expect(ended).toEqual({ status: null, printed: expect.stringMatching(/^begun\n.*SIGTERM/s) })
})

test('a script can clean up when the test process is killed', async () => {
  const folder = newFolder()
  const script = 'trap "touch cleaned" TERM; touch begun; sleep 60 & wait'
  const code = `require(${JSON.stringify(join(import.meta.dirname, 'run-shell.ts'))})
    .runShell(${JSON.stringify(script)}, '.')`
  const testProcess = spawn(process.execPath, ['--eval', code], { cwd: folder })
  const waitFor = (file: string) =>
    expect.poll(() => existsSync(join(folder, file)), { timeout: 30_000 }).toBe(true)
  await waitFor('begun')
  testProcess.kill('SIGKILL')
  await waitFor('cleaned')
})
