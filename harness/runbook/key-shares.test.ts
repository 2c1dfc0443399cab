import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { TARGETS } from '../targets/index.ts'
import { procedureNames, RUNBOOK } from './built-in.ts'
import { findProcedure, whyBuiltInCannotRun } from './find-procedure.ts'

test.each([
  ['start-nodes', 'shamir', [0, 20]],
  ['start-nodes', 'awskms', [1, undefined]],
  ['migrate-seal', 'awskms', [0, 20]],
] as const)(
  '%s with the seal %s begins with this step and its minutes: %j',
  (name, seal, first) => {
    const [step] = findProcedure(name, { seal }).steps
    expect([step?.number, step?.minutes]).toEqual(first)
  },
)

test.each(TARGETS)(
  'in $title, each procedure with key shares has their holders',
  ({ operator }) => {
    const names = procedureNames().filter((name) => name !== 'renew-seal-token') // only for transit
    for (const name of names.filter((each) => !whyBuiltInCannotRun(each, operator))) {
      expect.soft(() => findProcedure(name, { operator, seal: 'shamir' })).not.toThrow()
    }
  },
)

test('a procedure that unseals without key holders is refused, with a Shamir seal only', () => {
  const folder = mkdtempSync(join(tmpdir(), 'drill-shares-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(RUNBOOK, folder, { recursive: true })
  const path = join(folder, 'start-nodes.md')
  writeFileSync(path, readFileSync(path, 'utf8').replace(/^With a Shamir seal: .*/m, ''))
  expect(() => findProcedure(path)).not.toThrow()
  expect(() => findProcedure(path, { seal: 'shamir' })).toThrow(/no manual step assembles/)
})
