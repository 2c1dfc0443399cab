import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { zipSync } from 'fflate'
import tar from 'tar-stream'
import { afterAll, expect, test } from 'vitest'
import { extract } from './extract.ts'

const home = mkdtempSync(join(tmpdir(), 'extract-'))
afterAll(() => rmSync(home, { recursive: true }))

/** Packs empty members. A name that ends with a slash is a folder. */
const PACKERS = {
  zip: (names: readonly string[]) =>
    zipSync(Object.fromEntries(names.map((name) => [name, new Uint8Array()]))),
  async 'tar.gz'(names: readonly string[]) {
    const packed = tar.pack()
    for (const name of names)
      packed.entry({ name, type: name.endsWith('/') ? 'directory' : 'file' }, '')
    packed.finalize()
    return gzipSync(await buffer(packed))
  },
}

const listDeepFiles = (length: number) =>
  Array.from({ length }, (_, i) => `${'a/'.repeat(300)}${i}`)
const REFUSED = /more than 100 times its size/

// No member has content, so only the cost of the members and of their paths can use up the budget.
test.for([
  ['tar.gz', '100 folders', Array(100).fill('a/'), /^unpacked$/],
  ['tar.gz', '17,000 folders', Array(17_000).fill('a/'), REFUSED],
  ['tar.gz', '10 files in a deep folder', listDeepFiles(10), /^unpacked$/],
  ['tar.gz', '80 files in a deep folder', listDeepFiles(80), REFUSED],
  ['zip', '10 files in a deep folder', listDeepFiles(10), /^unpacked$/],
  ['zip', '80 files in a deep folder', listDeepFiles(80), REFUSED],
] as const)('the budget of a %s file with %s', async ([format, , names, result]) => {
  const folder = mkdtempSync(join(home, 'case-'))
  const file = join(folder, 'archive')
  writeFileSync(file, await PACKERS[format](names))
  const ended = extract(file, format, join(folder, 'files')).then(() => 'unpacked', String)
  expect(await ended).toMatch(result)
})
