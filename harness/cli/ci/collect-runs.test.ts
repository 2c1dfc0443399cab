/** No CI service can be reached from a test, so a local server gives the responses of their APIs. */

import { execSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'

const home = mkdtempSync(join(tmpdir(), 'collect-'))
execSync(
  `mkdir evidence-1; echo {} | tee run.json > evidence-1/run.json
  python3 -m zipfile -c github.zip run.json; python3 -m zipfile -c gitlab.zip evidence-1`,
  { cwd: home },
)

/** The id, the day, whether it is evidence, and whether it has expired. Each page has two. */
const KEPT = [
  [5, '08-03', true, false],
  [4, '08-02', false, false],
  [3, '08-01', true, true],
  [2, '07-01', true, false],
  [1, '06-30', true, false],
] as const

const server = createServer(({ url = '', headers }, response) => {
  const { pathname, searchParams } = new URL(url, 'http://localhost')
  const page = Number(searchParams.get('page'))
  const listed = KEPT.slice(2 * page - 2, 2 * page).map(([id, day, isEvidence, expired]) => {
    return { id, isEvidence, expired, created_at: `2026-${day}T03:20:00Z` }
  })
  const artifacts = listed.map((each) => {
    return { ...each, name: each.isEvidence ? 'evidence-77-1' : 'shard-1' }
  })
  const jobs = listed.map((each) => {
    const name = each.isEvidence ? 'vault-drill' : 'build'
    return { ...each, name, artifacts_file: each.expired ? undefined : { size: 1 } }
  })
  const bodies: Record<string, string | Buffer> = {
    '/repos/acme/dr/actions/artifacts': JSON.stringify({ artifacts }),
    '/repos/acme/dr/actions/artifacts/ID/zip': readFileSync(join(home, 'github.zip')),
    '/projects/acme%2Fdr/jobs': JSON.stringify(jobs),
    '/projects/acme%2Fdr/jobs/ID/artifacts': readFileSync(join(home, 'gitlab.zip')),
  }
  const body =
    headers.authorization === 'Bearer right' && bodies[pathname.replace(/\/\d\//, '/ID/')]
  response.writeHead(body ? 200 : 404, { connection: 'close' }).end(body || '')
}).listen(0, '127.0.0.1')
await once(server, 'listening')
afterAll(() => {
  server.close()
  rmSync(home, { recursive: true })
})

function collect(source: string, out: string, token = 'right') {
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const env = {
    GITHUB_API_URL: address,
    CI_API_V4_URL: address,
    GH_TOKEN: token,
    GITLAB_TOKEN: token,
  }
  return callDrill(['evidence', 'collect', source, '--since', '2026-07-01', '--out', out], env)
}

test.each(['github', 'gitlab'])(
  'the runs of the period are downloaded once from %s',
  async (name) => {
    const out = join(home, `from-${name}`)
    expect(await collect(`${name}:acme/dr`, out)).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('2 runs downloaded'),
      stderr: expect.stringContaining('evidence-3 of 2026-08-01 has expired'),
    })
    expect(globSync(['*/*', '.*'], { cwd: out }).sort()).toEqual([
      'evidence-2/run.json',
      'evidence-5/run.json',
    ])
    expect((await collect(`${name}:acme/dr`, out)).stdout).toMatch(/^0 runs .* 2 already there/)
  },
)

test.each([
  ['acme/dr', 'right', 'expected github:OWNER/REPOSITORY'],
  ['github:acme/dr', '', 'set GH_TOKEN'],
  ['gitlab:acme/dr', 'wrong', 'responded with 404; check the name and GITLAB_TOKEN'],
])('%s with the token "%s" is refused', async (source, token, says) => {
  const refused = await collect(source, join(home, 'none'), token)
  expect(refused).toMatchObject({ status: 64, stderr: expect.stringContaining(says) })
})
