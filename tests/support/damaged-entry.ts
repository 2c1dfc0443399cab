import { hash } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { decodeBytes, decodeFields } from '../../harness/lib/protobuf.ts'

/** Unpacks a snapshot. Each value is a view of `archive`. */
function unpackEntries(snapshot: Buffer) {
  const archive = gunzipSync(snapshot)
  const header = archive.indexOf('state.bin\0')
  const bytes = Number.parseInt(archive.toString('latin1', header + 124, header + 135), 8)
  const state = archive.subarray(header + 512, header + 512 + bytes)
  const values = new Map<string, Buffer | undefined>()
  for (let entry = decodeBytes(state, 0); entry; entry = decodeBytes(state, entry.end)) {
    values.set(String(decodeFields(entry.bytes, 1)[0]), decodeFields(entry.bytes, 2)[0])
  }
  return { archive, state, values }
}

export const listStorageKeys = (snapshot: Buffer): readonly string[] => [
  ...unpackEntries(snapshot).values.keys(),
]

/**
 * Returns the snapshot of a server whose disk has flipped one bit of an entry. Its checksums are
 * right, but only a forced restore accepts it.
 * @param position chooses the byte of the value, from 0 to below 1
 */
export function damageEntry(snapshot: Buffer, key: string, position = 0.5): Buffer {
  const { archive, state, values } = unpackEntries(snapshot)
  const value = values.get(key)
  if (value === undefined) throw new Error(`the snapshot has no entry ${key}`)
  const sumAt = archive.lastIndexOf(hash('sha256', state))
  const at = Math.floor(position * value.length)
  value.writeUInt8(value.readUInt8(at) ^ 4, at)
  archive.write(hash('sha256', state), sumAt)
  return gzipSync(archive)
}
