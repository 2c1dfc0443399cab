import { NotYet } from '../lib/until.ts'

/** Each node must have applied the Raft log up to the wanted index. */
export async function haveApplied(
  wanted: number,
  nodes: readonly string[],
  indexOf: (node: string) => Promise<number>,
): Promise<void> {
  for (const node of nodes) {
    const missing = wanted - (await indexOf(node))
    if (missing > 0) throw new NotYet(`${node} is at least ${missing} entries behind`)
  }
}
