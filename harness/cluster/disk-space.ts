import { formatBytes } from '../lib/bytes.ts'

/** BoltDB grows both vault.db and raft.db in steps of 16 MiB. */
const RESERVE_BYTES = 32 * 2 ** 20

/**
 * Returns a message if a node lacks the disk space to write `bytes` and keep running, or if either
 * size is NaN.
 * @param purpose what needs the space, such as `a copy of the old data`
 */
export function describeLackOfSpace(
  node: string,
  purpose: string,
  { bytes, freeBytes }: { readonly bytes: number; readonly freeBytes: number },
): string | undefined {
  const neededBytes = bytes + RESERVE_BYTES
  if (freeBytes >= neededBytes) return undefined
  if (Number.isNaN(bytes) || Number.isNaN(freeBytes)) {
    const unknown = Number.isNaN(bytes) ? 'the size of its Raft data' : 'its free disk space'
    return `${node} did not report ${unknown}, so ${purpose} may not fit. Check that du and df work on its data folder`
  }
  return `${node} has ${formatBytes(freeBytes)} free on the disk of its Raft data, and ${purpose} needs ${formatBytes(neededBytes)}. Free that space, or enlarge the disk`
}
