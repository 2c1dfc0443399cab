import type { StateSize } from '../cluster/snapshot/snapshot.ts'
import { formatBytes } from '../lib/bytes.ts'

/** Memory sizes in bytes. */
export type Memory = {
  /** The memory available to containers: the minimum of host, Docker engine and cgroup. */
  readonly available: number
  /** The Docker host's memory. A tmpfs can use half of it. */
  readonly total: number
}

const MB = 1e6

/**
 * Estimates the peak memory of a snapshot test in bytes, and the part on tmpfs. The factors
 * are an upper bound of the measurements in memory.test.ts.
 * @param keepsAudit whether a file audit device may write two lines for each entry that is read
 */
export function estimateMemory({ bytes, entries }: StateSize, keepsAudit = false) {
  const auditLog = keepsAudit ? 2500 * entries : 0
  // The unpacked upload and the database exist at the same time. BoltDB half fills its pages.
  const tmpfs = 50 * MB + 2.2 * bytes + 800 * entries + auditLog
  const server = 150 * MB + 3.5 * bytes
  const harness = 250 * MB
  return { tmpfs, peak: tmpfs + server + harness }
}

/** Returns a note on the memory that the test needs. @throws with a hint, if there is too little */
export function checkMemory(
  size: StateSize,
  { available, total }: Memory,
  keepsAudit = false,
): string {
  const { peak, tmpfs } = estimateMemory(size, keepsAudit)
  const data = `${formatBytes(size.bytes)} in ${size.entries.toLocaleString('en')} entries`
  const needs = `the test needs about ${formatBytes(peak)} of memory for ${data}`
  const refuse = (limit: string) =>
    new Error(`${needs}, ${limit}: free some memory, give Docker more, or use a larger host`)
  if (peak > available) throw refuse(`but only ${formatBytes(available)} is available`)
  if (tmpfs > total / 2) {
    throw refuse(`${formatBytes(tmpfs)} of it on a tmpfs that holds only ${formatBytes(total / 2)}`)
  }
  return `${needs}; ${formatBytes(available)} is available`
}
