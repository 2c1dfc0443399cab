import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

/** Creates a temporary folder, which is removed after the current test. */
export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'drill-test-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}
