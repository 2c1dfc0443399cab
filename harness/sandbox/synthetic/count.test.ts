import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { loadProject } from '../../project/project.ts'
import { resolveAmounts } from './count.ts'

const SNAPSHOT = join(import.meta.dirname, '../../../fixtures/snapshots/vault-awskms.snap')

async function amountsFor(data: string) {
  const folder = mkdtempSync(join(tmpdir(), 'amounts-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(
    join(folder, 'vault-drill.yaml'),
    `objectives: { rto: 1h, rpo: 1h }\ndata: ${data}\n`,
  )
  return resolveAmounts(loadProject(folder))
}

test('a snapshot is counted without a key, and stated amounts replace its own', async () => {
  const counted = await amountsFor(`{ like: ${SNAPSHOT} }`)
  expect(counted?.bytes).toBeGreaterThan(10_000)
  expect(await amountsFor(`{ like: ${SNAPSHOT}, entities: 5000 }`)).toMatchObject({
    entities: 5000,
    leases: counted?.leases,
  })
})

test('no amounts are no data', async () => {
  expect(await amountsFor('{ secrets: 0 }')).toBeUndefined()
})

test.each([
  ['{ like: vault-drill.yaml }', /vault-drill.yaml:2: data.like: .* Name a Raft snapshot/],
  ['{ like: gone.snap }', /vault-drill.yaml:2: data.like: there is no /],
  ['{ bytes: 500 megabytes }', /vault-drill.yaml:2: data.bytes: expected a size such as 500MB/],
  ['{ leases: 20k }', /vault-drill.yaml:2: data.leases: expected a whole number/],
])('%s is refused with its line', async (data, message) => {
  await expect(amountsFor(data)).rejects.toThrow(message)
})
