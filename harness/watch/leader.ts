/** Detects leader changes in a watch. `sys/leader` needs no token, and works through a balancer. */

import { z } from 'zod'
import type { VaultApi } from '../cluster/vault/api.ts'
import type { EventOf } from '../verdict/record/record.ts'
import { parseResponse } from './token.ts'

export type Leader = {
  /** The leader's address, or empty if there is none. Used only to detect a leader change. */
  readonly address: string
  /** When the node became active, in milliseconds since 1970. Only the leader itself reports it. */
  readonly activeSince: number | undefined
}

const Response = z.object({
  ha_enabled: z.boolean(),
  is_self: z.boolean().default(false),
  active_time: z.coerce.date().optional(),
  leader_address: z.string().default(''),
  leader_cluster_address: z.string().default(''),
})

/** Asks a server for the leader. @throws if the server is sealed or does not respond */
export async function readLeader(api: VaultApi): Promise<Leader> {
  const response = await api.call('GET', 'sys/leader', { withinMs: 2000 })
  const leader = parseResponse(Response, response, 'sys/leader')
  const since = leader.active_time?.getTime() ?? 0
  return {
    // Prefer the cluster address: all nodes may advertise the load balancer as their API address.
    address: leader.leader_cluster_address || leader.leader_address,
    activeSince: leader.is_self && since > 0 ? since : undefined,
  }
}

/** Compares the responses of `sys/leader`, which may come from a different node each time. */
export class LeaderTracker {
  #known: Leader | undefined
  #isLost = false

  /** Returns how the leader has changed since the earlier responses. */
  observe(leader: Leader): EventOf<'leader'>['change'] | undefined {
    const [known, wasLost] = [this.#known, this.#isLost]
    this.#isLost = leader.address === ''
    if (this.#isLost) return known !== undefined && !wasLost ? 'lost' : undefined
    const isSame = leader.address === known?.address
    if (isSame && leader.activeSince === undefined) return undefined
    this.#known = leader
    if (!isSame) return known && 'replaced'
    return known.activeSince && known.activeSince !== leader.activeSince ? 'reactivated' : undefined
  }
}
