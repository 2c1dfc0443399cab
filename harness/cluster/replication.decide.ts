import { NotYet } from '../lib/until.ts'

/** @throws {NotYet} unless each node has applied the Raft log up to the index `wanted` */
export async function haveApplied(
  wanted: number,
  nodes: readonly string[],
  readIndex: (node: string) => Promise<number>,
): Promise<void> {
  for (const node of nodes) {
    const missing = wanted - (await readIndex(node))
    if (missing > 0) throw new NotYet(`${node} is at least ${missing} entries behind`)
  }
}
