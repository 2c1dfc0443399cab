import { hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { encodeField, encodeVarint } from '../../harness/lib/protobuf.ts'

/** A member of a tar archive. `size` and `mtime` replace the 12 bytes of these header fields. */
export type Member = {
  readonly name: string
  readonly content: Buffer
  readonly type?: string
  readonly size?: Buffer
  readonly mtime?: Buffer
}

/** Writes a tar archive with right checksums. A library would refuse to write the false fields. */
export function forgeTar(members: readonly Member[]): Buffer {
  const octal = (value: number) => Buffer.from(value.toString(8).padStart(11, '0'))
  const blocks = members.flatMap(({ name, content, type = '0', size, mtime }) => {
    const header = Buffer.alloc(512)
    header.write(name, 0, 100)
    header.set(size ?? octal(content.length), 124)
    header.set(mtime ?? octal(1_700_000_000), 136)
    header.write(`        ${type}`, 148)
    header.write('ustar\x0000', 257)
    const sum = header.reduce((total, byte) => total + byte)
    header.write(`${sum.toString(8).padStart(6, '0')}\0`, 148)
    return [header, content, Buffer.alloc(-content.length & 511)]
  })
  return Buffer.concat([...blocks, Buffer.alloc(1024)])
}

/** Encodes one storage entry of `state.bin`. */
export function forgeEntry(key: string, value: string | Buffer = 'x'): Buffer {
  const entry = Buffer.concat([encodeField(1, key), encodeField(2, value)])
  return Buffer.concat([Buffer.from(encodeVarint(entry.length)), entry])
}

/** Returns the four files of a snapshot, with matching checksums. Forging them needs no key. */
export function forgeFiles(state: Buffer, meta: object = {}): readonly Member[] {
  const files = [
    { name: 'meta.json', content: Buffer.from(JSON.stringify({ ID: 'bolt-snapshot', ...meta })) },
    { name: 'state.bin', content: state },
  ]
  const sums = files.map(({ name, content }) => `${hash('sha256', content)}  ${name}\n`)
  return [
    ...files,
    { name: 'SHA256SUMS', content: Buffer.from(sums.join('')) },
    { name: 'SHA256SUMS.sealed', content: Buffer.from('x') },
  ]
}

/** Returns a snapshot file with this `state.bin` and these fields in `meta.json`. */
export const forgeSnapshot = (state: Buffer, meta?: object): Buffer =>
  gzipSync(forgeTar(forgeFiles(state, meta)))
