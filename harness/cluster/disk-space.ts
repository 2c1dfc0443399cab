import { formatBytes } from '../lib/bytes.ts'

/** BoltDB grows each of the two files of a server in steps of 16 MiB. */
const RESERVE_BYTES = 32 * 2 ** 20

/**
 * Says that a node lacks the disk space to write `bytes` and keep running, or returns `undefined`.
 * A size that is not a number counts as a lack.
 * @param purpose the subject of the sentence, such as `a copy of the old data`
 */
export function describeLackOfSpace(
  node: string,
  purpose: string,
  { bytes, freeBytes }: { readonly bytes: number; readonly freeBytes: number },
): string | undefined {
  const neededBytes = bytes + RESERVE_BYTES
  if (freeBytes >= neededBytes) return undefined
  return `${node} has ${formatBytes(freeBytes)} free on the disk of its Raft data, and ${purpose} needs ${formatBytes(neededBytes)}. Free that space, or enlarge the disk`
}
