import type { Health } from '../../cluster/vault/health.ts'
import type { Operation } from '../../verdict/record/record.ts'
import type { Plan } from '../record/plan.ts'

/** Returns the key of each write, whatever its outcome, and the highest ID of the history. */
export async function listWritten(history: AsyncIterable<Pick<Operation, 'id' | 'f' | 'key'>>) {
  const keys = new Set<string>()
  let lastId = 0
  for await (const { id, f, key } of history) {
    lastId = Math.max(lastId, id)
    if (f === 'write') keys.add(key)
  }
  return { keys, lastId }
}

/** Chooses where to read back. Bypasses the load balancer if a standby could serve stale reads. */
export async function chooseVia(
  { standbyReads }: Pick<Plan, 'standbyReads'>,
  readHealths: () => Promise<ReadonlyMap<string, Health | undefined>>,
): Promise<string> {
  const healths = standbyReads ? [...(await readHealths())] : []
  return healths.find(([, health]) => health === 'leader')?.[0] ?? 'balancer'
}
