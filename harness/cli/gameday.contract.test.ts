import { spawn } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findProcedure } from '../runbook/find-procedure.ts'
import type { StoredVerdict } from '../verdict/record/verdict.ts'

/** Finds the fault as a person does: by the first command of the table of procedures. */
test('level 1 is played through the shell', async () => {
  const out = mkdtempSync(join(tmpdir(), 'gameday-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const options = ['--seed', 'a', '--product', 'openbao', '--out', out]
  const drill = spawn(process.execPath, [
    join(import.meta.dirname, '../cli.ts'),
    'gameday',
    ...options,
  ])
  onTestFinished(() => void drill.kill())
  let screen = ''
  let onText = () => {}
  for (const stream of [drill.stdout, drill.stderr]) {
    stream.on('data', (text) => {
      screen += text
      onText()
    })
  }
  const ended = new Promise<number | null>((resolve) => drill.on('close', resolve))
  /** Enters lines, and returns what is on the screen when the pattern has appeared. */
  const type = async (lines: string, pattern: RegExp): Promise<string> => {
    screen = ''
    drill.stdin.write(lines.replaceAll(/^ *\n/gm, '').replaceAll('\n', '\r'))
    await new Promise<void>((resolve, reject) => {
      onText = () => pattern.test(screen) && resolve()
      void ended.then((code) => reject(new Error(`it ended with ${code}: ${screen}`)))
    })
    return screen
  }

  await type('', /# $/)
  expect(await type('runbook list\n', /Follow the first branch.*# $/s)).not.toContain('.md)')
  const seen = await type(
    '. ~/runbook/start.sh; check status\n',
    /vault-3 \w+\s+balancer \w+.*# $/s,
  )
  expect(seen).toMatch(/vault-1 unreachable\s+vault-2 unreachable\s+vault-3 unreachable/)
  await type(': password=hunter2\n', /# $/)
  const { before, steps } = findProcedure('start-nodes')
  for (const block of [...before, ...steps.flatMap(({ blocks }) => blocks)]) {
    await type(`${block}\n`, /# $/)
  }
  expect(await ended).toBe(0)

  const read = (path: string) => readFileSync(globSync(join(out, '2*', path))[0] ?? '', 'utf8')
  expect(read('gameday-level-1/events.jsonl')).toContain(': password=[secret]')
  const { gameDay } = JSON.parse(read('gameday-level-1/verdict.json')) as StoredVerdict
  expect(gameDay).toMatchObject({ isTerminal: false, hints: 0, performed: 0 })
  expect(read('report.md')).toContain('"kill vault-1, vault-2, vault-3", by the operator')
  expect(read('report.html')).toMatch(/Time to repair: .* \(vault-drill: .*\)\. 0 hints/)
})
