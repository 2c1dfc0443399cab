import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../tests/support/new-folder.ts'
import { hours } from '../lib/time.ts'
import { buildZoneFile } from './calendar.ts'

test.each([
  'date +%F',
  'date -u +%F',
  'printf "%(%F)T"',
  'python3 -c "from datetime import *; print(datetime.now(timezone.utc).date())"',
])('`%s` follows the moved calendar', (command) => {
  const TZDIR = newFolder()
  const day = new Date(Date.now() + hours(24 * 380)).toISOString().slice(0, 10)
  writeFileSync(join(TZDIR, 'UTC0'), buildZoneFile(Date.parse(`${day}T12:00Z`) - Date.now()))
  const env = { ...process.env, TZDIR, TZ: 'UTC0' }
  expect(execFileSync('bash', ['-c', command], { env, encoding: 'utf8' }).trim()).toBe(day)
})
