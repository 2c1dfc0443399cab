import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  CANARY,
  CANARY_SETTINGS,
  findCanary,
  writeCanaryProcedure,
} from '../../tests/support/canary.ts'
import { startOneServer } from '../../tests/support/one-server.ts'
import { ask } from '../backup/requests.ts'

const cwd = mkdtempSync(join(tmpdir(), 'canary-'))
afterAll(() => rmSync(cwd, { recursive: true }))

beforeAll(async () => {
  await using server = await startOneServer({ keyShares: { shares: 1, threshold: 1 } })
  await server.enableKv2('apps')
  await ask(server.api, 'apps/data/payments', { data: { colour: `${CANARY}-data` } })
  // The server refuses the first names for this role, and its errors quote the stored domain.
  await ask(server.api, 'sys/mounts/pki', { type: 'pki' })
  await ask(server.api, 'pki/root/generate/internal', { common_name: 'ca', key_type: 'ec' })
  await ask(server.api, 'pki/roles/web', { allowed_domains: [`${CANARY}-error.test`] })
  await server.save(join(cwd, 'own.snap'))
  writeFileSync(join(cwd, 'keys'), server.shares[0]?.reveal() ?? '')
  writeFileSync(
    join(cwd, 'vault-drill.yaml'),
    JSON.stringify({ objectives: { rto: '1h', rpo: '1h' }, runbook: CANARY_SETTINGS }),
  )
  mkdirSync(join(cwd, 'tmp'))
})

test.for([
  { result: 'passed', last: 'true', shown: 'prose', because: /./ },
  {
    result: 'failed',
    last: `ls /${CANARY}`,
    shown: 'data',
    because: /check\.md stopped at line 13: a command ended with exit status 2/i,
  },
])(
  'a snapshot test that has $result leaves the canary in no file',
  async ({ result, last, shown, because }) => {
    writeFileSync(
      join(cwd, 'check.md'),
      writeCanaryProcedure(`vault kv get apps/payments; ${last}`),
    )
    const command = '"$@" snapshot test own.snap --procedure check.md --shares-fd 3 3< keys 2>&1'
    const drill = [process.execPath, join(import.meta.dirname, '../cli.ts')]
    const env = { ...process.env, TMPDIR: join(cwd, 'tmp') }
    const { stdout } = spawnSync('sh', ['-c', command, 'sh', ...drill], {
      cwd,
      env,
      encoding: 'utf8',
    })

    expect(stdout).toContain(`${CANARY}-${shown}`)
    const run = join(cwd, 'reports/latest')
    expect([...(await findCanary(run)), ...(await findCanary(env.TMPDIR))]).toEqual([])
    const verdict = JSON.parse(readFileSync(join(run, 'snapshot-test/verdict.json'), 'utf8'))
    expect(verdict, stdout).toMatchObject({ result })
    expect(readFileSync(join(run, 'report.md'), 'utf8')).toMatch(because)
  },
)
