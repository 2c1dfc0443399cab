import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'

/**
 * A snapshot of `fixtures/snapshots/` as if it had been saved at another time. It stays valid.
 * @param savedAt milliseconds since 1970
 */
export function datedSnapshot(savedAt: number, fixture = 'vault-awskms'): Buffer {
  const path = join(import.meta.dirname, '../../fixtures/snapshots', `${fixture}.snap`)
  const archive = gunzipSync(readFileSync(path))
  const octal = (number: number, digits: number) => number.toString(8).padStart(digits, '0')
  // The first tar header: its time, and its checksum, in which that field counts as spaces.
  archive.write(octal(Math.floor(savedAt / 1000), 11), 136)
  archive.fill(' ', 148, 156)
  const sum = archive.subarray(0, 512).reduce((total, byte) => total + byte)
  archive.write(`${octal(sum, 6)}\0`, 148)
  return gzipSync(archive, { level: 1 })
}
