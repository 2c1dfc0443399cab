import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { formatBytes } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import {
  type Amounts,
  countStorageEntries,
  describeAmounts,
  scaleAmounts,
} from '../../spec/amounts.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { type Engine, getAvailableMemory } from '../engine/engine.ts'

/** Memory and disk space, in bytes. */
export type Resources = { readonly memory: number; readonly disk: number }

const MB = 1e6
/** A server restores this many entries in one transaction of BoltDB, and keeps them in memory. */
const ENTRIES_AT_ONCE = 50_000

/** Estimates a node's data file, in bytes. BoltDB fills its pages only halfway. */
const estimateDataFileBytes = (amounts: Amounts): number =>
  2.2 * amounts.bytes + 200 * countStorageEntries(amounts)

/** Estimates a node's peak disk use in bytes: during a restore, two data files and the upload. */
export const estimateNodeDiskBytes = (amounts: Amounts): number =>
  2 * estimateDataFileBytes(amounts) + amounts.bytes

const countServers = ({ nodes = 3, secondRegion }: ClusterOptions) => nodes * (secondRegion ? 2 : 1)

/** Estimates a cluster's peak memory and disk use. tests/benchmarks/README.md has the measurements. */
export function estimateResources(amounts: Amounts, options: ClusterOptions): Resources {
  const { bytes, secrets, leases, entities } = amounts
  const nodes = countServers(options)
  const inTransaction = Math.min(bytes, (bytes / Math.max(1, secrets + leases)) * ENTRIES_AT_ONCE)
  const heap = 250 * MB + 4 * inTransaction + 6000 * entities + 4000 * leases
  const backupBytes = 7 * bytes // two in S3, and the copies that procedures make
  // Count the memory-mapped data file as memory: paging it from disk would distort the timings.
  const fileBytes =
    options.dataMiB === undefined ? estimateDataFileBytes(amounts) : estimateNodeDiskBytes(amounts)
  return {
    memory: 750 * MB + nodes * (heap + fileBytes),
    disk: nodes * estimateNodeDiskBytes(amounts) + backupBytes,
  }
}

/** Measures free memory and disk. If Docker's disk is in a VM, uses the temporary folder's disk. */
export function measureFreeResources(engine: Engine): Resources {
  const free = [engine.dataFolder, tmpdir()].flatMap((folder) => {
    try {
      const { bavail, bsize } = statfsSync(folder)
      return bavail * bsize
    } catch {
      return []
    }
  })
  return { memory: getAvailableMemory(engine), disk: free[0] ?? Number.POSITIVE_INFINITY }
}

/** Returns how many clusters with these needs fit at the same time. */
export function countFittingClusters(needed: Resources, { memory, disk }: Resources): number {
  return Math.floor(Math.min(memory / needed.memory, disk / needed.disk))
}

/** Scales `shape` down until it fits. Returns bytes with two significant digits, or 0 below 1 MB. */
export function findLargestSize(shape: Amounts, options: ClusterOptions, free: Resources): number {
  let bytes = shape.bytes
  while (
    bytes >= MB &&
    countFittingClusters(estimateResources(scaleAmounts(shape, bytes), options), free) < 1
  ) {
    const unit = 10 ** (Math.floor(Math.log10(bytes - 1)) - 1)
    bytes = Math.floor((bytes - 1) / unit) * unit
  }
  return bytes < MB ? 0 : bytes
}

/** @throws {WrongInput} with the numbers, if the synthetic data of a cluster does not fit this host */
export function checkCapacity(options: ClusterOptions, free: Resources): void {
  const why = explainTooLarge(options, free)
  if (why !== undefined) throw new WrongInput(why)
}

/** Returns a message with a hint if the cluster's synthetic data does not fit this host. */
export function explainTooLarge(options: ClusterOptions, free: Resources): string | undefined {
  const { synthetic: amounts } = options
  if (amounts === undefined) return undefined
  const needed = estimateResources(amounts, options)
  if (countFittingClusters(needed, free) >= 1) return undefined
  const lacks = (['memory', 'disk'] as const)
    .filter((what) => needed[what] > free[what])
    .map((what) => `${formatBytes(needed[what])} of ${what} (${formatBytes(free[what])} is free)`)
  const largest = findLargestSize(amounts, options, free)
  const hint =
    largest === 0
      ? 'Use a larger host'
      : `About ${formatBytes(largest)} fit. Use a larger host, or less data with --data`
  return `the data (${describeAmounts(amounts)}) does not fit this host: ${count(countServers(options), 'node')} may need ${lacks.join(' and ')}. ${hint}`
}
