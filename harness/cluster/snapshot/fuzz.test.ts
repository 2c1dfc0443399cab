import { Readable } from 'node:stream'
import { crc32, deflateRawSync, gzipSync, zstdCompressSync } from 'node:zlib'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  forgeEntry,
  forgeFiles,
  forgeSnapshot,
  forgeTar,
} from '../../../tests/support/forged-snapshot.ts'
import { encodeField, encodeVarint } from '../../lib/protobuf.ts'
import { describeKeys, describeNonSnapshot, readSnapshot, type Snapshot } from './snapshot.ts'
import { inNewFolder, readSavedAt, unpack } from './unpack.ts'

/** `FUZZ_RUNS=3000` searches longer, with a new seed. */
const { FUZZ_RUNS } = process.env
const SEARCH = FUZZ_RUNS ? { numRuns: Number(FUZZ_RUNS) } : { numRuns: 60, seed: 1 }

/** Reads a file as `snapshot inspect` does. */
const inspect = (file: Buffer): Promise<readonly Snapshot[]> =>
  inNewFolder((folder) =>
    Array.fromAsync(unpack('a.snap', Readable.from([file]), folder), (item) =>
      item.content ? readSnapshot(item.content) : describeNonSnapshot(item.is),
    ),
  )

/** What JavaScript and Node say about a defect of the reader. */
const OF_RUNTIME = /Cannot (read|destructure)|is not (a function|iterable)|call stack|\n\s+at /

async function expectClearResult(file: Buffer): Promise<void> {
  expect(readSavedAt(file)).not.toBeNaN()
  for (const { problem = '', version = '1.0.0', seal, peers } of await inspect(file)) {
    expect(problem).not.toMatch(OF_RUNTIME)
    expect(problem.length).toBeLessThan(2000)
    expect(version).toMatch(/^v?\d[\w.+~-]+$/)
    for (const { id } of peers) expect(id).toBeTypeOf('string')
    if (seal === undefined) continue
    expect(seal.type).toMatch(/^[\w-]+$/)
    expect(seal.threshold).toBe(seal.threshold & 255)
    expect(describeKeys(seal)).not.toMatch(/undefined|\[object/)
  }
}

const bytes = (options = {}) => fc.uint8Array(options).map((array) => Buffer.from(array))
const orJunk = <T>(usual: fc.Arbitrary<T>) => fc.oneof(usual, usual, fc.jsonValue({ maxDepth: 1 }))
const word = fc.oneof(
  fc.constantFrom('2.0.1', 'shamir', 'transit', 'a/b:1', '../..', '$(id)', '__proto__', ''),
  fc.string({ unit: 'binary' }),
)
const keyCount = orJunk(fc.oneof(fc.nat(5), fc.maxSafeInteger()))
const sealConfig = orJunk(
  fc.record({ type: orJunk(word), secret_shares: keyCount, secret_threshold: keyCount }),
)
const folder = fc.constantFrom('core/versions/', 'core/plugin-catalog/', 'sys/policy/', 'logical/')
const entry = fc.oneof(
  fc.tuple(folder, word, bytes()).map(([at, name, value]) => forgeEntry(at + name, value)),
  fc
    .tuple(fc.constantFrom('seal', 'recovery'), sealConfig)
    .map(([kind, value]) => forgeEntry(`core/${kind}-config`, JSON.stringify(value))),
  fc
    .oneof(
      bytes(),
      word.map((id) => encodeField(5, encodeField(3, id))),
    )
    .map((value) => forgeEntry('core/hsm/barrier-unseal-keys', value)),
)
const hugeLength = fc.maxSafeNat().map((length) => Buffer.from(encodeVarint(length)))
const state = fc
  .array(fc.oneof({ arbitrary: entry, weight: 20 }, bytes(), hugeLength), { maxLength: 5 })
  .map((entries) => Buffer.concat(entries))
const peer = orJunk(fc.record({ ID: orJunk(word), Suffrage: fc.nat(2) }))
const configuration = orJunk(fc.record({ Servers: orJunk(fc.array(peer, { maxLength: 2 })) }))
const meta = fc.record({ Configuration: configuration }, { requiredKeys: [] })

/** Octal, or base 256 after a first byte of 128 or 255. */
const headerNumber = fc.oneof(
  fc.constantFrom('77777777777', '-1', 'x', '0').map((text) => Buffer.from(text)),
  fc
    .tuple(fc.constantFrom(128, 255), bytes({ minLength: 11, maxLength: 11 }))
    .map(([first, rest]) => Buffer.from([first, ...rest])),
)
const falseHeader = fc.record(
  { name: word, type: fc.constantFrom(...'0125xgLK?'), size: headerNumber, mtime: headerNumber },
  { requiredKeys: [] },
)
const snapshot = fc
  .tuple(state, meta, fc.nat(8), falseHeader)
  .map(([state, meta, at, header]) =>
    forgeFiles(state, meta).map((file, i) => (i === at ? { ...file, ...header } : file)),
  )
  .map((files): Buffer => gzipSync(forgeTar(files)))

/** All `copies` in the directory point to the same data, as in a zip bomb. */
function forgeZip(name: string, content: Buffer, copies = 1): Buffer {
  const words = (...values: number[]) => Buffer.from(Uint32Array.from(values).buffer)
  const packed = deflateRawSync(content)
  const local = Buffer.concat([words(0x04034b50), Buffer.alloc(26), packed])
  const sizes = [crc32(content), packed.length, content.length, Buffer.byteLength(name)]
  const listed = [words(0x02014b50, 0, 8 << 16, 0, ...sizes), Buffer.alloc(14), Buffer.from(name)]
  const directory = Buffer.concat(Array(copies).fill(Buffer.concat(listed)))
  const end = words(0x06054b50, 0, copies * 0x10001, directory.length, local.length)
  return Buffer.concat([local, directory, end, Buffer.alloc(2)])
}

type Change = (file: Buffer) => Buffer
const inTar: Change = (content) => forgeTar([{ name: 'a', content }])
const change: fc.Arbitrary<Change> = fc.oneof(
  fc.constantFrom<Change>(gzipSync, zstdCompressSync, inTar),
  falseHeader.map((header) => (content: Buffer) => forgeTar([{ name: 'a', content, ...header }])),
  word.map((name) => (file: Buffer) => forgeZip(name, file, 2)),
  fc.nat().map((at) => (file: Buffer) => file.subarray(0, at % (file.length + 1))),
  // A zip archive has its lengths and offsets at its end.
  fc.tuple(fc.oneof(fc.nat(120), fc.nat()), bytes()).map(([back, patch]) => (file: Buffer) => {
    const copy = Buffer.from(file)
    patch.copy(copy, file.length - (back % (file.length + 1)))
    return copy
  }),
)
const apply = (file: Buffer, changes: readonly Change[]) =>
  changes.reduce((inner, next) => next(inner), file)

test('a forged snapshot gives well-formed facts, or a clear problem', () =>
  fc.assert(fc.asyncProperty(snapshot, expectClearResult), SEARCH))

test('nested, truncated and damaged archives give a clear problem', () => {
  const archive = fc
    .tuple(fc.oneof(snapshot, bytes()), fc.array(change, { minLength: 1, maxLength: 5 }))
    .map(([file, changes]) => apply(file, changes))
  return fc.assert(fc.asyncProperty(archive, expectClearResult), SEARCH)
})

const MB = 2 ** 20
const small = forgeSnapshot(forgeEntry('core/master'))
const withEntry = (key: string, value?: string) => () => forgeSnapshot(forgeEntry(key, value))
const repeat = (part: Buffer, times: number) => Buffer.concat(Array(times).fill(part))
/** Members of gzip can follow each other, so the test never holds the 100 MB. */
const withZeros = (name: string) => {
  const header = forgeTar([{ name, content: Buffer.alloc(0), size: Buffer.from('77777777777') }])
  return Buffer.concat([gzipSync(header), repeat(gzipSync(Buffer.alloc(MB)), 100)])
}
/** Without compression, so that only the limit under test applies. */
const stored = (...files: Parameters<typeof forgeFiles>) =>
  gzipSync(forgeTar(forgeFiles(...files)), { level: 0 })

test.each<[string, () => Buffer, RegExp]>([
  ['an image as the version', withEntry('core/versions/0-stand-in:2.0.1'), /version is not/],
  ['a tag as the version', withEntry('core/versions/latest'), /version is not/],
  ['a path after the version', withEntry('core/versions/2.0.1-/../a'), /version is not/],
  [
    'a billion key shares',
    withEntry('core/seal-config', '{"type":"shamir","secret_threshold":1e9}'),
    /seal-config has invalid/,
  ],
  ['an entry of 1 TB', () => forgeSnapshot(Buffer.from(encodeVarint(2 ** 40))), /invalid entry/],
  ['a length without an end', () => stored(Buffer.alloc(MB, 255)), /invalid entry/],
  ['a huge meta.json', () => stored(small, { a: 'a'.repeat(2 * MB) }), /meta.json is too large/],
  [
    'more names than fit into memory',
    () => stored(repeat(forgeEntry(`sys/policy/${'a'.repeat(30_000)}`), 2500)),
    /too many/,
  ],
  ['a bomb in a snapshot', () => withZeros('state.bin'), /times its size/],
  ['a bomb in an archive', () => gzipSync(withZeros('a')), /times its size/],
  [
    'overlapping zip members',
    () => forgeZip('a', inTar(Buffer.alloc(8 * MB)), 100),
    /times its size/,
  ],
  ['100 nested archives', () => apply(small, Array(100).fill(inTar)), /layers/],
  [
    'too many members',
    () => forgeTar(Array(30_000).fill({ name: 'a', content: Buffer.alloc(0) })),
    /members/,
  ],
])('a file with %s is refused', async (_, forge, problem) => {
  expect((await inspect(forge())).at(-1)?.problem).toMatch(problem)
})

test.each(['1.9.0', '2.0.0-beta20240618', '1.15.2+ent.hsm'])('%s is a version', async (version) => {
  const [found] = await inspect(withEntry(`core/versions/${version}`)())
  expect(found).toMatchObject({ version, problem: undefined })
})

test('a global header of tar, which would be copied for each member, is ignored', async () => {
  const file = forgeTar([
    { name: 'global', type: 'g', content: Buffer.from('10 size=1\n') },
    { name: 'own', type: 'x', content: Buffer.from('10 path=a\n') },
    { name: 'a', content: small },
  ])
  expect(await inspect(file)).toMatchObject([{ product: 'vault', problem: undefined }])
})
