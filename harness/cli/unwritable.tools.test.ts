/** Output that cannot be written. These tests need /dev/full and setpriv, which only Linux has. */

import { chmodSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { checkRecord } from '../../tests/support/check-record.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { runShell } from '../../tests/support/run-shell.ts'
import { writeRun } from '../../tests/support/write-run.ts'

test('list fails when the disk is full', async () => {
  expect(await runShell('./drill list > /dev/full', CHECKOUT)).toMatchObject({ status: 74 })
})

test('report of a read-only run says where else it can go', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'unwritable-'))
  const record = writeRun(folder.path, [checkRecord('one')])
  using undo = new DisposableStack()
  chmodSync(record, 0o555)
  undo.defer(() => chmodSync(record, 0o755))
  // Root may write everywhere, unless this right is taken away.
  const asUser = process.getuid?.() === 0 ? 'setpriv --bounding-set=-dac_override' : ''
  expect(await runShell(`${asUser} ./drill report ${record} > /dev/null`, CHECKOUT)).toEqual({
    status: 10,
    printed: `${record}/report.html cannot be written: permission denied\nTo write the reports elsewhere, add --out FOLDER\n`,
  })
  const elsewhere = await callDrill(['report', record, '--out', join(folder.path, 'out')])
  expect(elsewhere.status).toBe(0)
})
