import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { minutes, seconds } from '../lib/time.ts'
import { until } from '../lib/until.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { DiskRequest, DiskResponse } from './replicas.decide.ts'
import * as decide from './replicas.decide.ts'
import type { Shell } from './shell.ts'

type Nodes = {
  readonly nodes: readonly string[]
  readonly paths: { readonly data: string }
  rootShell(node: string): Promise<Disk['shell']>
}

/** A node's BoltDB file, and a shell that can read it. */
export type Disk = {
  readonly node: string
  readonly file: string
  readonly shell: Pick<Shell, 'exec'>
}

/** Records the result of {@link compareReplicas} for the judge. */
export async function recordReplicas(cluster: Nodes, events: EventLog, signal?: AbortSignal) {
  events.add(decide.checkReplicas(await compareReplicas(cluster, signal)))
}

/**
 * Compares the replicas, entry by entry. Nodes that have applied the Raft log up to the same
 * index must have the same data. A lagging node has 20 s to catch up.
 * @throws {WaitTimeoutError} when a node keeps lagging, or its data cannot be read
 */
export async function compareReplicas(cluster: Nodes, signal?: AbortSignal) {
  const file = `${cluster.paths.data}/vault.db`
  const opened = cluster.nodes.map(async (node) => {
    return { node, file, shell: await cluster.rootShell(node) }
  })
  const disks = await Promise.all(opened)
  return decide.compare(cluster.nodes, (request) => readAll(disks, request, signal))
}

function readAll<Item>(
  disks: readonly Disk[],
  request: DiskRequest,
  signal: AbortSignal | undefined,
) {
  const nodes = disks.map(({ node }) => node)
  const atSameIndex = async (request: DiskRequest) =>
    decide.atSameIndex(nodes, await Promise.all(disks.map((disk) => readDisk<Item>(disk, request))))
  return until(
    'all nodes have applied the same writes',
    async () => {
      await atSameIndex({}) // a cheap test first, because a scan takes seconds
      return decide.requireProgress(await atSameIndex(request))
    },
    { withinMs: seconds(20), everyMs: 250, signal },
  )
}

/** Runs `read-disk.py` on a node. @throws {Error} for a corrupt file */
export async function readDisk<Item>(
  { node, file, shell }: Disk,
  request: DiskRequest,
): Promise<DiskResponse<Item>> {
  const script = readFileSync(join(import.meta.dirname, 'read-disk.py'), 'utf8')
  const options = { input: JSON.stringify(request), withinMs: minutes(2) }
  const { exitCode, output } = await shell.exec(['python3', '-IS', '-c', script, file], options)
  if (exitCode === 0) return JSON.parse(output)
  throw new Error(`the data of ${node} cannot be read: ${output.trim().split('\n').at(-1)}`)
}
