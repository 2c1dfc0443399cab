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
  'sys/leases/revoke-force/database/*',
  'sys/quotas/rate-limit/*',
  'sys/rotate',
  'sys/rotate/keyring',
  'sys/step-down',
  'sys/storage/raft/remove-peer',
]

test('the on-call policy writes only to paths that cannot raise its rights', () => {
  expect(writable.map(({ path }) => path).sort()).toEqual(REVIEWED)
})

test('each rule that writes secrets has an exception for the documented consent', () => {
  const page = readFileSync(join(RUNBOOK, '../docs/own-cluster.md'), 'utf8')
  const [, mount, consent] = /^ +consent: (\w+)\/(\S+)/m.exec(page) ?? expect.unreachable()
  const exceptions = rules.filter((rule) => !writable.includes(rule)).map(({ path }) => path)
  const needed = writable
    .filter(({ path }) => path.startsWith(`${mount}/`))
    .flatMap(({ path }) => [path.replace('*', `${consent}*`), path.replace('*', '/*')])
  expect(exceptions).toEqual(expect.arrayContaining(needed))
})
