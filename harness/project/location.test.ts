import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { describeMissingStore, loadProject } from './project.ts'

const folder = mkdtempSync(join(tmpdir(), 'location-'))
afterAll(() => rmSync(folder, { recursive: true }))

function projectWith(backups: object): string {
  const path = join(folder, 'vault-drill.yaml')
  writeFileSync(path, JSON.stringify({ objectives: { rto: '30min', rpo: '1h' }, backups }))
  return path
}

const AZURE = 'https://acme.blob.core.windows.net/backups/'

test.each(['gs://acme-backups/raft/', AZURE, 'sftp://backups.example.com/vault'])(
  'a project with backups in %s loads, and scenarios say what they use in its place',
  (location) => {
    const project = loadProject(projectWith({ location }))
    expect(project.backups.location).toBe(location)
    expect(describeMissingStore(project)).toMatch(/backups.location: .* in s3:\S+ in LocalStack/)
  },
)

test.each(['s3://acme-backups/', '/backups'])('scenarios have a store like %s', (location) => {
  expect(describeMissingStore(loadProject(projectWith({ location })))).toBeUndefined()
})

test('a host that only looks like Azure gets no credentials', async () => {
  const place = 'https://acme.blob.core.example.com/backups/'
  expect(await callDrill(['snapshot', 'inspect', place])).toMatchObject({ status: 64 })
})

test.each<[string, () => readonly string[]]>([
  ['a SAS token', () => [`${AZURE}?sv=2024&sig=hunter2`]],
  ['a presigned URL', () => ['s3://acme/a.snap?versionId=1&X-Amz-Signature=hunter2']],
  ['a password', () => ['sftp://vault:hunter2@example.com/a.snap']],
  ['a password with a slash', () => ['s3://AKIA:hunter2/x@acme/']],
  ['a password in the endpoint', () => ['s3://acme/', '--endpoint', 'https://a:hunter2@minio']],
  [
    'a token in the project',
    () => ['--project', projectWith({ location: `${AZURE}?sig=hunter2` })],
  ],
  [
    "a password in the project's endpoint",
    () => ['--project', projectWith({ location: 's3://acme/', endpoint: 'https://a:hunter2@b' })],
  ],
])('%s is refused, and not printed', async (_, args) => {
  const { stdout, stderr, status } = await callDrill(['snapshot', 'test', ...args()])
  expect(stderr).toContain('Put credentials into the environment')
  expect(stdout + stderr).not.toContain('hunter2')
  expect(status).toBe(64)
})
