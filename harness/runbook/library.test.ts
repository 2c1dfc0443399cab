import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readBash } from './bash.ts'
import { RUNBOOK } from './built-in.ts'
import { findCalls } from './library.ts'
import { readProcedure } from './procedure.ts'

const read = (name: string) => readFileSync(join(RUNBOOK, name), 'utf8')

test.each(['systemd', 'kubernetes'])('lib/%s.sh defines the verbs of README.md', (platform) => {
  const [, table = ''] = read('README.md').split('## Verbs')
  const verbs = table.match(/^\| `[^|]+/gm)?.flatMap((cell) => cell.match(/\w+/g) ?? [])
  const [shared = ''] = read(`lib/${platform}.sh`).split('# --- Only on this platform')
  expect(readBash(shared).functions).toEqual(new Set(verbs))
})

test.each([
  ['rotate-barrier-key', 'systemd', ['ssh']], // a long wait reads the logs
  ['rolling-restart', 'systemd', ['ssh']],
  ['rolling-restart', 'kubernetes', ['kubectl']],
  ['replace-node', 'systemd', ['ssh', 'terraform']],
  ['restart-balancer', 'kubernetes', ['kubectl', 'ssh']],
])('%s on %s reaches %j', (name, platform, programs) => {
  const procedure = readProcedure(join(RUNBOOK, `${name}.md`))
  const found = ['ssh', 'terraform', 'kubectl', 'helm'].filter((program) =>
    findCalls(procedure, platform).has(program),
  )
  expect(found.toSorted()).toEqual(programs)
})
