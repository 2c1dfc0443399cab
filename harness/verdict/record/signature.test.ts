import { hash, randomBytes } from 'node:crypto'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { hashChecksumFile } from './signature.ts'

test.for([0, 2 ** 16, 200_001])('a file of %d bytes has the SHA-256 of its content', (bytes) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'drill-signature-'))
  const content = randomBytes(bytes)
  writeFileSync(join(folder.path, 'SHA256SUMS'), content)
  expect(hashChecksumFile(folder.path)).toBe(hash('sha256', content))
})
