/** What a record holds of a procedure that really runs, in Bash. */

import { spawn } from 'node:child_process'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { CANARY, CANARY_SETTINGS, writeCanaryProcedure } from '../../../tests/support/canary.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { type Body, record } from '../../../tests/support/record-body.ts'
import type { Plan } from '../../drill/record/plan.ts'
import { loadProject } from '../../project/project.ts'
import { Operator } from '../../runbook/operator.ts'
import { createContainerHost } from '../../runbook/procedure-host.ts'
import { Terminal } from '../../runbook/terminal.ts'
import { resolveRunbook } from '../../runbook/user-runbook.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { saveLog } from './allow-list.ts'
import type { AnyPlan } from './plan.ts'
import { findTokens } from './secrets.ts'

const SANDBOX: Plan = {
  ...readKeptRun('made-step-failed').plan,
  clients: { ...readKeptRun('made-step-failed').plan.clients, write: 0 },
}

/** Runs a procedure with the bash of this host. */
const runProcedure =
  (text: string, settings: object = CANARY_SETTINGS): Body =>
  (events) => {
    const cwd = newFolder()
    writeFileSync(join(cwd, 'check.md'), text)
    writeFileSync(join(cwd, 'data'), `${CANARY}-data`)
    writeFileSync(
      join(cwd, 'vault-drill.yaml'),
      JSON.stringify({ objectives: { rto: '1h', rpo: '1h' }, runbook: settings }),
    )
    // A procedure starts in `~/runbook`, where an operator's host has the project's files.
    const env = { ...process.env, HOME: newFolder() }
    symlinkSync(cwd, join(env.HOME, 'runbook'))
    const host = {
      ...createContainerHost(() => expect.unreachable(), { secrets: [] }),
      beginProcedure: async () => undefined,
      openTerminal: () =>
        Terminal.open(async ([program = '', ...args]) => {
          const child = spawn(program, args, { detached: true, env })
          return { stream: child.stdin, output: child.stdout.setEncoding('utf8') }
        }),
    }
    const runbook = resolveRunbook(loadProject(join(cwd, 'vault-drill.yaml')))
    return new Operator(host, events).run(join(cwd, 'check.md'), { runbook })
  }

describe('the record of a snapshot test', () => {
  const plan = readKeptRun<AnyPlan>('made-snapshot-test').plan

  test('has no text, variable or output of a procedure', async () => {
    const { leaks, shown, verdict } = await record(
      plan,
      runProcedure(writeCanaryProcedure('cat data')),
    )
    expect(shown).toContain(`${CANARY}-data`)
    expect(leaks).toEqual([])
    expect(verdict.caveats.filter(({ code }) => code === 'substitution')).toHaveLength(3)
  })

  test('names a failed step by its file, line and exit status', async () => {
    const procedure = writeCanaryProcedure(`cat data; test -e ${CANARY}`)
    const { leaks, verdict } = await record(plan, runProcedure(procedure))
    expect(leaks).toEqual([])
    expect(verdict.because).toMatch(
      /check\.md stopped at line 13: a command ended with exit status 1/,
    )
  })

  test('does not quote a procedure that cannot be read', async () => {
    const { leaks, shown } = await record(
      plan,
      runProcedure(writeCanaryProcedure(`cat <${CANARY}>`)),
    )
    expect(shown).toContain(`<${CANARY}>`)
    expect(leaks).toEqual([])
  })
})

test('the record of a sandbox keeps the output of a step', async () => {
  const { folder } = await record(SANDBOX, runProcedure(writeCanaryProcedure('cat data')))
  expect(readFileSync(join(folder, 'events.jsonl'), 'utf8')).toContain(`${CANARY}-data`)
})

test('a sandbox masks unmarked credentials in the terminal and all files, and can be signed', async () => {
  const settings = {
    environment: { PGPASSWORD: `*${CANARY} 1` },
    substitutions: {
      HOOK: `https://hooks.slack.com/services/T0/${CANARY}`,
      '<db password>': `${CANARY}2`,
    },
  }
  const commands = `echo "$PGPASSWORD" HOOK <db password> AKIAIOSFODNN7EXAMPLE\ntest -e 'Authorization: Bearer ${CANARY}'`
  const names = { ...DEFAULT_NAMES, environment: { API_TOKEN: CANARY } }
  const { leaks, shown, path } = await record({ ...SANDBOX, cluster: { names } }, (...all) => {
    saveLog(all[1], 'vault-1', `postgres://vault:${CANARY}@db/app`)
    return runProcedure(`# Notify\n\n\`\`\`sh\n${commands}\n\`\`\`\n`, settings)(...all)
  })
  expect(shown).toContain('ended with exit status 1')
  expect(shown).not.toContain(CANARY)
  expect(leaks).toEqual([])
  expect(await findTokens(path)).toEqual([])
})
