import { findClusters } from '../../cluster/membership.ts'
import { readAutopilot } from '../../cluster/vault/api.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { type PlannedFault, probe } from '../faults/fault.ts'
import type { Sandbox } from './sandbox.ts'

/** Reads what `status` and a watch say about the sandbox, beside the health of its nodes. */
export async function readSandboxState(sandbox: Sandbox) {
  const { cluster } = sandbox
  const [clusters, raft, faults] = await Promise.all([
    findClusters(cluster),
    readAutopilot(cluster.vault('balancer'), { withinMs: 2000 }).then(
      ({ voters, healthy }) => ({ voters: voters.map(({ id }) => id), healthy }),
      () => undefined,
    ),
    findActiveFaults(sandbox),
  ])
  return { clusters, raft, faults }
}

export type ActiveFault = { readonly fault: PlannedFault; readonly seen: readonly string[] }

/** Lists the injected faults that nobody has repaired, each with what shows it. */
export async function findActiveFaults({
  cluster,
  faults,
}: Sandbox): Promise<readonly ActiveFault[]> {
  const all = await Array.fromAsync(faults, async (fault) => {
    const { seen } = await probe(cluster, fault).catch((error) => ({
      seen: [getErrorMessage(error)],
    }))
    return { fault, seen }
  })
  return all.filter(({ seen }) => seen.length > 0)
}
