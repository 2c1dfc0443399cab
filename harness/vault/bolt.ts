/**
 * Reads a BoltDB file, in which each node stores its data. The only maintained library is in Go,
 * which users would have to install. `page.go` and `meta.go` of go.etcd.io/bbolt describe the
 * format; it has been version 2 since 2014.
 * @returns `bucket/key` → value, in key order
 * @throws {Error} for a corrupt file
 */
export function readBolt(file: Buffer): ReadonlyMap<string, Buffer> {
  const pageSize = file.readUInt32LE(24)
  const [newest] = [0, pageSize]
    .map((page) => file.subarray(page + 16, page + 80))
    .filter((meta) => meta.length > 0 && meta.readUInt32LE(0) === MAGIC)
    .toSorted((a, b) => Number(b.readBigUInt64LE(48) - a.readBigUInt64LE(48)))
  if (newest === undefined) throw new Error('it is not a BoltDB file')
  const pageAt = (id: bigint) => file.subarray(Number(id) * pageSize)
  const entries = new Map<string, Buffer>()
  const read = (page: Buffer, path: string) => {
    const isBranch = page.readUInt16LE(8) === 1
    for (let i = 0; i < page.readUInt16LE(10); i++) {
      const element = page.subarray(16 + 16 * i)
      if (isBranch) {
        read(pageAt(element.readBigUInt64LE(8)), path)
        continue
      }
      const start = element.readUInt32LE(4)
      const end = start + element.readUInt32LE(8)
      const key = path + element.toString('latin1', start, end)
      const value = element.subarray(end, end + element.readUInt32LE(12))
      const isBucket = element.readUInt32LE(0) === 1
      if (!isBucket) entries.set(key, value)
      else {
        // A small bucket is inline: its page follows its header.
        const root = value.readBigUInt64LE(0)
        read(root === 0n ? value.subarray(16) : pageAt(root), `${key}/`)
      }
    }
  }
  read(pageAt(newest.readBigUInt64LE(16)), '')
  return entries
}

const MAGIC = 0xed0cdaed
