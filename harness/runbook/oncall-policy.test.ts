import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readHcl } from '../lib/hcl.ts'
import { RUNBOOK } from './built-in.ts'

const rules = readHcl(readFileSync(join(RUNBOOK, 'oncall-policy.hcl'), 'utf8'))
  .settings.flatMap(({ settings = [] }) => settings)
  .map(({ name, settings }) => ({ path: name, text: String(settings?.map(({ value }) => value)) }))
const writable = rules.filter(({ text }) => /"(create|update|patch|delete)"/.test(text))

/** Before you add a path, check that no write to it yields a token, a policy, a login or old data. */
const REVIEWED = [
  'database/config/*',
  'secret/data/*',
  'secret/metadata/*',
  'secret/undelete/*',
  'sys/generate-root-token/*',
  'sys/generate-root/*',
  'sys/leases/revoke-force/database/creds/*',
  'sys/quotas/rate-limit/*',
  'sys/rotate',
  'sys/rotate/keyring',
  'sys/step-down',
  'sys/storage/raft/remove-peer',
]

test('the on-call policy writes only to paths that cannot raise its rights', () => {
  expect(writable.map(({ path }) => path).sort()).toEqual(REVIEWED)
})
