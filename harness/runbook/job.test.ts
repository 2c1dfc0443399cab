import { spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { RUNBOOK } from './built-in.ts'

/** Lets `job.sh` run a procedure whose second step reports a success. */
function typeByCron(block: string) {
  const home = mkdtempSync(join(tmpdir(), 'cron-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const file = (name: string) => join(home, 'runbook', name)
  mkdirSync(join(home, 'runbook'))
  copyFileSync(join(RUNBOOK, 'job.sh'), file('job.sh'))
  const blocks = [block, 'touch ~/reported'].map((each) => `   \`\`\`sh\n   ${each}\n   \`\`\`\n`)
  writeFileSync(file('procedure.md'), `${blocks.join('\n')}\n## If it fails\n`)
  const env = { HOME: home, PATH: process.env.PATH }
  const { status, stdout } = spawnSync('bash', [file('job.sh'), 'procedure'], {
    env,
    encoding: 'utf8',
  })
  return { status, stdout, isReported: existsSync(join(home, 'reported')) }
}

describe('a job', () => {
  test.each([
    ['reports a success when all steps are done', 'echo stored', 0],
    ['ends at a command that fails', 'echo cut off; false; echo stored', 1],
    ['ends when a step does not print what it should', 'echo cut off; [ a = b ] && echo stored', 1],
  ])('%s', (_, block, status) => {
    const stdout = status === 0 ? '' : 'the procedure procedure did not complete:\ncut off\n'
    expect(typeByCron(block)).toMatchObject({ status, isReported: status === 0, stdout })
  })
})
